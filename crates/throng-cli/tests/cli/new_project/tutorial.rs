//! Follows `docs/tutorial.md` in a new project.

use std::{collections::BTreeMap, fs, path::Path, process::Command};

use throng_test_support::program::Program;

use crate::new_project::{
    client::get,
    program::{ProgramExt, command},
    project::{Folder, assert_has, root, succeeds, target},
    steps::Steps,
};

/// Makes the edits of the tutorial, and returns the commands that its generators ask for.
fn follow(project: &Path) -> Vec<String> {
    let page = fs::read_to_string(root().join("docs/tutorial.md")).unwrap();
    let mut commands = Vec::new();
    for words in page.lines().filter_map(|line| line.strip_prefix("throng generate ")) {
        let steps = Steps::of(project, words);
        steps.edit_files(project);
        commands.extend(steps.commands().into_iter().map(str::to_owned));
    }

    let mut files: BTreeMap<&str, String> = BTreeMap::new();
    for rest in page.split("<!-- file: ").skip(1) {
        let (path, rest) = rest.split_once(" -->\n```rust").unwrap();
        files.entry(path).or_default().push_str(rest.split_once("```").unwrap().0);
    }
    for (path, code) in files {
        assert!(project.join(path).exists(), "no generator has written {path}");
        fs::write(project.join(path), code).unwrap();
    }

    // The page gives its edits as a generator does, after three paragraphs.
    let edits = page.split_once("```text\n").unwrap().1.split_once("\n```").unwrap().0;
    Steps("\n\n".repeat(3) + edits).edit_files(project);
    commands
}

#[test]
fn the_tutorial_names_files_and_places_that_exist() {
    let folder = Folder::with_project("chat --web --cluster");
    follow(&folder.0.join("chat"));
    assert_has(&folder.read("chat/src/web/endpoint.rs"), &["services.orders"]);
}

#[test]
#[ignore = "needs builds of its own, and npm"]
fn soak_the_project_of_the_tutorial_passes_its_tests_and_serves_its_page() {
    let folder = Folder::for_cluster_builds("chat");
    let project = folder.0.join("chat");
    for line in follow(&project).iter().filter(|line| !line.ends_with("cargo test")) {
        succeeds(Command::new("sh").args(["-c", line]).current_dir(&project));
    }
    folder.lock_tested_versions("chat");
    let said = succeeds(folder.cargo("chat", "test").env("THRONG_SCHEMA", "accept"));
    assert_has(&said, &["a_cook_sees_an_order_and_finishes_it ... ok"]);
    assert!(!said.contains("warning"), "{said}");

    let program = Program::start_merged(command(&target().join("debug/chat"), &folder).env("PORT", "0"));
    let address = program.wait_until_ready();
    assert_has(&get(address, "/board").unwrap().1, &["Open orders"]);
    program.shut_down();
}
