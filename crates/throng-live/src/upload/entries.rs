//! The entries of one upload: decides which of the chosen files are accepted.

use std::any::Any;

use serde::Deserialize;
use serde_json::Value;

use super::{UploadEntry, UploadError, UploadOptions, UploadedFile, file::TemporaryFile, options::FILES_MAX};

/// How many entries an upload lists beyond `files_max`, to show their errors.
const EXTRA_ENTRIES_MAX: usize = 10;
const CLIENT_REF_BYTES_MAX: usize = 20;
const CLAIM_BYTES_MAX: usize = 255;

#[derive(Debug, Default)]
pub(crate) struct Entries {
    listed: Vec<Entry>,
    /// The client's numbers of the files that were taken last.
    taken_refs: Vec<String>,
    /// The same for cancelled files.
    cancelled_refs: Vec<String>,
}

#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) public: UploadEntry,
    pub(crate) stage: Stage,
    pub(crate) file: Option<TemporaryFile>,
    /// The number that the client has given the file.
    client_ref: String,
}

#[derive(Debug)]
pub(crate) enum Stage {
    Chosen,
    Allowed,
    Receiving { _writer: Box<dyn Any + Send> },
    Complete,
    Failed,
}

/// What the client claims about a file.
#[derive(Debug, Deserialize)]
pub(crate) struct Claim {
    #[serde(rename = "ref")]
    pub(super) client_ref: String,
    name: String,
    #[serde(rename = "type", default)]
    media_type: String,
    size: u64,
    /// The boot script sets `interrupted` for the files of a view that has crashed, and `repeated` for
    /// those of [`Entries::wanted_refs`].
    #[serde(default)]
    meta: Value,
}

impl Entries {
    /// Adds the new files of a choice. The client repeats the files that are still in transfer.
    pub(super) fn choose(&mut self, mut claims: Vec<Claim>, options: &UploadOptions) {
        claims.retain(|claim| claim.is_valid() && !self.knows(&claim.client_ref));
        if claims.is_empty() {
            return;
        }
        if options.files_max == 1 {
            self.clear();
        }
        let is_repeat = claims.iter().all(|claim| claim.meta["repeated"] == true);
        self.listed
            .retain(|entry| if is_repeat { !entry.is_surplus() } else { entry.public.error.is_none() });
        claims.truncate(options.files_max + EXTRA_ENTRIES_MAX - self.listed.len());
        for claim in claims {
            let is_interrupted = claim.meta["interrupted"] == true;
            let mut entry = Entry::new(claim);
            if let Err(error) = self.admit(&entry.public, options) {
                entry.fail(error);
            } else if is_interrupted {
                entry.fail(UploadError::Interrupted);
            }
            self.listed.push(entry);
        }
    }

    pub(super) fn by_client_ref(&mut self, client_ref: &str) -> Option<&mut Entry> {
        self.listed.iter_mut().find(|entry| entry.client_ref == client_ref)
    }

    pub(crate) fn unfinished(&mut self, id: &str) -> Option<&mut Entry> {
        self.listed.iter_mut().find(|entry| entry.public.id == id && !entry.is_finished())
    }

    pub(super) fn remove(&mut self, id: &str) {
        for entry in self.listed.extract_if(.., |entry| entry.public.id == id) {
            self.cancelled_refs.insert(0, entry.client_ref);
        }
        self.cancelled_refs.truncate(FILES_MAX);
    }

    pub(super) fn clear(&mut self) {
        self.listed.clear();
    }

    pub(super) fn take_complete(&mut self) -> Vec<UploadedFile> {
        let mut files = Vec::new();
        for entry in self.listed.extract_if(.., |entry| matches!(entry.stage, Stage::Complete)) {
            self.taken_refs.insert(0, entry.client_ref);
            files.push(UploadedFile::new(entry.public, entry.file));
        }
        self.taken_refs.truncate(FILES_MAX);
        files
    }

    pub(super) fn list(&self) -> Vec<UploadEntry> {
        self.listed.iter().map(|entry| entry.public.clone()).collect()
    }

