//! A chosen file as the view sees it, and its errors.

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
    #[error("too many files; the limit is {files_max}")]
    TooMany {
        /// The limit.
        files_max: usize,
    },
    /// The announced size exceeds [`file_bytes_max`](crate::UploadOptions::file_bytes_max).
    #[error("the file is too large; the limit is {}", size_text(*.bytes_max))]
    TooLarge {
        /// The limit.
        bytes_max: u64,
    },
    /// Neither the name nor the type is [accepted](crate::UploadOptions::accept).
    #[error("this type of file is not accepted")]
    NotAccepted,
    /// The client has sent more bytes than it announced, or an empty chunk.
    #[error("the file does not have its announced size; choose it again")]
    WrongSize,
    /// The client has left the transfer, reported an error, or exceeded the
    /// [`chunk_timeout`](crate::UploadOptions::chunk_timeout).
    #[error("the upload was interrupted; choose the file again")]
    Interrupted,
    /// Writing has failed or timed out, or the node has no room for uploads. The log has the cause.
    #[error("the server could not store the file; try again later")]
    NotStored,
}

fn size_text(bytes: u64) -> String {
    match bytes {
        0..1_000 => format!("{bytes} bytes"),
        1_000..1_000_000 => format!("{} kB", bytes / 1_000),
        _ => format!("{} MB", (bytes / 100_000) as f64 / 10.0),
    }
}
