//! Installs a package's npm dependencies, such as the client of live views.

use std::{
    fs::{self, File},
    path::Path,
    time::SystemTime,
};

use tokio::process::Command;

use super::{error::DevError, process_group::ProcessGroup, report};

/// npm writes this file when an installation is complete.
const INSTALLED: &str = "node_modules/.package-lock.json";

pub(super) async fn install_if_stale(folder: &Path) -> Result<(), DevError> {
    if !is_stale(folder) {
        return Ok(());
    }
    report("installing the npm packages");
    let mut npm = Command::new("npm");
    npm.args(["install", "--ignore-scripts", "--no-audit", "--no-fund"]).current_dir(folder);
    if !ProcessGroup::spawn(&mut npm)?.wait().await?.success() {
        return Err(DevError::Install);
    }
    // npm may have written package-lock.json last.
    if let Ok(file) = File::open(folder.join(INSTALLED)) {
        file.set_modified(SystemTime::now())?;
    }
    Ok(())
}

fn is_stale(folder: &Path) -> bool {
    let modified_at = |name| fs::metadata(folder.join(name)).and_then(|file| file.modified()).ok();
    let manifest = modified_at("package.json");
    manifest.is_some() && modified_at(INSTALLED) < manifest.max(modified_at("package-lock.json"))
}
