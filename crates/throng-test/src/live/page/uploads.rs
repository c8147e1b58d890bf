//! Choosing files, and transferring them in chunks.

use std::panic::Location;

use serde_json::{Value, json};

use super::{Element, TestPage};
use crate::{channels::connection::ServerMessage, live::rendered::text};

const UPLOAD_REF: &str = "data-phx-upload-ref";

/// The server has refused a file, and the view shows why.
struct FileRefused;

impl TestPage {
    /// Chooses a file in the input of an upload, and transfers it unless the server refuses it.
    ///
    /// Its media type follows from the extension of its name.
    ///
    /// # Cancel safety
    ///
    /// As [`click`](TestPage::click).
    #[track_caller]
    pub fn upload(
        &mut self,
        selector: &str,
        file_name: &str,
        bytes: impl Into<Vec<u8>>,
    ) -> impl Future<Output = ()> {
        self.caller = Location::caller();
        let bytes = bytes.into();
        async move {
            let input = self.find(selector);
            let is_bound = self.document.ancestry(selector).iter().any(|element| element.has("phx-change"));
            if !input.has(UPLOAD_REF) || !is_bound {
                self.fail(&format!("`{selector}` is not the input of an upload in a form with `on:change`"));
            }
            self.choose(&input, vec![(file_name.to_owned(), bytes)], false).await;
        }
    }

    /// Chooses the files again that were too many, if there is room now.
    pub(super) async fn repeat_wanted_files(&mut self) {
        for input in self.document.select("[data-wanted-refs]") {
            let numbers = input.attributes["data-wanted-refs"].split(',').flat_map(str::parse::<usize>);
            let files = numbers.filter_map(|number| self.chosen_files.get(number).cloned()).collect();
            self.choose(&input, files, true).await;
        }
    }

    async fn choose(&mut self, input: &Element, files: Vec<(String, Vec<u8>)>, is_repeat: bool) {
        let mut claims = Vec::new();
        for (name, bytes) in &files {
            claims.push(json!({
                "ref": self.chosen_files.len().to_string(),
                "name": name,
                "type": media_type(name),
                "size": bytes.len(),
                "meta": { "repeated": is_repeat },
            }));
            self.chosen_files.push((name.clone(), bytes.clone()));
        }
        let upload = &input.attributes[UPLOAD_REF];
        self.change(input, json!({ upload: claims })).await;
        for (claim, (_, bytes)) in claims.iter().zip(&files) {
            self.transfer(upload, claim, bytes).await;
        }
    }

    pub(super) fn has_refused_file(&self, form: &Element) -> bool {
        let inputs = self.document.select("[data-phx-error-refs]:not([data-phx-error-refs=''])");
        inputs.iter().any(|input| input.form == form.form)
    }

    async fn transfer(&mut self, upload: &str, file: &Value, bytes: &[u8]) {
        let entry = text(&file["ref"]);
        let permission = self.call("allow_upload", json!({ "ref": upload, "entries": [file] })).await;
        let progress = match self.send_chunks(&entry, &permission, bytes).await {
            Ok(()) => json!(100),
            Err(FileRefused) => json!({ "error": "failed" }),
        };
        if permission["entries"].get(&entry).is_some() {
            self.call("progress", json!({ "ref": upload, "entry_ref": entry, "progress": progress })).await;
        }
    }

    async fn send_chunks(&self, entry: &str, permission: &Value, bytes: &[u8]) -> Result<(), FileRefused> {
        let token = permission["entries"].get(entry).ok_or(FileRefused)?;
        let chunk_bytes = permission["config"]["chunk_size"].as_u64().ok_or(FileRefused)?;
        let topic = format!("lvu:{entry}");
        let join_ref = self.connection().send(None, &topic, "phx_join", &json!({ "token": token })).await;
        self.acceptance(&join_ref).await?;
        for chunk in bytes.chunks(chunk_bytes as usize) {
            let reference = self.connection().send_binary(&join_ref, &topic, "chunk", chunk).await;
            self.acceptance(&reference).await?;
        }
        Ok(())
    }

    async fn acceptance(&self, reference: &str) -> Result<(), FileRefused> {
        let is_reply = |message: &ServerMessage| message.reference == reference;
        match self.connection().receive(is_reply, self.browser.deadline).await {
            Ok(reply) if reply.payload["status"] == "ok" => Ok(()),
            Ok(_) => Err(FileRefused),
            Err(error) => self.fail(&format!("the upload got no reply: {error}")),
        }
    }
}

fn media_type(file_name: &str) -> &'static str {
    match file_name.to_lowercase().rsplit('.').next().unwrap_or_default() {
        "csv" => "text/csv",
        "gif" => "image/gif",
        "jpeg" | "jpg" => "image/jpeg",
        "json" => "application/json",
        "pdf" => "application/pdf",
        "png" => "image/png",
        "txt" => "text/plain",
        "webp" => "image/webp",
        _ => "",
    }
}
