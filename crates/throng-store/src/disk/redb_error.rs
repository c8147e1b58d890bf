//! Decides what an error of redb means for a file. Only damage comes with the advice to remove it (Q12).

use std::{
    io::{self, ErrorKind},
    path::PathBuf,
};

use crate::error::OpenError;

pub(crate) fn open_error(path: PathBuf, error: redb::Error) -> OpenError {
    use redb::Error::{
        Backend, Corrupted, DatabaseAlreadyOpen, Io, LockProtocolMismatch, PreviousIo, Unsupported,
    };

    if let Corrupted(text) = &error
        && let Some(version) = later_version(text)
    {
        return OpenError::NewerFormat { path, version };
    }
    match error {
        DatabaseAlreadyOpen | LockProtocolMismatch => OpenError::Locked { path },
        Io(error) if !matches!(error.kind(), ErrorKind::InvalidData | ErrorKind::UnexpectedEof) => {
            OpenError::Io { path, error }
        }
        Backend(_) | PreviousIo | Unsupported => {
            OpenError::Io { path, error: io::Error::other(error.to_string()) }
        }
        // It may quote the name of a type from the file.
        error => OpenError::Damaged { path, detail: error.to_string().replace(char::is_control, "\u{fffd}") },
    }
}

/// redb reports a later format as corruption, and only its text tells them apart.
fn later_version(text: &str) -> Option<u32> {
    let (known, found) = text.strip_prefix("Expected file format version <= ")?.split_once(", found ")?;
    let known = known.parse::<u32>().ok()?;
    let found = found.parse().ok()?;
    (found > known).then_some(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn q12_only_damage_is_called_damage() {
        let corrupted = |text: &str| redb::Error::Corrupted(text.to_owned());
        for (error, expected) in [
            (redb::Error::LockProtocolMismatch, "is locked by another program"),
            (redb::Error::PreviousIo, "cannot open"),
            (redb::Error::Unsupported, "cannot open"),
            (corrupted("Expected file format version <= 3, found 4"), "upgrade Throng"),
            (corrupted("Expected file format version <= 3, found 0"), "is corrupt"),
            (corrupted("Invalid magic number"), "is corrupt"),
        ] {
            let text = open_error("carts.redb".into(), error).to_string();
            assert!(text.contains(expected), "{text}");
        }
    }
}
