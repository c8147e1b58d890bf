//! Which Throng a new project depends on.

use std::fs;

use crate::new_project::project::{Folder, THRONG, assert_has, root, succeeds};

const WARNING: &str = "other machines and Docker cannot build";

#[test]
fn j11_arguments_come_before_the_record_of_the_installation_and_that_before_the_checkout() {
    let folder = Folder::new();
    let installed = folder.0.join("bin/throng");
    fs::create_dir(folder.0.join("bin")).unwrap();
    // `cp` has the copy open for writing, and not this program, whose other threads start programs.
    succeeds(std::process::Command::new("cp").arg(THRONG).arg(&installed));
    let new = |words: &str| {
        let said = succeeds(folder.new_with(&installed, words).env("CARGO", "true"));
        said + &folder.read(&format!("{}/Cargo.toml", words.split(' ').next().unwrap()))
    };
    let in_checkout = format!("throng-test = {{ path = \"{}/crates/throng-test\"", root().display());
    assert_has(&new("a"), &["It uses Throng from the checkout", &in_checkout]);

    let record =
        "[v1]\n\"throng-cli 0.1.0 (git+https://ada:hidden@example.com/throng#1f2e)\" = [\"throng\"]\n";
    fs::write(folder.0.join(".crates.toml"), record).unwrap();
    let recorded = new("b");
    assert_eq!(
        recorded.matches("git = \"https://example.com/throng\", rev = \"1f2e\"").count(),
        2,
        "{recorded}"
    );
    assert!(
        recorded.contains("from https://example.com/throng at 1f2e") && !recorded.contains("hidden"),
        "{recorded}"
    );

    assert_has(&new(&format!("c --throng-path {}/crates/throng", root().display())), &[&in_checkout]);
    let given = new("d --throng-git ssh://git:hidden@example.com/fork --throng-rev v2");
    assert!(
        given.contains("git = \"ssh://git@example.com/fork\", rev = \"v2\"") && !given.contains("hidden"),
        "{given}"
    );
}

#[test]
fn j13_a_source_that_only_this_machine_has_gets_a_warning() {
    let folder = Folder::new();
    let warns = |words| succeeds(&mut folder.new_without_cargo(words)).contains(WARNING);
    let cases = ["a", "b --throng-git file:///srv/throng", "c --throng-git https://example.com/throng"];
    assert_eq!(cases.map(warns), [true, true, false]);
}
