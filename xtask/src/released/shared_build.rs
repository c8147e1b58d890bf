//! Builds released code with the versions, features and profiles of the current workspace, in its build
//! folder.
//!
//! With those of its own, cargo would build all current crates and their dependencies again for each release.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use super::{edit, folder};
use crate::workspace::{self, cargo};

/// A package without code that depends on the libraries. Each cargo command has to select it.
pub(super) const PACKAGE: &str = "current-features";

/// Prints a line for each library: its features, its name, its version, and its folder if it is ours.
///
/// It leaves out indirect dependencies, which get their features from the listed libraries. A release may pin
/// an older version of such a dependency, which lacks some of today's features.
const LIST_LIBRARIES: &str = "tree --workspace --all-features --exclude throng-*macros --depth 1 \
    --edges normal,dev,no-proc-macro --prefix none --format {f}|{p}";

/// A cargo command in a folder of released code.
///
/// Only its intermediate files go to the current workspace, because its programs have the names of current
/// ones.
pub(super) fn cargo_in(source: &Path, words: &str) -> Command {
    let mut command = cargo(words);
    command.current_dir(source);
    command.env("CARGO_BUILD_BUILD_DIR", workspace::target()).env("CARGO_TARGET_DIR", folder("target"));
    command
}

/// A program that [`cargo_in`] has built.
pub(super) fn program(name: &str) -> PathBuf {
    folder("target/debug").join(name)
}

/// Adds [`PACKAGE`] to the folder of a release, and replaces its lock file and profiles.
pub(super) fn join(source: &Path) -> Result<(), String> {
    use_current_profiles(source)?;
    use_current_versions(source)?;
    let package = source.join(PACKAGE);
    let manifest = manifest(&list_libraries()?, &workspace::root().join("crates"));
    fs::create_dir_all(package.join("src"))
        .and_then(|()| fs::write(package.join("src/lib.rs"), ""))
        .and_then(|()| fs::write(package.join("Cargo.toml"), manifest))
        .map_err(|error| format!("{}: {error}", package.display()))
}

pub(super) fn use_current_profiles(source: &Path) -> Result<(), String> {
    let path = workspace::root().join("Cargo.toml");
    let current = fs::read_to_string(path).map_err(|error| format!("Cargo.toml: {error}"))?;
    edit(&source.join("Cargo.toml"), |released| {
        format!("{}{}", split_at_profiles(released).0, split_at_profiles(&current).1)
    })
}

pub(super) fn use_current_versions(source: &Path) -> Result<(), String> {
    let copied = fs::copy(workspace::root().join("Cargo.lock"), source.join("Cargo.lock"));
    copied.map(drop).map_err(|error| format!("cannot copy Cargo.lock: {error}"))
}

/// Makes the tests of a project depend on the [`PACKAGE`] of a release that has [joined](join).
pub(super) fn use_current_features(project: &Path, release: &Path) -> Result<(), String> {
    let table = format!("\n[dev-dependencies.{PACKAGE}]\npath = {:?}\n", release.join(PACKAGE));
    edit(&project.join("Cargo.toml"), |manifest| format!("{manifest}{table}"))
}

/// The profiles are the last tables of each root manifest.
fn split_at_profiles(manifest: &str) -> (&str, &str) {
    manifest.split_at(manifest.find("\n[profile.").unwrap_or(manifest.len()))
}

fn list_libraries() -> Result<String, String> {
    let output = cargo(LIST_LIBRARIES).output().map_err(|error| format!("cargo tree: {error}"))?;
    if !output.status.success() {
        return Err(format!("cargo tree: {}", String::from_utf8_lossy(&output.stderr)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

fn manifest(libraries: &str, crates: &Path) -> String {
    let mut manifest = format!("[package]\nname = {PACKAGE:?}\nedition = \"2024\"\n[dependencies]\n");
    let dependencies = BTreeSet::from_iter(libraries.lines().filter_map(|line| dependency(line, crates)));
    // The keys are numbered, because some libraries are there in two versions.
    for (number, dependency) in dependencies.iter().enumerate() {
        manifest += &format!("library{number} = {{ {dependency} }}\n");
    }
    manifest
}

/// The fields of a dependency on a listed library. A release has its own command, examples and tests.
fn dependency(line: &str, crates: &Path) -> Option<String> {
    let (features, package) = line.trim_end_matches(" (*)").split_once('|')?;
    let (name, version) = package.split_once(" v")?;
    let source = match version.trim_end_matches(')').split_once(" (") {
        None => format!("version = {:?}", compatible_range(version)),
        Some((_, path)) if Path::new(path).starts_with(crates) && name != "throng-cli" => {
            format!("path = {path:?}")
        }
        Some(_) => return None,
    };
    let features = Vec::from_iter(features.split_terminator(','));
    Some(format!("package = {name:?}, {source}, default-features = false, features = {features:?}"))
}

/// The lock file chooses within this range, unless a dependency of the release pins an older version.
fn compatible_range(version: &str) -> &str {
    let zeros = version.len() - version.trim_start_matches("0.").len();
    version[zeros..].find('.').map_or(version, |end| &version[..zeros + end])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_compatible_range_ends_with_the_first_number_that_is_not_zero() {
        assert_eq!(["10.1.0", "0.3.3", "0.0.7"].map(compatible_range), ["10", "0.3", "0.0.7"]);
    }

    #[test]
    fn the_package_depends_once_on_each_library_and_on_no_example() {
        let libraries = "|bank v0.1.4 (/my code/examples/bank)\n\n\
                         |throng v0.1.4 (/my code/crates/throng)\n\
                         parse,std|toml v1.2.1+spec-1.1.0\n\
                         parse,std|toml v1.2.1+spec-1.1.0 (*)\n";
        let expected = r#"[dependencies]
library0 = { package = "throng", path = "/my code/crates/throng", default-features = false, features = [] }
library1 = { package = "toml", version = "1", default-features = false, features = ["parse", "std"] }
"#;
        let manifest = manifest(libraries, Path::new("/my code/crates"));
        assert!(manifest.ends_with(expected), "{manifest}");
    }
}
