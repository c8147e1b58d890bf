//! The release promise: programs, files and nodes of the released commits work with the current crates.
//!
//! Each commit is unpacked under `target/released`, as a workspace whose library crates are the current ones.
//! Its examples and tests are compiled, and the examples of its guide run. Some of its programs are also
//! built as they were: they write files and rows that the current ones open, run beside them in a cluster,
//! and generate projects.

mod generators;
mod hooks;
mod manifests;
mod releases;
mod shared_build;

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};

use self::releases::{RELEASES, Release};
use crate::{
    new_project::NewProject,
    plan::{BUILD_PROGRAMS, Profile},
    shell::{self, Shell},
    summary::Outcome,
    workspace::{self, cargo},
};

/// Checks one release: opens its files, runs its nodes beside current nodes, and compiles its programs.
pub(crate) fn run(shell: &mut Shell, version: &str) -> Outcome {
    match RELEASES.iter().find(|release| release.version == version) {
        Some(release) => release.check(shell).unwrap_or_else(Outcome::failed),
        None => Outcome::failed(format!("there is no release {version}")),
    }
}

impl Release {
    fn check(&self, shell: &mut Shell) -> Result<Outcome, String> {
        self.build_programs(shell)?;
        let mut commands = self.data_and_protocols();

        let folder = self.unpack(shell, "on-current-crates")?;
        manifests::use_current_crates(&folder, self)?;
        shared_build::join(&folder)?;
        hooks::leave_out_callers(&folder)?;
        let check = format!("check --workspace --all-targets --keep-going {}", self.features);
        let guide = format!("test --package {} {}", shared_build::PACKAGE, self.guide);
        commands.extend([&check, &guide].map(|words| on_current_crates(&folder, words)));

        let projects = self.generate_projects(shell)?;
        for project in &projects {
            commands.push(on_current_crates(project.folder(), "check --workspace --all-targets"));
        }
        commands.extend(self.api_comparison(shell));
        Ok(shell.run_all(commands))
    }

    /// The commands that run its programs, unchanged, before and beside the current programs.
    fn data_and_protocols(&self) -> Vec<Command> {
        let mut commands = Vec::new();
        if !self.programs.is_empty() {
            commands.push(cargo(BUILD_PROGRAMS));
        }
        for (program, filter) in self.tests {
            let options = "--include-ignored --nocapture --test-threads 1";
            let mut test =
                cargo(&format!("test --workspace --all-features --test {program} -- {options} {filter}"));
            test.env("THRONG_RELEASED", folder("programs"));
            test.env("THRONG_RELEASED_VERSION", self.version);
            commands.push(test);
        }
        for script in self.chat_scripts {
            let mut node = Command::new("node");
            node.arg(workspace::root().join("examples/chat/e2e").join(script));
            node.env("RELEASED_SERVER", self.program("chat"));
            node.env("SERVER", workspace::program(Profile::Test, "chat"));
            commands.push(node);
        }
        commands
    }

    fn generate_projects(&self, shell: &mut Shell) -> Result<Vec<NewProject>, String> {
        let throng = self.program("throng");
        let mut projects = Vec::new();
        for &(options, generators) in self.projects {
            let project = NewProject::create(shell, &throng, options)?;
            for words in generators {
                generators::apply(shell, &throng, project.folder(), words)?;
            }
            if !generators.is_empty() {
                // `cargo add` locks the newest versions, whose releases must not change the result.
                fs::copy(workspace::root().join("Cargo.lock"), project.folder().join("Cargo.lock"))
                    .map_err(|error| format!("cannot copy Cargo.lock: {error}"))?;
            }
            projects.push(project);
        }
        Ok(projects)
    }

    fn api_comparison(&self, shell: &mut Shell) -> Option<Command> {
        if !self.is_api_baseline {
            return None;
        }
        if !shell::succeeds(&mut cargo("semver-checks --version")) {
            shell.print("note: only `cargo install cargo-semver-checks` compares the API item by item");
            return None;
        }
        Some(cargo(&format!("semver-checks --workspace --baseline-rev {} --release-type minor", self.commit)))
    }

    /// Builds its programs, unless an earlier run has done so: a released commit does not change.
    fn build_programs(&self, shell: &mut Shell) -> Result<(), String> {
        if self.programs.iter().all(|name| self.program(name).exists()) {
            return Ok(());
        }
        let source = self.unpack(shell, "unchanged")?;
        let mut build = cargo(&format!("build --locked --workspace --bin {}", self.programs.join(" --bin ")));
        if self.programs.contains(&"room-node") {
            add_room_node(&source)
                .map_err(|error| format!("cannot add room-node to the release: {error}"))?;
            build.args(["--features", "throng/metrics"]);
        }
        shell.run(build.current_dir(&source).env("CARGO_TARGET_DIR", source.join("target"))).1?;
        for name in self.programs {
            let built = source.join("target/debug").join(name);
            fs::create_dir_all(folder("programs").join(self.version))
                .and_then(|()| fs::rename(&built, self.program(name)))
                .map_err(|error| format!("cannot move {}: {error}", built.display()))?;
        }
        fs::remove_dir_all(&source).map_err(|error| format!("{}: {error}", source.display()))
    }

    fn program(&self, name: &str) -> PathBuf {
        folder("programs").join(self.version).join(name)
    }

    /// Unpacks its commit into a folder under `parent`, and returns that folder.
    fn unpack(&self, shell: &mut Shell, parent: &str) -> Result<PathBuf, String> {
        let folder = folder(parent).join(self.commit);
        // Files of an earlier run that the archive does not have would be compiled too.
        drop(fs::remove_dir_all(&folder));
        fs::create_dir_all(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
        let archive = folder.with_extension("tar");
        let mut pack = Command::new("git");
        pack.args(["archive", self.commit, "--output"]).arg(&archive).current_dir(workspace::root());
        shell.run(&mut pack).1.map_err(|why| format!("{why}; a shallow clone lacks the commit"))?;
        shell.run(Command::new("tar").arg("-xf").arg(&archive).arg("-C").arg(&folder)).1?;
        Ok(folder)
    }
}

/// Copies the current `room-node` into the source of a release, which has no routing.
///
/// After a change to its requests, delete the built program from `target/released/programs`.
fn add_room_node(source: &Path) -> io::Result<()> {
    let folder = source.join("tests/chaos/src/bin/room-node");
    fs::create_dir_all(&folder)?;
    for file in fs::read_dir(workspace::root().join("tests/chaos/src/rooms"))? {
        let file = file?;
        let text = fs::read_to_string(file.path())?;
        fs::write(folder.join(file.file_name()), text.replace(".with_routing()", ""))?;
    }
    Ok(())
}

/// A cargo command for released code that depends on the current crates. All of it shares one build folder.
fn on_current_crates(source: &Path, words: &str) -> Command {
    let mut command = cargo(words);
    command.current_dir(source).env("CARGO_TARGET_DIR", folder("on-current-crates/target"));
    command
}

fn edit(path: &Path, change: impl FnOnce(&str) -> String) -> Result<(), String> {
    let text = fs::read_to_string(path).and_then(|text| fs::write(path, change(&text)));
    text.map_err(|error| format!("{}: {error}", path.display()))
}

fn folder(name: &str) -> PathBuf {
    workspace::target().join("released").join(name)
}
