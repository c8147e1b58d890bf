//! The release promise: programs, files and nodes of the released commits work with the current crates.
//!
//! Each commit is unpacked under `target/released`, as a workspace whose library crates are the current ones.
//! Its examples and tests are compiled, and the examples of its guide run. Some of its programs are also
//! built as they were: they write files and rows that the current ones open, run beside them in a cluster,
//! and generate projects.
//!
//! All of these builds reuse the dependencies that the current workspace has built ([`shared_build`]).

mod accounts;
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

use self::releases::{Project, RELEASES, Release};
use crate::{
    new_project::NewProject,
    npm,
    plan::{Profile, TEST_BUILD, build_programs},
    shell::{self, Shell},
    summary::Outcome,
    tools::Tool,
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
        self.build_old_programs(shell)?;
        let mut commands = self.data_and_protocols();

        let folder = self.unpack(shell, "on-current-crates")?;
        manifests::use_current_crates(&folder, self)?;
        shared_build::join(&folder)?;
        self.hooks.leave_out_callers(&folder)?;
        self.install_npm_packages(&folder)?;
        let check = format!("check --profile test --workspace --all-targets --keep-going {}", self.features);
        let guide = format!("test --package {} {}", shared_build::PACKAGE, self.guide);
        commands.extend([&check, &guide].map(|words| shared_build::cargo_in(&folder, words)));

        // Their folders have to outlive the commands.
        let mut projects = Vec::new();
        for project in self.projects {
            let project = self.generate(shell, project)?;
            commands.push(check_project(&project));
            projects.push(project);
        }
        for project in self.tested_projects {
            let project = self.generate(shell, project)?;
            commands.push(prepare_tests(shell, project.folder(), &folder)?);
            projects.push(project);
        }
        if self.moves_accounts {
            shell.run(&mut cargo(&build_programs())).1?;
            let (moved, test) = self.move_app(shell, &folder)?;
            commands.insert(0, test);
            projects.push(moved);
            let moved = self.move_project_wired_by_hand(shell)?;
            commands.insert(1, check_project(&moved));
            projects.push(moved);
        }
        for project in self.extended_projects {
            let project = self.generate_with(shell, project, &workspace::program(Profile::Test, "throng"))?;
            commands.push(check_project(&project));
            projects.push(project);
        }
        commands.extend(self.api_comparison(shell));
        Ok(shell.run_all(commands))
    }

    /// The commands that run its programs, unchanged, before and beside the current programs.
    fn data_and_protocols(&self) -> Vec<Command> {
        let mut commands = Vec::new();
        if !self.programs.is_empty() {
            commands.push(cargo(&build_programs()));
        }
        for (program, filter) in self.tests {
            let options = "--include-ignored --nocapture --test-threads 1";
            let mut test = cargo(&format!("test {TEST_BUILD} --test {program} -- {options} {filter}"));
            test.envs(Tool::Mailpit.find().map(|mailpit| ("MAILPIT", mailpit)));
            test.env("THRONG_RELEASED", folder("programs"));
            test.env("THRONG_RELEASED_VERSION", self.version);
            commands.push(test);
        }
        for script in self.chat_scripts {
            let mut node = Command::new("node");
            node.arg(workspace::root().join("tests/chat/e2e").join(script));
            node.env("RELEASED_SERVER", self.program("chat"));
            node.env("SERVER", workspace::program(Profile::Test, "chat"));
            commands.push(node);
        }
        commands
    }

    /// Runs its `throng new` and its generators.
    fn generate(&self, shell: &mut Shell, project: &Project) -> Result<NewProject, String> {
        self.generate_with(shell, project, &self.program("throng"))
    }

    /// Runs its `throng new`, and the generators of this `throng` command.
    fn generate_with(
        &self,
        shell: &mut Shell,
        project: &Project,
        throng: &Path,
    ) -> Result<NewProject, String> {
        let created = NewProject::create(shell, &self.program("throng"), project.options)?;
        for words in project.generators {
            generators::apply(shell, throng, created.folder(), words)?;
        }
        shared_build::use_current_profiles(created.folder())?;
        // `cargo add` locks the newest versions, whose releases must not change the result.
        shared_build::use_current_versions(created.folder())?;
        Ok(created)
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
    fn build_old_programs(&self, shell: &mut Shell) -> Result<(), String> {
        if self.programs.iter().all(|name| self.program(name).exists()) {
            return Ok(());
        }
        // It stays, because unoptimised programs read their assets from there.
        let source = self.unpack(shell, "unchanged")?;
        shared_build::use_current_profiles(&source)?;
        self.install_npm_packages(&source)?;
        if self.programs.contains(&"room-node") {
            add_room_node(&source)
                .map_err(|error| format!("cannot add room-node to the release: {error}"))?;
        }
        // With an example, dependencies have the features of tests, as in the current workspace.
        let build = "build --locked --workspace --all-features --profile test --example hello";
        let build = format!("{build} --bin {}", self.programs.join(" --bin "));
        shell.run(&mut shared_build::cargo_in(&source, &build)).1?;
        for name in self.programs {
            let built = shared_build::program(name);
            fs::create_dir_all(folder("programs").join(self.version))
                .and_then(|()| fs::rename(&built, self.program(name)))
                .map_err(|error| format!("cannot move {}: {error}", built.display()))?;
        }
        Ok(())
    }

    fn install_npm_packages(&self, source: &Path) -> Result<(), String> {
        self.npm_folders.iter().try_for_each(|name| npm::install(&source.join(name)))
    }

    fn program(&self, name: &str) -> PathBuf {
        folder("programs").join(self.version).join(name)
    }

    /// Unpacks its commit into a folder under `parent`, and returns that folder.
    fn unpack(&self, shell: &mut Shell, parent: &str) -> Result<PathBuf, String> {
        let folder = folder(parent).join(self.commit);
        workspace::unpack(self.commit, &folder, |command| shell.run(command).1)?;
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

fn check_project(project: &NewProject) -> Command {
    shared_build::cargo_in(project.folder(), "check --profile test --workspace --all-targets")
}

/// Returns the command that runs the tests of a generated project. They share the build of the release's
/// guide.
fn prepare_tests(shell: &mut Shell, project: &Path, release: &Path) -> Result<Command, String> {
    shared_build::use_current_features(project, release)?;
    shell
        .run(Command::new("npm").args(["install", "--no-audit", "--ignore-scripts"]).current_dir(project))
        .1?;
    let mut test = shared_build::cargo_in(project, "test --lib");
    // As its generators advise, because they write no lock file.
    test.env("THRONG_SCHEMA", "update");
    Ok(test)
}

fn edit(path: &Path, change: impl FnOnce(&str) -> String) -> Result<(), String> {
    let text = fs::read_to_string(path).and_then(|text| fs::write(path, change(&text)));
    text.map_err(|error| format!("{}: {error}", path.display()))
}

fn folder(name: &str) -> PathBuf {
    workspace::target().join("released").join(name)
}
