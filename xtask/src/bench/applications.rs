//! Builds the programs of the benchmarks of whole applications, as a user builds a release.

use std::process::Command;

use super::{asks_for_help, baseline::Baseline};
use crate::{process, workspace};

pub(super) const API: Application =
    Application { package: "throng-api-bench", harness: "bench-api", example: None, baseline: Baseline::Api };

pub(super) const CHAT: Application = Application {
    package: "throng-chat-bench",
    harness: "bench-chat",
    example: Some("rooms"),
    baseline: Baseline::Rooms,
};

/// A benchmark whose harness finds the other programs of its package beside itself.
pub(super) struct Application {
    package: &'static str,
    harness: &'static str,
    /// The example that it measures, unless `--program` names another build.
    example: Option<&'static str>,
    baseline: Baseline,
}

impl Application {
    /// Builds each program that the arguments do not name, and returns the command of the harness.
    pub(super) fn command(&self, arguments: &[String]) -> Result<Command, String> {
        let folder = workspace::target().join("release");
        let is_named = |option| arguments.iter().any(|argument| argument.split('=').next() == Some(option));
        let needs = |option| !is_named(option) && !asks_for_help(arguments);
        let mut command = Command::new(folder.join(self.harness));
        command.args(arguments);
        if let Some(example) = self.example
            && needs("--program")
        {
            // In one build with the harness, its libraries would get the harness' features.
            build(example)?;
            command.arg("--program").arg(folder.join(example));
        }
        if needs("--baseline") {
            command.arg("--baseline").arg(self.baseline.build()?);
        }
        build(self.package)?;
        Ok(command)
    }
}

fn build(package: &str) -> Result<(), String> {
    let mut build = workspace::cargo(&format!("build --release --package {package}"));
    process::run(&mut build, |line| eprintln!("{line}"))
        .map_err(|failure| format!("cannot build {package}: {failure}"))
}
