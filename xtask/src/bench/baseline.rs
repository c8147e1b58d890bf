//! Builds an application of today against release 0.1.4, which the benchmarks compare with.
//!
//! The release is unpacked once, into `target/baseline`. The application becomes a member of its workspace,
//! and so has its lock file and its profiles. Cargo builds it again only if its files have changed.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{process, workspace};

const COMMIT: &str = "fd02889f";

/// Replaces what the `App` of the release lacks.
const ROOMS_EDITS: [(&str, &str); 3] = [
    (r#".version(env!("CARGO_PKG_VERSION"))"#, ""),
    (".defaults(throng::Defaults::V0_1_5)", ""),
    (
        r#".socket("/socket", channel::sockets)"#,
        r#".endpoint(|endpoint, services| endpoint.socket("/socket", channel::sockets(services)))"#,
    ),
];

/// The projects of the release use the system's allocator.
const ROOMS_MAIN: &str = "fn main() -> std::process::ExitCode {\n    baseline_rooms::app().run()\n}\n";

#[derive(Clone, Copy)]
pub(super) enum Baseline {
    Api,
    Rooms,
}

impl Baseline {
    /// Returns the path of the program.
    pub(super) fn build(self) -> Result<PathBuf, String> {
        let folder = workspace::target().join("baseline");
        let source = folder.join(COMMIT);
        // The packages are added after the last file of the release.
        if ![Baseline::Api, Baseline::Rooms].iter().any(|baseline| baseline.package(&source).exists()) {
            workspace::unpack(COMMIT, &source, run)?;
        }
        let name = self.name();
        self.write_package(&self.package(&source))
            .map_err(|error| format!("cannot write {name}: {error}"))?;
        let mut build = workspace::cargo(&format!("build --release --package {name}"));
        build.current_dir(&source).env("CARGO_TARGET_DIR", &folder);
        run(&mut build).map_err(|cause| format!("cannot build {name} against {COMMIT}: {cause}"))?;
        Ok(folder.join("release").join(name))
    }

    fn name(self) -> &'static str {
        match self {
            Baseline::Api => "baseline-api",
            Baseline::Rooms => "baseline-rooms",
        }
    }

    /// Each folder in `tests` is a member of the release's workspace.
    fn package(self, source: &Path) -> PathBuf {
        source.join("tests").join(self.name())
    }

    fn write_package(self, package: &Path) -> io::Result<()> {
        write(&package.join("Cargo.toml"), &self.manifest())?;
        match self {
            Baseline::Api => copy(&workspace::root().join("bench/api/baseline"), &package.join("src")),
            Baseline::Rooms => write_rooms(package),
        }
    }

    fn manifest(self) -> String {
        let features: &[&str] = match self {
            Baseline::Api => &["app", "mirror"],
            Baseline::Rooms => &["app"],
        };
        format!(
            "[package]\nname = {:?}\nedition = \"2024\"\n\n[dependencies]\nserde.workspace = true\n\
             serde_json.workspace = true\nthrong = {{ workspace = true, features = {features:?} }}\n",
            self.name()
        )
    }
}

fn write_rooms(package: &Path) -> io::Result<()> {
    let example = workspace::root().join("examples/rooms");
    for part in ["config", "page", "src/channel.rs", "src/room.rs", "src/routes.rs"] {
        copy(&example.join(part), &package.join(part))?;
    }
    let mut library = fs::read_to_string(example.join("src/lib.rs"))?;
    for (current, released) in ROOMS_EDITS {
        library = library.replace(current, released);
    }
    write(&package.join("src/lib.rs"), &library)?;
    write(&package.join("src/main.rs"), ROOMS_MAIN)
}

/// Copies a text file, or a folder of them.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    if !from.is_dir() {
        return write(to, &fs::read_to_string(from)?);
    }
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name();
        copy(&from.join(&name), &to.join(&name))?;
    }
    Ok(())
}

/// Leaves an equal file alone, because cargo compares the times of files.
fn write(path: &Path, text: &str) -> io::Result<()> {
    if fs::read_to_string(path).is_ok_and(|old| old == text) {
        return Ok(());
    }
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    fs::write(path, text)
}

fn run(command: &mut Command) -> Result<(), String> {
    process::run(command, |line| eprintln!("{line}")).map_err(|failure| failure.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_example_has_each_line_that_is_replaced() {
        let library = fs::read_to_string(workspace::root().join("examples/rooms/src/lib.rs")).unwrap();
        for (line, _) in ROOMS_EDITS {
            assert!(library.contains(line), "{line}");
        }
    }
}
