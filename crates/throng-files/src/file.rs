//! The value that stands for a file.

use serde::{Deserialize, Serialize};
use throng_durable::__private::FileKey;

const NAME_LETTERS_MAX: usize = 200;

/// A complete file. **Keep this value in a state or an item: that attaches the file**, in the handler's
/// commit.
///
/// The file lives as long as any stored value has it, also a job, an event or a shared table. It never
/// changes. Whoever has the value can read the file, so give clients only its [`id`](Self::id).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StoredFile {
    pub(crate) key: FileKey,
    name: String,
    media_type: String,
    pub(crate) size: u64,
    pub(crate) sha256: String,
}

impl StoredFile {
    pub(crate) fn empty(key: FileKey, name: &str) -> StoredFile {
        let name = clean(name);
        let media_type = mime_guess::from_path(&name).first_or_octet_stream().to_string();
        StoredFile { key, name, media_type, size: 0, sha256: String::new() }
    }

    /// 16 random hexadecimal digits, by which a URL can name one of an owner's files.
    pub fn id(&self) -> String {
        self.key.to_string()
    }

    /// The name, without slashes and control characters, and with at most 200 letters.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The type that the name's extension stands for, such as `image/png`.
    pub fn media_type(&self) -> &str {
        &self.media_type
    }

    /// The number of bytes.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// The SHA-256 of the bytes, in hexadecimal.
    pub fn sha256(&self) -> &str {
        &self.sha256
    }
}

/// A long name loses its middle, and keeps its extension. Characters that reverse text could disguise that.
fn clean(name: &str) -> String {
    let is_hidden = |letter: &char| {
        letter.is_control() || matches!(letter, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    let name = name.replace(['/', '\\'], "-");
    let mut letters = Vec::from_iter(name.trim().chars().filter(|letter| !is_hidden(letter)));
    if letters.len() > NAME_LETTERS_MAX {
        letters.drain(NAME_LETTERS_MAX / 2..letters.len() - NAME_LETTERS_MAX / 2);
    }
    if letters.iter().all(|letter| *letter == '.') { "file".to_owned() } else { String::from_iter(letters) }
}
