//! Programs that must not compile, and the compiler's messages, which are part of the interface.
//!
//! Each program in `tests/compile_fail` is compiled against `throng` without features, and the errors are
//! compared with the file beside it. Features change how the compiler names types, so `trybuild`, which uses
//! those of the test, would expect other messages for each selection. The programs in its folder `templates`
//! are compiled with the feature `live`.
//!
//! Those selections take minutes to check, so they are left to `cargo xtask release-check`. The other tests
//! use the libraries that the workspace has built, and compare what does not depend on features.

use std::{
    env, fs, io,
    path::Path,
    process::{Command, Stdio},
};

use throng_test_support::SAME_COMPILER;

/// The compiler that CI pins. Another one words its errors differently, so it only has to refuse the
/// programs.
const WORDED_BY: &str = "rustc 1.95.";
/// The lines that follow the errors.
const CLOSING_LINES: [&str; 3] = ["error: aborting", "For more information", "Some errors have"];

/// The programs `a_flow_…` are those of rule W4.
#[test]
#[ignore = "needs the build of the workspace with all features"]
fn w4_mistakes_are_refused_in_words_that_help() {
    let libraries = built_libraries(&["futures_util", "throng", "tokio"]).unwrap();
    compare_errors("tests/compile_fail", &libraries, Comparison::Messages).unwrap();
}

#[test]
#[ignore = "needs builds of its own"]
fn w4_release_check_without_features_the_errors_are_exactly_as_recorded() {
    let libraries = check_libraries(&["--test", "facade"], &["futures_util", "throng", "tokio"]).unwrap();
    compare_errors("tests/compile_fail", &libraries, Comparison::Exact).unwrap();
}

#[cfg(feature = "live")]
#[test]
#[ignore = "needs the build of the workspace with all features"]
fn lv1_lv2_wrong_templates_are_refused_at_their_place() {
    let libraries = built_libraries(&["serde", "throng"]).unwrap();
    compare_errors("tests/compile_fail/templates", &libraries, Comparison::Messages).unwrap();
}

#[cfg(feature = "live")]
#[test]
#[ignore = "needs builds of its own"]
fn lv1_lv2_release_check_with_only_live_the_errors_are_exactly_as_recorded() {
    let libraries = check_libraries(&["--features", "live"], &["serde", "throng"]).unwrap();
    compare_errors("tests/compile_fail/templates", &libraries, Comparison::Exact).unwrap();
}

#[cfg(feature = "mirror")]
#[test]
#[ignore = "needs the build of the workspace with all features"]
fn u121_mistakes_in_records_are_refused_with_their_remedy() {
    let libraries = built_libraries(&["serde", "throng"]).unwrap();
    for (program, remedy) in [
        ("a_column_of_variants_with_data", "in fields of their own"),
        ("a_decimal_within_json", "`#[table(flatten)]`"),
        ("a_field_without_a_column", "add `#[derive(Column)]`"),
        ("a_record_with_a_field_for_its_id", "remove this field"),
        ("a_record_without_a_name", "add `#[record(\"name\")]`"),
        ("a_reference_that_does_not_say_what_a_deletion_does", "add `#[record(on_delete = delete)]`"),
        ("a_required_reference_that_is_cleared", "make the field an `Option<"),
        ("a_secret_in_a_table", "add `#[table(skip)]`"),
        ("an_id_behind_an_alias", "add `#[record(on_delete = delete)]`"),
        ("an_id_in_a_key", "add a field of this type"),
        ("a_field_that_is_hidden_from_the_store", "respond with a type that lacks it"),
        ("an_id_within_a_value", "move it into a field"),
        ("an_item_without_its_derive", "add `#[derive(Item)]`"),
    ] {
        let program = format!("tests/compile_fail/records/{program}.rs");
        let errors = errors(program.as_ref(), &libraries).unwrap();
        let first = errors.split("\nerror").next().unwrap();
        assert!(first.contains(remedy), "{program}:\n{errors}");
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Comparison {
    /// With `UPDATE=1`, this writes the expected errors: look at what has changed, and commit it.
    Exact,
    Messages,
}

impl Comparison {
    fn accepts(self, errors: &str, expected: &str) -> bool {
        match self {
            Comparison::Exact => errors == expected,
            Comparison::Messages => messages(errors) == messages(expected),
        }
    }
}

/// The headings, notes and places of errors, without the modules in the names of types.
fn messages(errors: &str) -> Vec<String> {
    let is_message = |line: &&str| ["error", "= note", "--> tests/"].iter().any(|it| line.starts_with(it));
    errors.lines().map(str::trim_start).filter(is_message).map(without_modules).collect()
}

fn without_modules(line: &str) -> String {
    let parts = line.split_inclusive("::").map(|part| match part.strip_suffix("::") {
        Some(part) => part.trim_end_matches(|it: char| it.is_alphanumeric() || it == '_'),
        None => part,
    });
    parts.collect()
}

fn compare_errors(folder: &str, libraries: &[String], comparison: Comparison) -> io::Result<()> {
    let version = Command::new(compiler()).arg("--version").output()?.stdout;
    let version = String::from_utf8_lossy(&version).into_owned();
    let is_pinned = version.starts_with(WORDED_BY);
    assert!(is_pinned || env::var_os("CI").is_none(), "CI has to use {WORDED_BY}x, not {version}");
    let entries =
        fs::read_dir(folder)?.collect::<io::Result<Vec<_>>>()?.into_iter().map(|entry| entry.path());
    let programs: Vec<_> = entries.filter(|path| path.extension().is_some_and(|kind| kind == "rs")).collect();
    assert!(!programs.is_empty());
    let mut changed = Vec::new();
    for program in programs {
        let (errors, expected) = (errors(&program, libraries)?, program.with_extension("stderr"));
        if comparison == Comparison::Exact && env::var_os("UPDATE").is_some() {
            fs::write(&expected, errors)?;
        } else if is_pinned
            && !comparison.accepts(&errors, &fs::read_to_string(&expected).unwrap_or_default())
        {
            changed.push(format!("{}:\n{errors}", program.display()));
        }
    }
    let update = "UPDATE=1 cargo test-workspace --test facade -- --ignored release_check_";
    assert!(
        changed.is_empty(),
        "other errors than expected; `{update}` accepts them:\n{}",
        changed.join("\n")
    );
    Ok(())
}

pub(crate) fn compiler() -> String {
    env::var("RUSTC").unwrap_or_else(|_| "rustc".to_owned())
}

/// The compiler's arguments for the libraries with these names, from the build of the workspace.
pub(crate) fn built_libraries(names: &[&str]) -> io::Result<Vec<String>> {
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).parent().unwrap();
    let selection = ["test", "--workspace", "--all-features", "--no-run", "--test", "facade"];
    libraries(&[&selection, SAME_COMPILER].concat(), target, names)
}

/// The same, from a check of `throng` alone.
pub(crate) fn check_libraries(selection: &[&str], names: &[&str]) -> io::Result<Vec<String>> {
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).join("compile_fail");
    libraries(&[&["check", "--package", "throng"], selection].concat(), &target, names)
}

