//! Rewrites the manifests of an unpacked release, so that its programs and tests use the current crates.

use std::{fs, path::Path};

use super::{Release, edit, shared_build};
use crate::workspace;

/// Crates that are no libraries with tests of their public API.
const NOT_LIBRARIES: [&str; 3] = ["throng-cli", "throng-live-macros", "throng-macros"];

/// Turns each library of an unpacked release into a package of tests that depends on the current library.
pub(super) fn use_current_crates(folder: &Path, release: &Release) -> Result<(), String> {
    let crates = fs::read_dir(folder.join("crates")).map_err(|error| format!("crates: {error}"))?;
    let names = crates.flatten().map(|entry| entry.file_name().to_string_lossy().into_owned());
    let mut members: Vec<String> = release.members.iter().map(ToString::to_string).collect();
    members.push(shared_build::PACKAGE.to_owned());
    for name in names.filter(|name| !NOT_LIBRARIES.contains(&name.as_str())) {
        let package = folder.join("crates").join(&name);
        edit(&package.join("Cargo.toml"), |text| test_manifest(text, &name))?;
        // The examples of its documentation are still found under the new name.
        let library = package.join("src/lib.rs");
        fs::rename(&library, package.join("src/root.rs"))
            .and_then(|()| fs::write(&library, if name == "throng" { release.facade } else { "" }))
            .map_err(|error| format!("{}: {error}", library.display()))?;
        members.push(format!("crates/{name}"));
    }
    edit(&folder.join("Cargo.toml"), |text| {
        root_manifest(text, release.version, &members, &workspace::root())
    })
}

/// The released root manifest with the current library crates in the place of its own.
fn root_manifest(text: &str, version: &str, members: &[String], current: &Path) -> String {
    let lines = text.lines().filter(|line| !line.starts_with("default-members")).map(|line| {
        if line.starts_with("members") {
            format!("members = {members:?}")
        } else if line.starts_with("version = ") {
            // With equal versions, cargo could take what it has built of one release for that of another.
            format!("version = {version:?}")
        } else if line.starts_with("openraft") {
            // Only the replaced library has used it, and cargo allows no alpha version beside the stable one.
            line.replace("=0.10.0-alpha.37", "0.10")
        } else {
            line.replace("path = \"crates/", &format!("path = \"{}/crates/", current.display()))
        }
    });
    lines.fold(String::new(), |text, line| text + &line + "\n")
}

/// A released manifest as that of a package of tests alone, which depends on the current crate.
fn test_manifest(text: &str, name: &str) -> String {
    let text = text
        .replacen(&format!("name = \"{name}\""), &format!("name = \"released-{name}\""), 1)
        .replacen("[dependencies]\n", &format!("[dependencies]\n{name}.workspace = true\n"), 1)
        .replace("{ path = \".\"", "{ workspace = true")
        .replace("\ntest = false", "");
    forward_features(&text, name)
}

/// Makes each feature enable its namesake in the current crate. So cargo reports a feature that was removed.
fn forward_features(manifest: &str, name: &str) -> String {
    let mut forwarded = String::new();
    let mut table = "";
    for line in manifest.lines() {
        if line.starts_with('[') {
            table = line;
        }
        match line.split_once(" = [") {
            Some((feature, rest)) if table == "[features]" && feature != "default" => {
                forwarded += &format!("{feature} = [\"{name}/{feature}\", {rest}\n");
            }
            _ => forwarded += &format!("{line}\n"),
        }
    }
    forwarded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_workspace_has_the_current_crates() {
        let text = "members = [\"crates/*\"]\ndefault-members = []\nthrong = { path = \"crates/throng\" }\n";
        let manifest = root_manifest(text, "0.1.1", &["docs".to_owned()], Path::new("/here"));
        assert_eq!(manifest, "members = [\"docs\"]\nthrong = { path = \"/here/crates/throng\" }\n");
    }

    #[test]
    fn a_released_feature_enables_the_current_feature() {
        let manifest = forward_features("keywords = []\n[features]\ntls = [\"dep:rustls\"]\n", "throng-sql");
        assert_eq!(manifest, "keywords = []\n[features]\ntls = [\"throng-sql/tls\", \"dep:rustls\"]\n");
    }

    #[test]
    fn a_released_test_depends_on_the_current_crate() {
        let manifest = test_manifest(
            "[package]\nname = \"throng-web\"\n[dependencies]\naxum.workspace = true\n",
            "throng-web",
        );
        let expected = "[package]\nname = \"released-throng-web\"\n[dependencies]\nthrong-web.workspace = true\naxum.workspace = true\n";
        assert_eq!(manifest, expected);
    }
}
