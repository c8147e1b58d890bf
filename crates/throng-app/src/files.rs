//! Stored files as a part.

use throng_files::Files;

use crate::part::{AppError, Part, Parts};

impl Part for Files {
    fn open(parts: &mut Parts) -> Result<Self, AppError> {
        let options = parts.settings.files.clone();
        // The node of a command runs no backup that could tell its retention.
        #[cfg(feature = "backup")]
        let options = match &parts.settings.backup {
            Some(backup) => {
                options.with(|options| options.retention = options.retention.max(backup.longest_retention()))
            }
            None => options,
        };
        let files = Files::new(&parts.get()?, options)?;
        parts.supervise(&files);
        Ok(files)
    }
}
