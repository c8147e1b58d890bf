//! A chosen file as the view sees it, and its errors.

use std::fmt;

use crate::language::translate;

/// A file that the user has chosen, from [`Upload::entries`](crate::Upload::entries).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct UploadEntry {
    /// 32 random hexadecimal digits that the server has chosen. They are safe as the name of a file.
    pub id: String,
    /// The name that the client claims, without folders and control characters, in at most 255 bytes.
    pub client_name: String,
    /// The media type that the client claims, or `application/octet-stream` if that is missing or malformed.
    pub client_type: String,
    /// The announced size in bytes.
    pub size: u64,
    /// The percentage that the server has received. It is 100 only when the file is complete.
    pub progress: u8,
    /// Why the file was refused, or its transfer has failed.
    pub error: Option<UploadError>,
}

/// Why a file was not received. The messages are written for the user of the page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum UploadError {
    /// The upload already has [`files_max`](crate::UploadOptions::files_max) files.
    TooMany {
        /// The limit.
        files_max: usize,
    },
    /// The announced size exceeds [`file_bytes_max`](crate::UploadOptions::file_bytes_max).
    TooLarge {
        /// The limit.
        bytes_max: u64,
    },
    /// Neither the name nor the type is [accepted](crate::UploadOptions::accept).
    NotAccepted,
    /// The client has sent more bytes than it announced, or an empty chunk.
    WrongSize,
    /// The client has left the transfer, reported an error, or exceeded the
    /// [`chunk_timeout`](crate::UploadOptions::chunk_timeout).
    Interrupted,
    /// Writing has failed or timed out, or the node has no room for uploads. The log has the cause.
    NotStored,
    /// The file has no bytes.
    Empty,
}

impl fmt::Display for UploadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&match self {
            Self::TooMany { files_max } => {
                translate("too many files; the limit is {limit}").replace("{limit}", &files_max.to_string())
            }
            Self::TooLarge { bytes_max } => translate("the file is too large; the limit is {limit}")
                .replace("{limit}", &size_text(*bytes_max)),
            Self::NotAccepted => translate("this type of file is not accepted"),
            Self::WrongSize => translate("the file does not have its announced size; choose it again"),
            Self::Interrupted => translate("the upload was interrupted; choose the file again"),
            Self::NotStored => translate("the server could not store the file; try again later"),
            Self::Empty => translate("the file is empty"),
        })
    }
}

fn size_text(bytes: u64) -> String {
    match bytes {
        0..1_000 => format!("{bytes} {}", translate("bytes")),
        1_000..1_000_000 => format!("{} {}", bytes / 1_000, translate("kB")),
        _ => format!("{} {}", (bytes / 100_000) as f64 / 10.0, translate("MB")),
    }
}