fn libraries(command: &[&str], target: &Path, names: &[&str]) -> io::Result<Vec<String>> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(command).args(["--quiet", "--message-format", "json-render-diagnostics"]);
    let output = cargo.arg("--target-dir").arg(target).stderr(Stdio::inherit()).output()?;
    assert!(output.status.success(), "{cargo:?} has failed");
    let mut arguments = vec![format!("-Ldependency={}", target.join("debug/deps").display())];
    let mut builds = Vec::new();
    for line in String::from_utf8_lossy(&output.stdout).lines() {
        let artifact: serde_json::Value = serde_json::from_str(line)?;
        let name = artifact["target"]["name"].as_str().unwrap_or_default();
        let file = artifact["filenames"][0].as_str().unwrap_or_default();
        if names.contains(&name) && (file.ends_with(".rmeta") || file.ends_with(".rlib")) {
            builds.push((name.to_owned(), artifact["features"].as_array().map(Vec::len), file.to_owned()));
        }
    }
    for name in names {
        // Procedural macros have builds of their own, with fewer features.
        let fullest = builds.iter().filter(|(built, ..)| built == name).max();
        arguments.extend(fullest.map(|(.., file)| format!("--extern={name}={file}")));
    }
    Ok(arguments)
}

/// Compiles a program, and returns the errors.
fn errors(program: &Path, libraries: &[String]) -> io::Result<String> {
    let mut compiler = Command::new(compiler());
    compiler.args([
        "--edition",
        "2024",
        "--emit",
        "metadata",
        "--color",
        "never",
        "--diagnostic-width",
        "140",
    ]);
    compiler.args(libraries);
    let output = compiler.arg("--out-dir").arg(env!("CARGO_TARGET_TMPDIR")).arg(program).output()?;
    assert!(!output.status.success(), "{} compiles", program.display());
    let errors = String::from_utf8_lossy(&output.stderr);
    let lines = errors.lines().filter(|line| !CLOSING_LINES.iter().any(|closing| line.starts_with(closing)));
    let lines: Vec<_> =
        lines.scan(false, |is_foreign, line| Some(own_line(line, is_foreign))).flatten().collect();
    Ok(format!("{}\n", lines.join("\n").trim_end()))
}

/// A line of an error, without what changes with the code of a library: its lines and their numbers.
fn own_line(line: &str, is_foreign: &mut bool) -> Option<String> {
    let text = line.trim_start();
    let digits = text.len() - text.trim_start_matches(|character: char| character.is_ascii_digit()).len();
    let (number, mark) = (&text[..digits], text[digits..].trim_start());
    if let Some(place) = mark.strip_prefix("--> ").or(mark.strip_prefix("::: ")) {
        *is_foreign = !place.starts_with("tests/");
        let file = place.split(':').next().unwrap_or_default();
        let place = if *is_foreign { file.rsplit("/src/").next().unwrap_or_default() } else { place };
        return Some(format!("   --> {place}"));
    }
    if !["|", "= ", "..."].iter().any(|sign| mark.starts_with(sign)) {
        *is_foreign = false;
        return Some(line.to_owned());
    }
    (!*is_foreign || mark.starts_with('=')).then(|| format!("{number:>3} {mark}"))
}
