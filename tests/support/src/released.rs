//! The programs of released commits, which `cargo xtask release-check` builds.

use std::{env, path::PathBuf};

/// The path of a program as a release, such as `0.1.2`, had it.
pub fn released_program(version: &str, name: &str) -> PathBuf {
    let folder = env::var_os("THRONG_RELEASED").expect("`cargo xtask release-check` sets THRONG_RELEASED");
    PathBuf::from(folder).join(version).join(name)
}

/// The version to upgrade from, for a test that applies to several releases.
pub fn released_version() -> String {
    env::var("THRONG_RELEASED_VERSION").expect("`cargo xtask release-check` sets THRONG_RELEASED_VERSION")
}
