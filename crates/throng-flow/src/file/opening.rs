//! Opens a file or pipe so that no read waits for long (I6).

use std::{
    fs::File,
    io::{self, ErrorKind, Read},
    path::Path,
    sync::Arc,
};

use super::FileProgress;
use crate::pipeline::Run;

/// A read of an idle pipe fails with `WouldBlock`, and so does each read of a pipe while the pipeline drains.
pub(super) struct OpenFile {
    file: File,
    pub(super) is_pipe: bool,
    progress: Option<FileProgress>,
    run: Arc<Run>,
}

impl OpenFile {
    pub(super) fn new(path: &Path, progress: Option<FileProgress>, run: Arc<Run>) -> io::Result<Self> {
        let mut options = File::options();
        // Otherwise the opening of a named pipe waits for its writer.
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::custom_flags(
            &mut options,
            rustix::fs::OFlags::NONBLOCK.bits() as i32,
        );
        let file = options.read(true).open(path)?;
        Ok(Self { is_pipe: !file.metadata()?.is_file(), file, progress, run })
    }

    #[cfg(unix)]
    fn wait_for_input(&self) -> io::Result<bool> {
        use rustix::event::{PollFd, PollFlags, Timespec, poll};

        let timeout = Timespec::try_from(crate::source::IDLE_WAIT).map_err(io::Error::other)?;
        Ok(poll(&mut [PollFd::new(&self.file, PollFlags::IN)], Some(&timeout))? > 0)
    }

    #[cfg(not(unix))]
    fn wait_for_input(&self) -> io::Result<bool> {
        Ok(true)
    }
}

impl Read for OpenFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.is_pipe && (self.run.draining.is_set() || !self.wait_for_input()?) {
            return Err(ErrorKind::WouldBlock.into());
        }
        let count = self.file.read(buffer)?;
        self.progress.iter().for_each(|progress| progress.change(|counts| counts.bytes_read += count as u64));
        Ok(count)
    }
}
