//! The first server of a program built with `panic = "abort"` fails to start with an error that says so (X7).

use std::process::{Command, Output};

fn run_example(config: &[&str]) -> Output {
    let folder = concat!(env!("CARGO_TARGET_TMPDIR"), "/panic_abort");
    Command::new(env!("CARGO"))
        .args(["run", "--quiet", "--package", "throng-runtime", "--example", "node", "--target-dir", folder])
        .args(config)
        // This test may be built with a sanitizer, which is for programs of its own target.
        .env_remove("RUSTFLAGS")
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .unwrap()
}

#[test]
#[ignore = "needs a build of its own"]
fn x7_a_panic_abort_build_is_refused_with_a_helpful_error() {
    let refused = run_example(&["--config", r#"profile.dev.panic="abort""#]);
    assert_eq!(refused.status.code(), Some(1), "{refused:?}");
    let error = String::from_utf8(refused.stderr).unwrap();
    assert!(error.contains("error: this program was built with `panic = \"abort\"`"), "{error}");
    assert!(error.contains("Cargo.toml"), "it names the way out: {error}");
}
