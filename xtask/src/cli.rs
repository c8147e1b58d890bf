//! Parses the command line (pure).

use crate::{
    plan::{self, Plan},
    shell::Verbosity,
};

/// One parsed command line.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Command {
    Help,
    /// List the steps of a suite.
    SuiteHelp(Suite),
    /// Run the named steps of a suite, or all of them when none is named.
    Run {
        suite: Suite,
        only: Vec<String>,
        verbosity: Verbosity,
    },
    /// Hand everything over to the benchmarks, which parse it themselves.
    Bench {
        arguments: Vec<String>,
    },
}

/// A command that runs steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Suite {
    Check,
    Test,
    ReleaseCheck,
    /// With the minutes that steps without an end of their own take.
    Soak(u32),
}

impl Suite {
    /// A soak prints measurements.
    fn verbosity(self) -> Verbosity {
        if matches!(self, Suite::Soak(_)) { Verbosity::Verbose } else { Verbosity::Quiet }
    }

    pub(crate) fn plan(self) -> Plan {
        match self {
            Suite::Check => plan::check_plan(),
            Suite::Test => plan::test_plan(),
            Suite::ReleaseCheck => plan::release_check_plan(),
            Suite::Soak(minutes) => plan::soak_plan(minutes),
        }
    }
}

pub(crate) const HELP: &str = "\
The project's own commands.

Usage: cargo xtask <command>

  check           format, clippy, and the quick tests that need only Rust
  test            check, and tests with databases, brokers, Erlang and browsers: what CI runs
  release-check   what CI leaves out: slow tests, the release promise, rustdoc, licences, macOS
  soak            the long and large tests, from new seeds
  bench           the comparison with other libraries, as one Markdown table
  help            this text

Each command lists its steps: `cargo xtask test --help`.";

/// How long a soak is by default.
const SOAK_MINUTES: u32 = 30;

const CHECK_HELP: &str = "\
The steps of `cargo xtask test` that need only Rust.

Usage: cargo xtask check [--only STEP[,STEP…]]… [--verbose]

";

const TEST_HELP: &str = "\
What CI runs: `cargo xtask check`, and tests that need other programs. Each rule has a test in it.

Usage: cargo xtask test [--only STEP[,STEP…]]… [--verbose]

Missing programs are installed by apt-get where this is root on Debian; elsewhere the run says what to
install and skips the step. With CI=true such a step fails.

After the build, which clippy compiles, steps that mostly wait run beside the others. Steps that
`--only` names run one after the other.

";

const RELEASE_CHECK_HELP: &str = "\
What CI leaves out. Run all of it before a release, and after a change the steps that concern it.

Usage: cargo xtask release-check [--only STEP[,STEP…]]… [--verbose]

";

const SOAK_HELP: &str = "\
The long and large tests. After a change of the scheduler or of a decoder, run the steps that concern it.

Usage: cargo xtask soak [MINUTES] [--only STEP[,STEP…]]…

  MINUTES   for each step without an end of its own (30); 1 is the shortest

";

const RESULT_HELP: &str = "
The output of a step is in `target/xtask/STEP.log`. It is printed if the step fails, with `--verbose`, and
in a soak. A failed step does not stop the others. The last line, `N passed, M failed, K skipped`, counts
the tests that passed and failed, and the steps that were skipped. The exit code is 0 when none failed.

";

/// The help of a suite, which lists its steps.
pub(crate) fn suite_help(suite: Suite) -> String {
    let (head, examples) = match suite {
        Suite::Check => (
            CHECK_HELP,
            "\
Examples:
  cargo xtask check                      every check
  cargo xtask check --only lint          one step",
        ),
        Suite::Test => (
            TEST_HELP,
            "\
Examples:
  cargo xtask test                       everything
  cargo xtask test --only chat,redis     two steps",
        ),
        Suite::ReleaseCheck => (
            RELEASE_CHECK_HELP,
            "\
Examples:
  cargo xtask release-check                         everything, for hours
  cargo xtask release-check --only released         the promise to all releases
  cargo xtask release-check --only released@0.1.3   the promise to one release",
        ),
        Suite::Soak(_) => (
            SOAK_HELP,
            "\
Examples:
  cargo xtask soak                       everything, for most of a day
  cargo xtask soak 1                     everything, as short as it gets
  cargo xtask soak 5 --only fuzz         each decoder for five minutes",
        ),
    };
    let steps = suite
        .plan()
        .steps()
        .fold(String::from("Steps:\n"), |text, step| text + &format!("  {:<16}{}\n", step.name, step.about));
    [head, &steps, RESULT_HELP, examples].concat()
}

