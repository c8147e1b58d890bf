//! Test programs: built once, and run without cargo.
//!
//! `cargo test` runs them one after the other, although many tests wait for timers most of the time. It also waits for cargo's lock on
//! the target folder.

use std::{
    collections::{BTreeSet, VecDeque},
    env,
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process::Command,
    sync::Mutex,
    thread,
};

use crate::{plan::EXTRA_TESTS, shell::Shell, summary::Outcome, tally::Tally, workspace};

/// Tests that a program runs at a time.
const THREADS: &str = "4";
/// Cases of each property. `cargo xtask soak --only properties` tries many more.
const PROPERTY_CASES: &str = "64";

/// The test programs of the workspace.
#[derive(Debug, Default)]
pub(crate) struct TestPrograms {
    programs: Vec<TestProgram>,
    /// The search path of shared libraries.
    libraries: OsString,
}

/// A program that cargo has built from tests.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct TestProgram {
    name: String,
    executable: PathBuf,
    /// The manifest of its package.
    manifest: PathBuf,
}

impl TestPrograms {
    /// Builds the programs that these `cargo build` commands select.
    pub(crate) fn build(
        commands: impl Iterator<Item = Command>,
        shell: Shell,
    ) -> Result<TestPrograms, String> {
        let mut programs = BTreeSet::new();
        for mut build in commands {
            build.args(["--message-format", "json-render-diagnostics"]);
            let built = shell.read(&mut build, |line| programs.extend(test_program(line)));
            built.map_err(|failure| format!("the tests do not compile: {failure}"))?;
        }
        let mut programs = Vec::from_iter(programs);
        programs.sort_by_cached_key(|program| fs::metadata(&program.executable).map_or(0, |file| file.len()));
        Ok(TestPrograms { programs, libraries: library_path(shell)? })
    }

    /// Runs the programs that `cargo test` would run, several at a time.
    pub(crate) fn run_default(&self, shell: Shell) -> Outcome {
        // Large programs tend to run long. They begin first, so that none is left alone at the end.
        let queue =
            Mutex::new(self.programs.iter().rev().filter(|program| !EXTRA_TESTS.contains(&&*program.name)));
        let next = || queue.lock().map_or(None, |mut queue| queue.next());
        let work = || shell.run_all(std::iter::from_fn(next).map(|program| program.command(&self.libraries)));
        let at_a_time = 2 * thread::available_parallelism().map_or(2, usize::from);
        thread::scope(|scope| {
            let workers: Vec<_> = (0..at_a_time).map(|_| scope.spawn(work)).collect();
            let (mut tally, mut failure) = (Tally::default(), None);
            for worker in workers {
                let (counted, failed) =
                    worker.join().unwrap_or((Tally::default(), Some("a panic in xtask".to_owned())));
                tally = tally.plus(counted);
                failure = failure.or(failed);
            }
            Outcome::of(tally, failure)
        })
    }

    /// Runs the program of this name.
    pub(crate) fn run(&self, name: &str, arguments: &str, shell: Shell) -> Outcome {
        let Some(program) = self.programs.iter().find(|program| program.name == name) else {
            return Outcome::failed(format!("there is no test program `{name}`"));
        };
        let mut command = program.command(&self.libraries);
        let (tally, ended) = shell.run(command.arg("--nocapture").args(arguments.split_whitespace()));
        Outcome::of(tally, ended.err())
    }
}

impl TestProgram {
    /// Runs it as `cargo test` does: in the folder of its package, with the variables that tests read.
    fn command(&self, libraries: &OsString) -> Command {
        let folder = self.manifest.parent().unwrap_or(Path::new("."));
        // Both outputs in one, so that a panic stands beside its test.
        let mut command = Command::new("sh");
        command.args(["-c", "exec \"$0\" \"$@\" 2>&1"]).arg(&self.executable).current_dir(folder);
        command.env("CARGO", workspace::cargo()).env("CARGO_MANIFEST_DIR", folder);
        command.env("CARGO_MANIFEST_PATH", &self.manifest).env("LD_LIBRARY_PATH", libraries);
        command.env("RUST_TEST_THREADS", THREADS).env("PROPTEST_CASES", PROPERTY_CASES);
        // Tests crash thousands of processes on purpose, and a backtrace of each takes time.
        command.env("RUST_BACKTRACE", "0");
        command
    }
}

/// The search path with the compiler's own libraries, which tests of procedural macros are linked to.
fn library_path(shell: Shell) -> Result<OsString, String> {
    let mut folders = VecDeque::from_iter(env::var_os("LD_LIBRARY_PATH").iter().flat_map(env::split_paths));
    let mut rustc = Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    shell
        .read(rustc.args(["--print", "target-libdir"]), |line| folders.push_front(line.into()))
        .map_err(|failure| format!("`rustc --print target-libdir`: {failure}"))?;
    env::join_paths(folders).map_err(|error| format!("LD_LIBRARY_PATH: {error}"))
}

/// The program that a line of cargo's JSON messages reports, if it is one of tests.
fn test_program(line: &str) -> Option<TestProgram> {
    let (_, profile) = line.split_once("\"profile\":{")?;
    let is_test = profile.split('}').next()?.contains("\"test\":true");
    let text = |field: &str| {
        let (_, value) = line.split_once(&format!("\"{field}\":\""))?;
        value.split('"').next()
    };
    is_test.then_some(TestProgram {
        name: text("name")?.into(),
        executable: text("executable")?.into(),
        manifest: text("manifest_path")?.into(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(test: bool, executable: &str) -> String {
        format!(
            r#"{{"reason":"compiler-artifact","manifest_path":"/w/a/Cargo.toml","target":{{"kind":["lib"],"name":"a","test":true}},"profile":{{"opt_level":"0","test":{test}}},"executable":{executable},"fresh":true}}"#
        )
    }

    #[test]
    fn a_program_of_tests_is_found_in_cargos_messages() {
        let program = TestProgram {
            name: "a".into(),
            executable: "/w/target/a-1".into(),
            manifest: "/w/a/Cargo.toml".into(),
        };
        assert_eq!(test_program(&message(true, "\"/w/target/a-1\"")), Some(program));
    }

    #[test]
    fn libraries_and_other_programs_are_not_run() {
        assert_eq!(test_program(&message(true, "null")), None);
        assert_eq!(test_program(&message(false, "\"/w/target/a\"")), None);
        assert_eq!(test_program(r#"{"reason":"build-finished","success":true}"#), None);
    }
}
