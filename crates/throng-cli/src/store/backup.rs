//! `throng store backup`: writes the bytes that a store sends to a new file, or to standard output.
//!
//! The command writes the file, because a program under systemd or in a container sees other folders.

use std::{
    error::Error,
    io::{self, IsTerminal, Write},
    path::{self, Path, PathBuf},
};

use base64::{Engine, prelude::BASE64_STANDARD};
use throng_console::{BackupInfo, Reply};
use throng_durable::__private::PartialBackup;

use super::{output::Output, text};
use crate::sanitize;

/// The name of standard input and output.
pub(super) const STANDARD_STREAM: &str = "-";

/// Dropping it before the backup is complete leaves no file.
pub(super) struct BackupReceiver {
    path: PathBuf,
    /// It is missing for standard output, and after the end.
    file: Option<PartialBackup>,
    bytes: u64,
}

impl BackupReceiver {
    pub(super) fn new(path: &Path) -> Result<BackupReceiver, Box<dyn Error>> {
        if path != Path::new(STANDARD_STREAM) {
            let path =
                path::absolute(path).map_err(|error| format!("cannot use the path {path:?}: {error}"))?;
            path.to_str()
                .ok_or_else(|| format!("the path {path:?} is not valid UTF-8; choose another path"))?;
            let file = PartialBackup::create(&path).map_err(sanitize::error)?;
            return Ok(BackupReceiver { path, file: Some(file), bytes: 0 });
        }
        if io::stdout().is_terminal() {
            return Err(
                "a backup is not text; redirect standard output to a file or a pipe, without a terminal"
                    .into(),
            );
        }
        Ok(BackupReceiver { path: path.to_owned(), file: None, bytes: 0 })
    }

    pub(super) fn take(&mut self, reply: Reply, output: &mut Output) -> Result<(), Box<dyn Error>> {
        match reply {
            Reply::BackupPart(part) => {
                self.write(&BASE64_STANDARD.decode(part)?)?;
                output.progress_after_a_second(&text::bytes_so_far(self.bytes));
                Ok(())
            }
            Reply::Backup(info) => self.finish(info, output),
            other => output.reply(&other),
        }
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), String> {
        self.bytes += bytes.len() as u64;
        match &mut self.file {
            Some(file) => file.write(bytes).map_err(sanitize::error),
            // As text, because a closed pipe must not count as success here.
            None => io::stdout()
                .write_all(bytes)
                .and_then(|()| io::stdout().flush())
                .map_err(|error| format!("cannot write the backup: {error}")),
        }
    }

    fn finish(&mut self, mut info: BackupInfo, output: &mut Output) -> Result<(), Box<dyn Error>> {
        if info.bytes != self.bytes {
            return Err(format!(
                "the backup has {} bytes, but {} have arrived; try again",
                info.bytes, self.bytes
            )
            .into());
        }
        let Some(file) = self.file.take() else {
            output.note(&format!("wrote {}", text::size(info.entries, info.bytes)));
            return Ok(());
        };
        file.publish().map_err(sanitize::error)?;
        info.file = self.path.clone();
        output.reply(&Reply::Backup(info))
    }
}