    /// The client's numbers of the files in some stages, separated by commas.
    ///
    /// Taken files count as complete until all transfers have ended. Otherwise the client counts them twice,
    /// as cancelled and as complete, and never submits a form that waits for the other files.
    pub(super) fn client_refs(&self, is_wanted: fn(&Stage) -> bool) -> String {
        let wanted = self.listed.iter().filter(|entry| is_wanted(&entry.stage));
        let mut refs: Vec<_> = wanted.map(|entry| entry.client_ref.as_str()).collect();
        if is_wanted(&Stage::Complete) && !self.listed.iter().all(Entry::is_finished) {
            refs.extend(self.taken_refs.iter().map(String::as_str));
        }
        refs.join(",")
    }

    /// The files that the boot script gives to the page's next view: neither taken nor cancelled.
    pub(super) fn listed_refs(&self) -> String {
        let refs: Vec<_> = self.listed.iter().map(|entry| entry.client_ref.as_str()).collect();
        refs.join(",")
    }

    /// The files that were too many, once there is room. The boot script chooses them again.
    pub(super) fn wanted_refs(&self, options: &UploadOptions) -> Option<String> {
        let surplus = self.listed.iter().filter(|entry| entry.is_surplus());
        let refs: Vec<_> = surplus.map(|entry| entry.client_ref.as_str()).collect();
        (!refs.is_empty() && self.has_room(options)).then(|| refs.join(","))
    }

    fn has_room(&self, options: &UploadOptions) -> bool {
        self.listed.iter().filter(|entry| entry.public.error.is_none()).count() < options.files_max
    }

    /// The client repeats a file until it learns of its removal, but would never send it again.
    fn knows(&self, client_ref: &str) -> bool {
        let listed = self.listed.iter().map(|entry| &entry.client_ref);
        listed.chain(&self.taken_refs).chain(&self.cancelled_refs).any(|known| known == client_ref)
    }

    fn admit(&self, entry: &UploadEntry, options: &UploadOptions) -> Result<(), UploadError> {
        if !options.accepts(entry) {
            Err(UploadError::NotAccepted)
        } else if entry.size > options.file_bytes_max {
            Err(UploadError::TooLarge { bytes_max: options.file_bytes_max })
        } else if entry.size == 0 {
            Err(UploadError::Empty)
        } else if !self.has_room(options) {
            Err(UploadError::TooMany { files_max: options.files_max })
        } else {
            Ok(())
        }
    }
}

impl Entry {
    fn new(claim: Claim) -> Entry {
        let mut random = [0; 16];
        getrandom::fill(&mut random).expect("the system provides random bytes");
        let public = UploadEntry {
            id: format!("{:032x}", u128::from_be_bytes(random)),
            client_name: plain_name(&claim.name),
            client_type: plain_type(&claim.media_type),
            size: claim.size,
            progress: 0,
            error: None,
        };
        Entry { public, stage: Stage::Chosen, file: None, client_ref: claim.client_ref }
    }

    /// Records the total of written bytes, which is at most the announced size.
    pub(crate) fn advance(&mut self, written: u64) {
        self.public.progress = (u128::from(written) * 100 / u128::from(self.public.size)) as u8;
        if written == self.public.size {
            self.stage = Stage::Complete;
        }
    }

    pub(crate) fn fail(&mut self, error: UploadError) {
        self.public.error = Some(error);
        self.stage = Stage::Failed;
        self.file = None;
    }

    fn is_surplus(&self) -> bool {
        matches!(self.public.error, Some(UploadError::TooMany { .. }))
    }

    pub(super) fn is_finished(&self) -> bool {
        matches!(self.stage, Stage::Complete | Stage::Failed)
    }
}

impl Claim {
    /// The client numbers its files.
    fn is_valid(&self) -> bool {
        let is_number = self.client_ref.bytes().all(|byte| byte.is_ascii_digit());
        is_number && (1..=CLIENT_REF_BYTES_MAX).contains(&self.client_ref.len())
    }
}

