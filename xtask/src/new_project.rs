//! A temporary project of `throng new` that depends on the crates of this checkout.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::{self, Command},
    sync::atomic::{AtomicU32, Ordering},
};

use crate::{shell::Shell, workspace};

/// Dropping it removes its folder.
#[derive(Debug)]
pub(crate) struct NewProject {
    folder: PathBuf,
}

impl NewProject {
    /// Runs `new` of a `throng` command with these options.
    ///
    /// # Errors
    ///
    /// One line with the command that has failed.
    pub(crate) fn create(shell: &mut Shell, throng: &Path, options: &str) -> Result<NewProject, String> {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        // Inside the checkout, its workspace and lint settings would apply to the project.
        let name = format!("shop{}n{}", process::id(), NEXT.fetch_add(1, Ordering::Relaxed));
        let folder = env::temp_dir().join(name);
        let mut command = Command::new(throng);
        command.arg("new").arg(&folder).args(options.split_whitespace());
        shell.run(command.arg("--throng-path").arg(workspace::root())).1?;
        Ok(NewProject { folder })
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }
}

impl Drop for NewProject {
    fn drop(&mut self) {
        drop(fs::remove_dir_all(&self.folder));
    }
}