/// Reads the command line, given without the program's own name.
///
/// # Errors
///
/// One line that says what was not understood.
pub(crate) fn parse(arguments: impl Iterator<Item = String>) -> Result<Command, String> {
    let arguments: Vec<String> = arguments.collect();
    let Some((command, rest)) = arguments.split_first() else {
        return Ok(Command::Help);
    };
    match command.as_str() {
        "help" | "--help" | "-h" => Ok(Command::Help),
        "check" => parse_suite(Suite::Check, rest),
        "test" => parse_suite(Suite::Test, rest),
        "release-check" => parse_suite(Suite::ReleaseCheck, rest),
        "soak" => parse_suite(Suite::Soak(SOAK_MINUTES), rest),
        "bench" => Ok(Command::Bench { arguments: rest.to_vec() }),
        unknown => Err(format!("there is no command `{unknown}`")),
    }
}

fn parse_suite(mut suite: Suite, arguments: &[String]) -> Result<Command, String> {
    let mut only = Vec::new();
    let mut verbosity = suite.verbosity();
    let mut rest = arguments.iter();
    while let Some(argument) = rest.next() {
        match (argument.as_str(), suite) {
            ("--help" | "-h", _) => return Ok(Command::SuiteHelp(suite)),
            ("--verbose" | "-v", _) => verbosity = Verbosity::Verbose,
            ("--only", _) => {
                let steps = rest.next().ok_or("--only needs the name of a step")?;
                only.extend(steps.split(',').map(str::to_owned));
            }
            (word, Suite::Soak(_)) => suite = Suite::Soak(parse_minutes(word)?),
            (word, _) => {
                return Err(format!("`{word}` is not an option; there are `--only STEP` and `--verbose`"));
            }
        }
    }
    plan::check_names(&suite.plan(), &only)?;
    Ok(Command::Run { suite, only, verbosity })
}

fn parse_minutes(word: &str) -> Result<u32, String> {
    let minutes = word.parse().ok().filter(|minutes| (1..=1440).contains(minutes));
    minutes.ok_or_else(|| format!("`soak` takes a number of minutes from 1 to 1440, not `{word}`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Command, String> {
        parse(line.split_whitespace().map(str::to_owned))
    }

    fn run(suite: Suite, only: &[&str]) -> Result<Command, String> {
        Ok(Command::Run {
            suite,
            only: only.iter().map(ToString::to_string).collect(),
            verbosity: suite.verbosity(),
        })
    }

    #[test]
    fn without_arguments_the_help_is_shown() {
        assert_eq!(parsed(""), Ok(Command::Help));
        assert_eq!(parsed("--help"), Ok(Command::Help));
    }

    #[test]
    fn a_soak_takes_minutes() {
        assert_eq!(parsed("soak"), run(Suite::Soak(30), &[]));
        assert_eq!(parsed("soak 5 --only fuzz"), run(Suite::Soak(5), &["fuzz"]));
        assert_eq!(parsed("soak --help"), Ok(Command::SuiteHelp(Suite::Soak(30))));
        for wrong in ["soak long", "soak 0", "soak -1", "soak 1441", "soak --only lint"] {
            assert!(parsed(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn steps_are_named_one_by_one_or_in_a_list() {
        assert_eq!(parsed("test"), run(Suite::Test, &[]));
        assert_eq!(parsed("check --only lint"), run(Suite::Check, &["lint"]));
        assert_eq!(
            parsed("test --only lint,build --only tests"),
            run(Suite::Test, &["lint", "build", "tests"])
        );
    }

    #[test]
    fn an_unknown_step_is_refused_with_the_known_ones() {
        let complaint = parsed("test --only lints").unwrap_err();
        assert!(
            complaint.starts_with("there is no step `lints`; there are format, build, lint, "),
            "{complaint}"
        );
    }

    #[test]
    fn an_unknown_word_is_refused() {
        for wrong in ["tset", "test --fast", "test --only", "check 5"] {
            assert!(parsed(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn arguments_of_bench_are_handed_over_untouched() {
        let expected = Ok(Command::Bench { arguments: vec!["mem".into(), "--help".into()] });
        assert_eq!(parsed("bench mem --help"), expected);
    }

    #[test]
    fn the_help_of_a_suite_names_its_plan() {
        for suite in [Suite::Check, Suite::Test, Suite::ReleaseCheck, Suite::Soak(1)] {
            let help = suite_help(suite);
            for step in suite.plan().steps() {
                assert!(help.contains(&format!("\n  {} ", step.name)), "{} is not in the help", step.name);
            }
        }
    }
}
