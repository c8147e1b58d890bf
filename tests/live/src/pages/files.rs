//! An upload of text files, and a list of its temporary files.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use throng::{
    live::{Html, LiveView, MountError, Upload, UploadOptions, View, html},
    prelude::*,
    web::axum::{
        Json, Router,
        extract::{RawQuery, State},
        routing::get,
    },
};

pub(super) fn routes(folder: &Path) -> Router {
    Router::new()
        .route("/files", Files::route())
        .route("/temporary-files", get(list))
        .with_state(folder.to_owned())
}

async fn list(State(folder): State<PathBuf>) -> Json<Vec<PathBuf>> {
    let entries = fs::read_dir(folder).expect("the folder exists while the program runs");
    Json(entries.flatten().map(|entry| entry.file_name().into()).collect())
}

struct Files {
    upload: Upload,
    saved: Vec<String>,
}

#[derive(Serialize, Deserialize)]
enum Event {
    Change,
    Cancel { entry: String },
    Save,
}

impl LiveView for Files {
    type Event = Event;
    type Args = (State<PathBuf>, RawQuery);

    async fn mount((State(folder), query): Self::Args, view: &mut View<Self>) -> Result<Self, MountError> {
        let mut options = UploadOptions::new().accept([".txt"]).files_max(2).file_bytes_max(1_000_000);
        if query.0.as_deref() == Some("impatient") {
            options = options.chunk_timeout(Duration::from_secs(2));
        }
        Ok(Files { upload: view.allow_upload("texts", options.directory(folder)), saved: Vec::new() })
    }

    async fn handle_event(&mut self, event: Event, _: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Change => {}
            Event::Cancel { entry } => self.upload.cancel(&entry),
            Event::Save => {
                for file in self.upload.take() {
                    let text = String::from_utf8(file.read().await?)?;
                    self.saved.push(format!("{}: {text}", file.client_name));
                }
            }
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        html! {
            <form id="files" on:change={Event::Change} on:submit={Event::Save}>
                {self.upload.input()}
                <button>"Save"</button>
            </form>
            <button on:click={Event::Save}>"Take"</button>
            <ul>
                <li for={entry in self.upload.entries()} key={entry.id}>
                    <span class="name">{entry.client_name}</span>
                    <span class="progress">{entry.progress}</span>
                    <span class="error" if={let Some(error) = entry.error}>{error}</span>
                    <button on:click={Event::Cancel { entry: entry.id.clone() }}>"Cancel"</button>
                </li>
            </ul>
            <p class="saved" for={file in &self.saved}>{file}</p>
        }
    }
}
