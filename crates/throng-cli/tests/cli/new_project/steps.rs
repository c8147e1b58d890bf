//! Runs `throng generate`, and does what it prints.

use std::{fs, path::Path, process::Command};

use crate::new_project::project::{THRONG, succeeds};

pub(crate) const ALL_GENERATORS: [&str; 5] =
    ["job SendReceipt", "accounts", "durable cart", "workflow check_out", "live open-orders"];

/// Runs generators in a package of the project, and follows their steps except `cargo test`.
pub(crate) fn follow_generators(project: &Path, package: &str, generators: &[&str]) {
    for words in generators {
        let steps = Steps::of(&project.join(package), words);
        steps.edit_files(project);
        for line in steps.commands().into_iter().filter(|line| !line.ends_with("cargo test")) {
            succeeds(Command::new("sh").args(["-c", line]).current_dir(project));
        }
    }
}

pub(crate) fn generate(folder: &Path, words: &str) -> Command {
    let mut command = Command::new(THRONG);
    command.current_dir(folder).arg("generate").args(words.split_whitespace());
    command
}

/// The output of a generator.
pub(crate) struct Steps(pub(crate) String);

impl Steps {
    pub(crate) fn of(folder: &Path, words: &str) -> Steps {
        Steps(succeeds(&mut generate(folder, words)))
    }

    pub(crate) fn created(&self) -> Vec<&str> {
        self.paragraph_after("Created in")
    }

    pub(crate) fn commands(&self) -> Vec<&str> {
        self.paragraph_after("Then run:")
    }

    pub(crate) fn edit_files(&self, root: &Path) {
        let paragraphs = self.0.split("\n\n").skip(3).take_while(|paragraph| *paragraph != "Then run:");
        for paragraph in paragraphs {
            let mut printed = paragraph.lines().peekable();
            let path = root.join(printed.next().unwrap());
            let source = fs::read_to_string(&path).unwrap();
            let mut lines = Vec::from_iter(source.lines());
            while let Some(place) = printed.next() {
                let mut added = Vec::new();
                while let Some(line) = printed.next_if(|line| line.starts_with("      ")) {
                    added.push(line.trim_start());
                }
                edit(&mut lines, place, added);
            }
            fs::write(path, lines.join("\n") + "\n").unwrap();
        }
    }

    fn paragraph_after(&self, heading: &str) -> Vec<&str> {
        let mut paragraphs = self.0.split("\n\n").skip_while(|paragraph| !paragraph.starts_with(heading));
        paragraphs.nth(1).unwrap().lines().map(str::trim).collect()
    }
}

fn edit<'a>(lines: &mut Vec<&'a str>, place: &str, added: Vec<&'a str>) {
    let (verb, beginning) = place.trim().trim_end_matches('`').split_once(" `").unwrap();
    let found = Vec::from_iter((0..lines.len()).filter(|at| lines[*at].trim_start().starts_with(beginning)));
    let [at] = found[..] else { panic!("{place}: {} such lines in\n{}", found.len(), lines.join("\n")) };
    assert_eq!(added.is_empty(), verb == "remove", "{place}");
    let range = match verb {
        "above" => at..at,
        "below" => at + 1..at + 1,
        "replace" | "remove" => at..at + 1,
        _ => panic!("unknown step: {place}"),
    };
    lines.splice(range, added);
}
