//! Paths of the workspace.

use std::{
    env,
    ffi::OsString,
    fs::{self, File},
    path::{Path, PathBuf},
    process::Command,
};

use crate::plan::Profile;

/// The root of the workspace, wherever the command was called from.
pub(crate) fn root() -> PathBuf {
    let xtask = Path::new(env!("CARGO_MANIFEST_DIR"));
    xtask.parent().unwrap_or(xtask).to_path_buf()
}

/// Where cargo builds to: `target`, unless the user has moved it.
pub(crate) fn target() -> PathBuf {
    let moved = env::var_os("CARGO_TARGET_DIR").map(|path| root().join(path));
    moved.unwrap_or_else(|| root().join("target"))
}

/// A program that a profile has built.
pub(crate) fn program(profile: Profile, name: &str) -> PathBuf {
    target().join(profile.folder()).join(name)
}

/// The folder of the logs.
pub(crate) fn logs() -> PathBuf {
    target().join("xtask")
}

/// Creates an empty log in [`logs`].
///
/// # Errors
///
/// One line with the path and the cause.
pub(crate) fn create_log(name: &str) -> Result<(PathBuf, File), String> {
    let folder = logs();
    let path = folder.join(format!("{name}.log"));
    match fs::create_dir_all(&folder).and_then(|()| File::create(&path)) {
        Ok(file) => Ok((path, file)),
        Err(error) => Err(format!("{}: {error}", path.display())),
    }
}

/// A command of the cargo that runs this program, so that a chosen toolchain stays chosen. It runs in the
/// root.
pub(crate) fn cargo(words: &str) -> Command {
    let mut command = in_root(cargo_path());
    command.args(words.split_whitespace());
    command
}

/// The same, without arguments. It gets only the processor time that other programs leave.
pub(crate) fn cargo_at_low_priority() -> Command {
    let mut command = in_root("nice".into());
    command.args(["-n", "19"]).arg(cargo_path());
    command
}

fn cargo_path() -> OsString {
    env::var_os("CARGO").unwrap_or_else(|| "cargo".into())
}

fn in_root(program: OsString) -> Command {
    let mut command = Command::new(program);
    command.current_dir(root());
    // `cargo run` has set these for this program. Build scripts that watch them would run again after each
    // change.
    let own = env::vars_os().map(|(name, _)| name).filter(|name| {
        ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|prefix| name.to_string_lossy().starts_with(prefix))
    });
    for name in own {
        command.env_remove(name);
    }
    command
}
