//! The property of U52: after a safe change, each side decodes what the other encodes.
//!
//! The test writes a program with families of similar types, so that serde's own derives are tested. That
//! program is `program.rs`, and compares all ordered pairs within each family.

mod model;
mod source;

use std::{
    env,
    fs::{self, File},
    path::Path,
    process::Command,
};

use throng_test_support::Rng;

use self::model::Module;

/// Compiling takes time for each type, and the number of pairs grows with the square of a family's size.
const FAMILIES: usize = 5;
const FAMILY_SIZE: usize = 16;
const SOAK_ROUNDS: usize = 20;

#[test]
#[ignore = "needs builds of its own"]
fn u52_release_check_after_a_safe_change_each_side_decodes_what_the_other_encodes() {
    let mut rng = Rng::new("generated types");
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("generated-types");
    fs::create_dir_all(folder.join("src")).unwrap();
    // Runs with other seeds share the folder, for its compiled dependencies.
    let guard = File::create(folder.join("in-use")).unwrap();
    guard.lock().unwrap();
    write_package(&folder);
    let rounds = if env::var_os("THRONG_SOAK").is_some() { SOAK_ROUNDS } else { 1 };
    for _ in 0..rounds {
        let families = Vec::from_iter((0..FAMILIES).map(|_| family(&mut rng)));
        fs::write(folder.join("src/types.rs"), source::file(&families, rng.below(u64::MAX))).unwrap();
        run(&folder);
    }
}

/// Each member is a mutation of an earlier member.
fn family(rng: &mut Rng) -> Vec<Module> {
    let mut family = vec![Module::random(rng)];
    while family.len() < FAMILY_SIZE {
        let mut member = rng.pick(&family).unwrap().clone();
        if family.len() % 3 == 1 {
            member.mutate_gently(rng);
        } else {
            member.mutate(rng);
        }
        if member.is_valid() && !family.contains(&member) {
            family.push(member);
        }
    }
    family
}

fn write_package(folder: &Path) {
    let schema = Path::new(env!("CARGO_MANIFEST_DIR"));
    let root = schema.ancestors().nth(2).unwrap();
    let codec = root.join("crates/throng-codec");
    let manifest = format!(
        r#"[workspace]

[package]
name = "generated-types"
edition = "2024"

[dependencies]
serde = {{ version = "1", features = ["derive"] }}
throng-codec.path = {codec:?}
throng-schema.path = {schema:?}

[profile.dev]
debug = false
incremental = false
"#
    );
    fs::write(folder.join("Cargo.toml"), manifest).unwrap();
    fs::write(folder.join("src/main.rs"), include_str!("program.rs")).unwrap();
    fs::copy(root.join("tests/support/src/rng.rs"), folder.join("src/rng.rs")).unwrap();
    fs::copy(root.join("Cargo.lock"), folder.join("Cargo.lock")).unwrap();
}

fn run(folder: &Path) {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["run", "--quiet", "--offline", "--target-dir", "target"]).current_dir(folder);
    let output = cargo.output().unwrap();
    print!("{}", String::from_utf8_lossy(&output.stdout));
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}\nThe types are in {}/src/types.rs", folder.display());
}
