//! The steps of `cargo xtask check`.

use super::{
    Step, Work,
    invocation::{cargo, linted},
    minutes,
};
use crate::workspace;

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
            about: "unit and integration tests of every crate, and the examples of the guide and the API documentation",
            limit: minutes(30),
            needs: &[],
            work: Work::DefaultTests,
        },
        Step {
            name: "lint",
            about: "clippy has no warning about any target",
            limit: minutes(30),
            needs: &[],
            work: Work::Lint,
        },
        Step {
            name: "docs",
            about: "rustdoc has no warning about the libraries that have changed",
            limit: minutes(30),
            needs: &[],
            work: Work::Checks(vec![
                linted("test", "--doc")
                    .low_priority()
                    .with("RUSTDOC", workspace::root().join("xtask/scripts/rustdoc-wrapper.sh").display())
                    .with("RUSTDOC_FOLDER", workspace::target().join("rustdoc").display()),
            ]),
        },
    ]
}
