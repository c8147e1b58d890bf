//! `client!()` in a release build, which embeds the npm packages.

use std::{fs, path::Path, process::Command};

use crate::compile_fail::{built_libraries, check_libraries, compiler};

#[test]
#[ignore = "needs the build of the workspace with all features"]
fn lv18_a_release_build_embeds_the_client_or_has_one_error_with_the_command() {
    assert_embeds_the_client("all-features", &built_libraries(&["throng"]).unwrap());
}

#[test]
#[ignore = "needs builds of its own"]
fn lv18_release_check_embedding_the_client_needs_only_the_feature_live() {
    assert_embeds_the_client("only-live", &check_libraries(&["--features", "live"], &["throng"]).unwrap());
}

fn assert_embeds_the_client(case: &str, libraries: &[String]) {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("client-{case}-{}", std::process::id()));
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("main.rs"), "fn main() { let _ = throng::live::client!(); }").unwrap();
    let errors = || {
        let mut rustc = Command::new(compiler());
        rustc.args(["--edition=2024", "--emit=metadata,dep-info", "-O", "--error-format=short"]);
        rustc.args(libraries).arg(folder.join("main.rs")).arg("--out-dir").arg(&folder);
        String::from_utf8(rustc.env("CARGO_MANIFEST_DIR", &folder).output().unwrap().stderr).unwrap()
    };
    let install = |name: &str, version: &str| {
        let package = folder.join("node_modules").join(name);
        fs::create_dir_all(package.join("priv/static")).unwrap();
        fs::write(package.join("package.json"), format!(r#"{{ "version": "{version}" }}"#)).unwrap();
        fs::write(package.join(format!("priv/static/{name}.min.js")), "script").unwrap();
    };

    let missing = errors();
    assert!(missing.contains("run `npm install") && missing.contains("due to 1 previous error"), "{missing}");
    install("phoenix", "1.8.16");
    install("phoenix_live_view", "1.2.11");
    assert_eq!(errors(), missing);
    install("phoenix_live_view", throng::live::Client::VERSION);
    assert_eq!(errors(), "");
    assert!(fs::read_to_string(folder.join("main.d")).unwrap().contains("phoenix_live_view.min.js"));
    fs::remove_dir_all(folder).unwrap();
}
