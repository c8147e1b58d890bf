//! Follows `docs/tutorial.md` in a new project. `app.rs` builds the result.

use std::{collections::BTreeMap, fs, path::Path};

use crate::new_project::{
    project::{Folder, assert_has, root},
    steps::Steps,
};

pub(crate) fn follow(project: &Path) {
    let page = fs::read_to_string(root().join("docs/tutorial.md")).unwrap();
    for words in page.lines().filter_map(|line| line.strip_prefix("throng generate ")) {
        Steps::of(project, words);
    }

    let mut files: BTreeMap<&str, String> = BTreeMap::new();
    for rest in page.split("<!-- file: ").skip(1) {
        let (path, rest) = rest.split_once(" -->\n```rust").unwrap();
        files.entry(path).or_default().push_str(rest.split_once("```").unwrap().0);
    }
    for (path, code) in files {
        assert!(project.join(path).exists(), "no generator has written {path}");
        assert_ne!(path, "src/lib.rs", "the tutorial has no step for wiring");
        fs::write(project.join(path), code).unwrap();
    }
}

#[test]
fn the_tutorial_replaces_only_files_that_generators_have_wired() {
    let folder = Folder::with_project("diner --app");
    follow(&folder.0.join("diner"));
    assert_has(&folder.read("diner/src/lib.rs"), &["<order::Order>", "<notify::Notify>", "<board::Board>"]);
}
