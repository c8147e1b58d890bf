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

/// Replaces a folder with the files of a commit. `run` runs each command.
pub(crate) fn unpack(
    commit: &str,
    folder: &Path,
    mut run: impl FnMut(&mut Command) -> Result<(), String>,
) -> Result<(), String> {
    // Files of an earlier run that the archive does not have would be compiled too.
    drop(fs::remove_dir_all(folder));
    fs::create_dir_all(folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let archive = folder.with_extension("tar");
    let mut pack = Command::new("git");
    pack.args(["archive", commit, "--output"]).arg(&archive).current_dir(root());
    run(&mut pack).map_err(|why| format!("{why}; a shallow clone lacks the commit"))?;
    // With the times of their commit, cargo could take the build of another commit for that of the files.
    run(Command::new("tar").arg("-xmf").arg(&archive).arg("-C").arg(folder))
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