/// The last component of a name. A long name keeps its end, which has the extension.
fn plain_name(name: &str) -> String {
    // A change of the text's direction can disguise the extension.
    let is_control =
        |c: char| c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let name = name.rsplit(['/', '\\']).next().unwrap_or_default().replace(is_control, "");
    let start = name.ceil_char_boundary(name.len().saturating_sub(CLAIM_BYTES_MAX));
    match &name[start..] {
        "" | "." | ".." => "file".to_owned(),
        name => name.to_owned(),
    }
}

fn plain_type(media_type: &str) -> String {
    let essence = media_type.split(';').next().unwrap_or_default();
    let is_plain = essence.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/.+-_".contains(&byte));
    if is_plain && essence.contains('/') && essence.len() <= CLAIM_BYTES_MAX {
        essence.to_ascii_lowercase()
    } else {
        "application/octet-stream".to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claim(number: usize, name: &str, media_type: &str) -> Claim {
        Claim {
            client_ref: number.to_string(),
            name: name.into(),
            media_type: media_type.into(),
            size: 1,
            meta: Value::Null,
        }
    }

    #[test]
    fn lv15_a_name_is_never_a_path() {
        let cases = [
            ("../../a.txt", "a.txt"),
            (r"C:\files\a.txt", "a.txt"),
            ("a/..", "file"),
            (".\0.", "file"),
            ("/", "file"),
            ("a\r\n\u{202e}.txt", "a.txt"),
            ("Grüße <1>.txt", "Grüße <1>.txt"),
        ];
        for (claimed, plain) in cases {
            assert_eq!(plain_name(claimed), plain);
        }
        assert_eq!(plain_name(&("é".repeat(999) + ".txt")), "é".repeat(125) + ".txt");
    }

    #[test]
    fn lv15_a_file_is_accepted_by_its_extension_or_its_type() {
        let options = UploadOptions::new().accept([".PDF", "image/*", "text/csv"]);
        let cases = [
            ("a.Pdf", "", true),
            ("a", "Image/PNG", true),
            ("a", "text/csv;charset=utf-8", true),
            ("a.pdf.exe", "text/csvx", false),
            ("a", "image/png\r\nx: y", false),
        ];
        for (name, media_type, is_accepted) in cases {
            let entry = Entry::new(claim(0, name, media_type));
            assert_eq!(options.accepts(&entry.public), is_accepted, "{name} {media_type}");
        }
    }

    #[test]
    fn lv15_entries_are_bounded_however_many_files_are_chosen() {
        let options = UploadOptions::new().files_max(2);
        let mut entries = Entries::default();
        for start in [0, 500, 5_000] {
            entries.choose((start..start + 1_000).map(|number| claim(number, "a", "")).collect(), &options);
            assert_eq!(entries.list().len(), 2 + EXTRA_ENTRIES_MAX);
            assert_eq!(entries.client_refs(|stage| matches!(stage, Stage::Chosen)), "0,1");
        }
    }

    #[test]
    fn lv15_a_new_choice_replaces_a_single_file_and_a_repeated_choice_does_not() {
        let options = UploadOptions::new();
        let mut entries = Entries::default();
        entries.choose(vec![claim(0, "a", "")], &options);
        let first = entries.list();
        entries.choose(vec![claim(0, "b", "")], &options);
        assert_eq!(entries.list(), first);
        entries.choose(vec![claim(1, "c", "")], &options);
        assert_eq!(entries.client_refs(|_| true), "1");
    }

    #[test]
    fn lv15_a_taken_file_stays_known_to_the_client_until_the_other_transfers_end() {
        let mut entries = Entries::default();
        entries.choose(vec![claim(0, "a", ""), claim(1, "b", "")], &UploadOptions::new().files_max(2));
        for (complete, known) in [("0", "1,0"), ("1", "")] {
            entries.by_client_ref(complete).unwrap().advance(1);
            assert_eq!(entries.take_complete().len(), 1);
            assert_eq!(entries.client_refs(|_| true), known);
        }
    }
}
