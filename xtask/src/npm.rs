//! The npm packages of the end-to-end tests.

use std::{fs, path::Path, process::Command};

use crate::process;

/// The copy of the lock file that the installed packages came from.
const STAMP: &str = "node_modules/.installed-from";

/// Installs what the folder's lock file names, unless exactly that is installed already.
///
/// # Errors
///
/// One line that says what went wrong.
pub(crate) fn install(folder: &Path) -> Result<(), String> {
    let wanted = fs::read(folder.join("package-lock.json"))
        .map_err(|error| format!("{}/package-lock.json: {error}", folder.display()))?;
    if fs::read(folder.join(STAMP)).is_ok_and(|installed| installed == wanted) {
        return Ok(());
    }
    println!("Installing the npm packages of {}", folder.display());
    let mut command = Command::new("npm");
    command
        .args(["ci", "--no-audit", "--no-fund", "--ignore-scripts", "--loglevel=error"])
        .current_dir(folder);
    process::run(&mut command, |_| {}).map_err(|failure| format!("npm ci: {failure}"))?;
    fs::write(folder.join(STAMP), wanted).map_err(|error| format!("{STAMP}: {error}"))
}
