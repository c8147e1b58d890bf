//! Runs the scenarios on the BEAM, all in one run.

use std::{
    fs,
    hash::{BuildHasher, RandomState},
    io::Write,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::atomic::{AtomicUsize, Ordering},
    thread,
    time::{Duration, Instant},
};

use throng_test_support::free_port;

/// Time limit for all scenarios. Each one has its own limit in the Erlang code.
const LIMIT: Duration = Duration::from_secs(600);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A temporary folder of compiled Erlang modules, removed when this is dropped.
#[derive(Debug)]
pub(crate) struct Beam {
    folder: PathBuf,
}

impl Beam {
    /// Compiles the Erlang modules of this crate.
    ///
    /// # Panics
    ///
    /// `erl` or `erlc` is not installed.
    pub(crate) fn compile() -> Self {
        let beam = Self { folder: own_folder() };
        let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("erlang");
        let entries = fs::read_dir(&sources).unwrap_or_else(|error| panic!("{}: {error}", sources.display()));
        let modules = entries.flatten().map(|entry| entry.path());
        let modules: Vec<PathBuf> =
            modules.filter(|path| path.extension().is_some_and(|it| it == "erl")).collect();
        let compiled = Command::new("erlc").args(["-Werror", "-o"]).arg(&beam.folder).args(modules).status();
        match compiled {
            Ok(status) => assert!(status.success(), "the Erlang modules do not compile"),
            Err(error) => panic!(
                "no Erlang (`apt-get install erlang-base`, or https://www.erlang.org/downloads): {error}"
            ),
        }
        beam
    }

    /// Runs scenarios, and returns their journals in order.
    pub(crate) fn play(&self, module: &str, terms: &[String]) -> Vec<Vec<String>> {
        let (scenarios, journals) = (self.folder.join("scenarios"), self.folder.join("journals"));
        let written = fs::File::create(&scenarios)
            .and_then(|mut file| terms.iter().try_for_each(|term| writeln!(file, "{{{module},{term}}}.")));
        written.unwrap_or_else(|error| panic!("{}: {error}", scenarios.display()));
        let mut erl = Command::new("erl");
        // Idle schedulers sleep instead of spinning. The second node inherits the variable.
        erl.env("ERL_FLAGS", "+sbwt none +sbwtdcpu none +sbwtdio none");
        erl.args(["-noshell", "-noinput", "-pa"]).arg(&self.folder);
        erl.args(["-name", "first@127.0.0.1", "-dist_listen", "false", "-setcookie", &cookie()]);
        // For the second node, which `cluster.erl` starts.
        erl.args(["-start_epmd", "false", "-erl_epmd_port", &free_port().to_string()]);
        erl.args(["-run", "differential", "main"]).arg(&scenarios).arg(&journals).stdin(Stdio::null());
        run(&mut erl);
        let text = fs::read_to_string(&journals).unwrap_or_else(|error| panic!("no journals: {error}"));
        let journals = split_journals(&text);
        assert_eq!(journals.len(), terms.len(), "the BEAM did not play all scenarios");
        journals
    }
}

impl Drop for Beam {
    fn drop(&mut self) {
        // A file that cannot be removed stays in the folder for temporary files.
        let _ = fs::remove_dir_all(&self.folder);
    }
}

fn own_folder() -> PathBuf {
    static COUNT: AtomicUsize = AtomicUsize::new(0);
    let count = COUNT.fetch_add(1, Ordering::Relaxed);
    let folder = std::env::temp_dir().join(format!("throng-differential-{}-{count}", std::process::id()));
    fs::create_dir_all(&folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
    folder
}

/// A random password for the connection between two Erlang nodes.
fn cookie() -> String {
    format!("{:x}", RandomState::new().hash_one(0))
}

fn run(command: &mut Command) {
    let mut child = KillOnDrop(command.spawn().unwrap_or_else(|error| panic!("no erl: {error}")));
    let deadline = Instant::now() + LIMIT;
    while Instant::now() < deadline {
        match child.0.try_wait() {
            Ok(None) => thread::sleep(POLL_INTERVAL),
            Ok(Some(status)) => return assert!(status.success(), "the BEAM ended with {status}"),
            Err(error) => panic!("the BEAM cannot be waited for: {error}"),
        }
    }
    panic!("the BEAM took longer than {LIMIT:?}");
}

/// Kills a child process when dropped.
struct KillOnDrop(Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        // Both fail when it has ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Splits the output into journals, each of which starts with the line `scenario`.
fn split_journals(text: &str) -> Vec<Vec<String>> {
    let mut journals: Vec<Vec<String>> = Vec::new();
    for line in text.lines() {
        match (line, journals.last_mut()) {
            ("scenario", _) => journals.push(Vec::new()),
            (line, Some(journal)) => journal.push(line.to_owned()),
            (_, None) => {}
        }
    }
    journals
}
