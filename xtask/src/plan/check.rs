//! The steps of `cargo xtask check`.

use super::{EXTRA_TESTS, Step, Work, cargo, minutes, workspace};

/// What every commit should pass.
pub(crate) fn check_steps() -> Vec<Step> {
    vec![
        Step {
            name: "format",
            about: "rustfmt would change nothing",
            limit: minutes(2),
            needs: &[],
            work: Work::Checks(vec![
                cargo("fmt --all --check"),
                cargo("fmt --check --manifest-path bench/Cargo.toml"),
            ]),
        },
        Step {
            name: "architecture",
            about: "dependencies between crates, manifests, unsafe code, licences, links",
            limit: minutes(30),
            needs: &[],
            work: Work::ExtraTest { program: "architecture", arguments: "" },
        },
        Step {
            name: "tests",
            about: "unit and integration tests of every crate, and the examples of the guide",
            limit: minutes(30),
            needs: &[],
            work: Work::DefaultTests,
        },
        Step {
            name: "lint",
            about: "clippy on every target, warnings denied",
            limit: minutes(30),
            needs: &[],
            work: Work::Checks(vec![
                workspace("clippy", "--lib --bins --examples --tests -- -D warnings"),
                // `--tests` leaves these out, and makes cargo ignore `--test NAME`.
                workspace("clippy", &format!("--test {} -- -D warnings", EXTRA_TESTS.join(" --test "))),
            ]),
        },
        Step {
            name: "docs",
            about: "rustdoc without warnings, and every example of the API documentation",
            limit: minutes(30),
            needs: &[],
            work: Work::Tests(vec![
                workspace("test", "--doc"),
                workspace("doc", "--no-deps --lib").with("RUSTDOCFLAGS", "-D warnings"),
            ]),
        },
    ]
}
