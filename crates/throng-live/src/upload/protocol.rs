//! Handles the pushes about uploads that a client sends to its view. Malformed pushes change nothing.

use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};

use parking_lot::Mutex;
use serde::{Deserialize, de::IgnoredAny};
use serde_json::{Map, Value, json, value::RawValue};
use throng_web::Payload;
use tokio::sync::watch;

use super::{
    Shared, Upload, UploadError, UploadOptions,
    entries::{Claim, Stage},
};

pub(crate) const CHUNK_BYTES: u64 = 64 << 10;
/// The client ignores a reply after its timeout, and then waits for ever. So only the server times out.
const CLIENT_TIMEOUT_MS: i32 = i32::MAX;

/// The uploads of one view. Dropping it removes their files.
#[derive(Debug, Default)]
pub(crate) struct Uploads(Vec<Arc<Shared>>);

/// The uploads to which one connection may send files. A token is useless on any other connection.
#[derive(Debug, Default)]
pub(crate) struct Transfers(Mutex<Vec<Weak<Shared>>>);

#[derive(Default, Deserialize)]
struct Preflight {
    #[serde(rename = "ref")]
    upload: String,
    entries: Vec<Claim>,
}

/// A `progress` push that has `{"error": reason}` in place of a percentage.
#[derive(Deserialize)]
struct ClientFailure {
    #[serde(rename = "ref")]
    upload: String,
    entry_ref: String,
    progress: HashMap<String, IgnoredAny>,
}

impl Uploads {
    /// Adds an upload. It replaces an earlier upload of this name, whose files are removed.
    pub(crate) fn allow(&mut self, name: &str, options: UploadOptions) -> Upload {
        for earlier in self.0.extract_if(.., |upload| upload.name == name) {
            earlier.entries.lock().clear();
        }
        let name = name.to_owned();
        let transfer_ended = watch::Sender::new(());
        let upload = Arc::new(Shared { name, options, entries: Mutex::default(), transfer_ended });
        self.0.push(upload.clone());
        Upload(upload)
    }

    /// Handles the field `uploads` of a change event.
    pub(crate) fn selected(&mut self, uploads: &RawValue) {
        let choices: HashMap<String, Vec<Claim>> = serde_json::from_str(uploads.get()).unwrap_or_default();
        for (name, claims) in choices {
            if let Some(upload) = self.named(&name) {
                upload.entries.lock().choose(claims, &upload.options);
            }
        }
    }

    /// Answers `allow_upload` with a token for each accepted file. The sizes of the choice stay in force.
    pub(crate) fn preflight(&mut self, payload: &Payload, transfers: &Transfers) -> Map<String, Value> {
        let request: Preflight = payload.parse().unwrap_or_default();
        let mut tokens = Map::new();
        if let Some(upload) = self.named(&request.upload) {
            transfers.add(upload);
            let mut entries = upload.entries.lock();
            for Claim { client_ref, .. } in request.entries {
                if let Some(entry) = entries.by_client_ref(&client_ref)
                    && matches!(entry.stage, Stage::Chosen)
                {
                    entry.stage = Stage::Allowed;
                    tokens.insert(client_ref, entry.public.id.clone().into());
                }
            }
        }
        let config = json!({ "chunk_size": CHUNK_BYTES, "chunk_timeout": CLIENT_TIMEOUT_MS });
        Map::from_iter([("config".to_owned(), config), ("entries".to_owned(), tokens.into())])
    }

    /// Handles `progress`. The client's percentage is ignored, because the server counts the bytes.
    pub(crate) fn progress(&mut self, payload: &Payload) {
        if let Ok(failure) = payload.parse::<ClientFailure>()
            && failure.progress.contains_key("error")
            && let Some(upload) = self.named(&failure.upload)
            && let Some(entry) = upload.entries.lock().by_client_ref(&failure.entry_ref)
            && !entry.is_finished()
        {
            entry.fail(UploadError::Interrupted);
        }
    }

    fn named(&self, name: &str) -> Option<&Arc<Shared>> {
        self.0.iter().find(|upload| upload.name == name)
    }
}

impl Drop for Uploads {
    fn drop(&mut self) {
        for upload in &self.0 {
            upload.entries.lock().clear();
        }
    }
}

impl Transfers {
    fn add(&self, upload: &Arc<Shared>) {
        let upload = Arc::downgrade(upload);
        let mut uploads = self.0.lock();
        uploads.retain(|other| other.strong_count() > 0 && !other.ptr_eq(&upload));
        uploads.push(upload);
    }

    pub(crate) fn uploads(&self) -> Vec<Arc<Shared>> {
        self.0.lock().iter().filter_map(Weak::upgrade).collect()
    }
}
