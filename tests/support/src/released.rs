//! The programs of released commits, which `cargo xtask soak --only released` builds.

use std::{env, path::PathBuf};

/// The path of a program as a release, such as `0.1.2`, had it.
pub fn released_program(version: &str, name: &str) -> PathBuf {
    let folder =
        env::var_os("THRONG_RELEASED").expect("`cargo xtask soak --only released` sets THRONG_RELEASED");
    PathBuf::from(folder).join(version).join(name)
}
