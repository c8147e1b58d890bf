//! The libraries that the workspace has built for its tests.
//!
//! For another workspace, cargo would build them all again, with other features and profiles.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::SystemTime,
};

use serde_json::Value;
use throng_test_support::SAME_COMPILER;

use crate::new_project::project::root;

/// After `cargo test-workspace`, this only lists the files.
const BUILD: &str = "build --workspace --all-features --profile test --lib --test cli";

pub(crate) struct Libraries(Vec<Library>);

struct Library {
    name: String,
    version: String,
    file: PathBuf,
    features: usize,
}

impl Libraries {
    pub(crate) fn of_workspace() -> Libraries {
        let mut cargo = Command::new(env!("CARGO"));
        cargo
            .args(BUILD.split(' '))
            .args(SAME_COMPILER)
            .args(["--message-format", "json-render-diagnostics"]);
        cargo.arg("--target-dir").arg(workspace_target());
        let output = cargo.current_dir(root()).stderr(Stdio::inherit()).output().unwrap();
        assert!(output.status.success(), "{cargo:?} has failed");
        Libraries(String::from_utf8(output.stdout).unwrap().lines().filter_map(Library::parse).collect())
    }

    pub(crate) fn last_modified(&self) -> SystemTime {
        self.0.iter().map(|library| modified(&library.file)).max().unwrap()
    }

    /// Replaces the dependencies in a project's manifest by compiler flags that name these libraries.
    pub(crate) fn link_into(&self, project: &Path) {
        let path = project.join("Cargo.toml");
        let text = fs::read_to_string(&path).unwrap();
        let manifest: toml::Table = text.parse().unwrap();
        let mut flags = vec![format!("-Ldependency={}", workspace_target().join("debug/deps").display())];
        for table in ["dependencies", "dev-dependencies"] {
            for (name, entry) in manifest[table].as_table().unwrap() {
                let version = entry.get("version").unwrap_or(entry).as_str();
                let library = self.find(&name.replace('-', "_"), version);
                flags.push(format!("--extern={}={}", library.name, library.file.display()));
            }
        }
        fs::create_dir(project.join(".cargo")).unwrap();
        fs::write(project.join(".cargo/config.toml"), format!("build.rustflags = {flags:#?}\n")).unwrap();
        let (package, _) = text.split_once("[dependencies]").unwrap();
        fs::write(path, format!("{package}[workspace]\n\n[profile.dev]\ndebug = false\n")).unwrap();
    }

    /// The library of this name whose version begins with these numbers.
    ///
    /// Procedural macros have builds of their own, with fewer features.
    fn find(&self, name: &str, version: Option<&str>) -> &Library {
        let prefix = version.map(|version| format!("{version}.")).unwrap_or_default();
        let fits = |it: &&Library| it.name == name && format!("{}.", it.version).starts_with(&prefix);
        let found = self.0.iter().filter(fits).max_by_key(|library| library.features);
        found.unwrap_or_else(|| panic!("the workspace has to build {name} {prefix}*"))
    }
}

impl Library {
    /// `None` if cargo's message is about something else.
    fn parse(message: &str) -> Option<Library> {
        let message: Value = serde_json::from_str(message).unwrap();
        Some(Library {
            name: message["target"]["name"].as_str()?.to_owned(),
            version: message["package_id"].as_str()?.rsplit(['#', '@']).next()?.to_owned(),
            features: message["features"].as_array()?.len(),
            file: message["filenames"][0].as_str().filter(|file| file.ends_with(".rlib"))?.into(),
        })
    }
}

pub(crate) fn modified(file: &Path) -> SystemTime {
    fs::metadata(file).unwrap().modified().unwrap()
}

fn workspace_target() -> &'static Path {
    Path::new(env!("CARGO_TARGET_TMPDIR")).parent().unwrap()
}
