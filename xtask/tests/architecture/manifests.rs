//! Versions, lints and profiles are in the root manifest only, and the crates of the product can be
//! published.

use std::fs;

use toml::{Table, Value};

use crate::repository::{Text, assert_none, root, texts};

/// Keys that every member inherits from the workspace.
const INHERITED: [&str; 4] = ["version", "edition", "rust-version", "license"];

/// Keys that a registry shows of a crate.
const SHOWN_BY_REGISTRIES: [&str; 3] = ["description", "keywords", "categories"];

/// The folder of the published crates.
const PUBLISHED: &str = "crates/";

/// Crates that other published crates use in their tests only, also those that they depend on themselves.
/// Without a version, `cargo package` leaves such a dependency out, and so ends the cycle.
const ONLY_IN_TESTS: [&str; 5] =
    ["sales", "throng", "throng-shard-tests", "throng-test", "throng-test-support"];

/// Dependencies whose private behaviour Throng relies on. The root manifest has the reason for each.
const PINNED: [&str; 7] = ["foca", "lapin", "openraft", "openraft-rt", "openraft-rt-tokio", "redb", "sqlx"];

/// Tables that only the root may have.
const ROOT_ONLY: [&str; 4] = ["profile", "patch", "replace", "workspace"];

/// The manifests of the members; the peers of the benchmark of jobs and the fuzzers are workspaces of their
/// own.
fn manifests() -> Vec<(String, Table)> {
    let is_apart = |path: &str| path.starts_with("bench/job-peers/") || path.starts_with("fuzz/");
    let is_member = |text: &Text| text.path != "Cargo.toml" && !is_apart(&text.path);
    let members = texts(&["Cargo.toml"]).into_iter().filter(is_member);
    members.map(|Text { path, text }| (path, text.parse().unwrap())).collect()
}

/// The table `[workspace]` of the root manifest.
fn workspace() -> Value {
    let text = fs::read_to_string(root().join("Cargo.toml")).unwrap();
    text.parse::<Table>().unwrap()["workspace"].clone()
}

fn inherits(value: Option<&Value>) -> bool {
    let workspace = value.and_then(|value| value.get("workspace"));
    workspace.and_then(Value::as_bool) == Some(true)
}

/// Every table of dependencies in a manifest, also those of one platform.
fn dependency_tables(manifest: &Table) -> Vec<&Table> {
    let platforms = manifest.get("target").and_then(Value::as_table);
    let platforms = platforms.into_iter().flat_map(|table| table.values().filter_map(Value::as_table));
    let kinds = ["dependencies", "dev-dependencies", "build-dependencies"];
    let holders = platforms.chain([manifest]);
    holders.flat_map(|holder| kinds.iter().filter_map(|kind| holder.get(*kind)?.as_table())).collect()
}

#[test]
fn versions_of_dependencies_stand_in_the_root_manifest_only() {
    let mut complaints = Vec::new();
    for (path, manifest) in manifests() {
        for (name, dependency) in dependency_tables(&manifest).into_iter().flatten() {
            // A crate enables its own features for its tests by depending on itself. With the workspace's
            // version, `cargo package` would look for the crate in the registry.
            if manifest["package"]["name"].as_str() == Some(name) {
                if dependency.get("path").and_then(Value::as_str) != Some(".") {
                    complaints.push(format!("{path}: {name} is not `path = \".\"`"));
                }
            } else if !inherits(Some(dependency)) {
                complaints.push(format!("{path}: {name} is not `workspace = true`"));
            }
        }
    }
    assert_none("not from the workspace", complaints);
}

#[test]
fn every_member_takes_its_lints_and_its_metadata_from_the_root() {
    let mut complaints = Vec::new();
    for (path, manifest) in manifests() {
        if !inherits(manifest.get("lints")) {
            complaints.push(format!("{path}: [lints] is not the workspace's"));
        }
        let package = manifest.get("package");
        for key in INHERITED {
            if !inherits(package.and_then(|package| package.get(key))) {
                complaints.push(format!("{path}: {key} is not the workspace's"));
            }
        }
        if package.and_then(|package| package.get("description")).is_none() {
            complaints.push(format!("{path}: no description"));
        }
    }
    assert_none("not from the workspace", complaints);
}

#[test]
fn the_crates_of_the_product_can_be_published_and_no_others() {
    let mut complaints = Vec::new();
    for (path, manifest) in manifests() {
        let package = &manifest["package"];
        if !path.starts_with(PUBLISHED) {
            if !inherits(package.get("publish")) {
                complaints.push(format!("{path}: publish is not the workspace's"));
            }
            continue;
        }
        if package.get("publish").is_some() {
            complaints.push(format!("{path}: publish is set"));
        }
        let missing = SHOWN_BY_REGISTRIES.iter().filter(|key| package.get(**key).is_none());
        complaints.extend(missing.map(|key| format!("{path}: no {key}")));
        let files = ["README.md", "LICENSE-MIT", "LICENSE-APACHE"];
        let absent = files.iter().filter(|file| !root().join(&path).with_file_name(file).exists());
        complaints.extend(absent.map(|file| format!("{path}: no {file}")));
    }
    assert_none("not ready to be published", complaints);
}

#[test]
fn the_versions_of_our_crates_are_that_of_the_workspace() {
    let workspace = workspace();
    let version = workspace["package"].get("version");
    let dependencies = workspace["dependencies"].as_table().unwrap();
    let ours = dependencies.iter().filter(|(_, dependency)| dependency.get("path").is_some());
    let wrong = ours.filter(|(name, dependency)| {
        let expected = if ONLY_IN_TESTS.contains(&name.as_str()) { None } else { version };
        dependency.get("version") != expected
    });
    assert_none("wrong version in the root manifest", wrong.map(|(name, _)| name.clone()).collect());
}

#[test]
fn dependencies_whose_private_behaviour_we_rely_on_have_an_exact_version() {
    let workspace = workspace();
    let mut complaints = Vec::new();
    for name in PINNED {
        let dependency = &workspace["dependencies"][name];
        let version = dependency.get("version").unwrap_or(dependency).as_str().unwrap();
        if !version.starts_with('=') || version.split('.').count() != 3 {
            complaints.push(format!("{name} = {version:?}"));
        }
    }
    assert_none("a user's `cargo update` could change them", complaints);
}

#[test]
fn profiles_and_patches_stand_in_the_root_manifest_only() {
    let mut complaints = Vec::new();
    for (path, manifest) in manifests() {
        let misplaced = ROOT_ONLY.iter().filter(|table| manifest.contains_key(**table));
        complaints.extend(misplaced.map(|table| format!("{path}: [{table}]")));
    }
    assert_none("belongs into the root manifest", complaints);
}
