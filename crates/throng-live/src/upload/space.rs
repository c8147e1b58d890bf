//! Limits the total size of the temporary files on a node.

use std::{io, sync::Arc};

use parking_lot::Mutex;

/// The bytes that no file has reserved. Clones share them.
#[derive(Clone, Debug)]
pub(crate) struct UploadSpace(Arc<Mutex<u64>>);

/// Gives its bytes back when it is dropped.
#[derive(Debug)]
pub(crate) struct Reservation {
    space: UploadSpace,
    bytes: u64,
}

impl UploadSpace {
    pub(crate) fn new(bytes: u64) -> UploadSpace {
        UploadSpace(Arc::new(Mutex::new(bytes)))
    }

    pub(super) fn reserve(&self, bytes: u64) -> io::Result<Reservation> {
        let mut free = self.0.lock();
        if bytes > *free {
            let cause = "it does not fit into `LiveOptions::upload_bytes_max`: raise that, or use a writer";
            return Err(io::Error::other(cause));
        }
        *free -= bytes;
        Ok(Reservation { space: self.clone(), bytes })
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        *self.space.0.lock() += self.bytes;
    }
}
