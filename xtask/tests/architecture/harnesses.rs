//! A test harness compiles its library or program once more, so it has to be worth that.

use std::{fs, path::Path};

use cargo_metadata::{Package, Target};

use crate::{
    crate_dependencies::members,
    repository::{Text, assert_none, root, texts},
};

/// The harness of a crate with at least this many lines needs a test for each [`LINES_PER_TEST_MAX`].
const LARGE_CRATE_LINES: usize = 10_000;
const LINES_PER_TEST_MAX: usize = 1_000;

/// The root of a test program that compiles only some modules of its crate.
const UNIT_TESTS: &str = "unit_tests.rs";

/// A library or a program, with its files. Their paths begin in the folder of its root.
struct Unit {
    name: String,
    has_harness: bool,
    files: Vec<Text>,
}

impl Unit {
    fn all() -> Vec<Unit> {
        let sources = texts(&[".rs"]);
        let mut units = Vec::new();
        for package in members() {
            let targets = package.targets.iter();
            for target in targets.filter(|it| it.is_lib() || it.is_proc_macro() || it.is_bin()) {
                units.push(Unit::new(&package, target, &sources));
            }
        }
        units
    }

    fn new(package: &Package, target: &Target, sources: &[Text]) -> Unit {
        let main = target.src_path.as_std_path().strip_prefix(root()).unwrap();
        let folder = main.parent().unwrap();
        // The other files beside such a program are those of the library.
        let is_one_file = target.is_bin() && package.targets.iter().any(Target::is_lib);
        let mut files = Vec::new();
        for Text { path, text } in
            sources.iter().filter(|source| !is_one_file || Path::new(&source.path) == main)
        {
            if let Ok(path) = Path::new(path).strip_prefix(folder) {
                files.push(Text { path: path.display().to_string(), text: text.clone() });
            }
        }
        Unit { name: main.display().to_string(), has_harness: target.test, files }
    }

    /// Whether [`UNIT_TESTS`] declares the module of this file, or a module around it.
    fn unit_tests_include(&self, path: &str) -> bool {
        let Some(root) = self.files.iter().find(|file| file.path == UNIT_TESTS) else { return false };
        let mut modules = path.trim_end_matches(".rs").split('/');
        let (outer, inner) = (modules.next().unwrap(), modules.next().unwrap_or_default());
        let inline =
            root.text.split_once(&format!("\nmod {outer} {{")).and_then(|(_, rest)| rest.split_once('}'));
        root.text.contains(&format!("\nmod {outer};"))
            || inline.is_some_and(|(modules, _)| modules.contains(&format!("mod {inner};")))
    }
}

fn count_tests(file: &Text) -> usize {
    let is_attribute = |line: &str| line == "#[test]" || line.starts_with("#[tokio::test");
    file.text.lines().filter(|line| is_attribute(line.trim())).count()
}

#[test]
fn each_harness_has_tests_and_that_of_a_large_crate_has_many() {
    let mut complaints = Vec::new();
    for unit in Unit::all().into_iter().filter(|unit| unit.has_harness) {
        let tests: usize = unit.files.iter().map(count_tests).sum();
        let lines: usize = unit.files.iter().map(|file| file.text.lines().count()).sum();
        if tests == 0 || (lines >= LARGE_CRATE_LINES && lines > tests * LINES_PER_TEST_MAX) {
            complaints.push(format!("{}: {tests} tests in {lines} lines", unit.name));
        }
    }
    assert_none("set `test = false` for it; throng-jobs shows how to test only some modules", complaints);
}

#[test]
fn no_test_is_left_without_a_harness() {
    let mut complaints = Vec::new();
    for unit in Unit::all().into_iter().filter(|unit| !unit.has_harness) {
        for file in &unit.files {
            if count_tests(file) > 0 && !unit.unit_tests_include(&file.path) {
                complaints.push(format!("{}: {}", unit.name, file.path));
            }
        }
    }
    assert_none("these tests never run: remove `test = false`, or declare them in unit_tests.rs", complaints);
}

/// clippy sees only what that build compiles.
#[test]
fn the_build_of_the_tests_compiles_each_program() {
    let steps = fs::read_to_string(root().join("xtask/src/plan/invocation.rs")).unwrap();
    let programs = steps.split_once("const PROGRAMS").unwrap().1.split('"').nth(1).unwrap();
    let mut complaints = Vec::new();
    for package in members().iter().filter(|package| !package.targets.iter().any(Target::is_test)) {
        for program in package.targets.iter().filter(|target| target.is_bin() && !target.test) {
            if !programs.split(' ').any(|name| name == program.name) {
                complaints.push(program.name.clone());
            }
        }
    }
    assert_none("add them to `PROGRAMS` in xtask/src/plan/invocation.rs", complaints);
}
