//! Uploads, frame by frame: wrong sizes, stalls, failing disks, and the removal of files (LV15).

use std::{fs, io, time::Duration};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tempfile::TempDir;
use throng::{
    live::{Html, LiveOptions, LiveView, MountError, Upload, UploadOptions, View, html},
    prelude::Exit,
    web::axum::{Extension, Router},
};
use tokio::{
    io::{AsyncReadExt, DuplexStream, duplex},
    sync::mpsc::{UnboundedReceiver, unbounded_channel},
    time::sleep,
};

use crate::support::{App, Raw};

const NODE_BYTES_MAX: u64 = 1 << 20;

struct Files(Upload);

#[derive(Serialize, Deserialize)]
enum Event {
    List,
    Cancel,
    Save { path: String },
    Panic,
}

impl LiveView for Files {
    type Event = Event;
    type Args = Extension<UploadOptions>;

    async fn mount(Extension(options): Self::Args, view: &mut View<Self>) -> Result<Self, MountError> {
        Ok(Files(view.allow_upload("files", options)))
    }

    async fn handle_event(&mut self, event: Event, view: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::List => view.reply(json!({ "entries": self.summary() }))?,
            Event::Cancel => self.0.cancel(&self.0.entries()[0].id),
            Event::Save { path } => {
                for file in self.0.take() {
                    file.copy_to(&path).await?;
                }
            }
            Event::Panic => panic!("on purpose"),
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        html! { <form on:change={Event::List}>{self.0.input()} {self.summary()}</form> }
    }
}

impl Files {
    /// The error or the progress of each entry.
    fn summary(&self) -> String {
        let states = self.0.entries().into_iter().map(|entry| match entry.error {
            Some(error) => format!("{error:?}"),
            None => entry.progress.to_string(),
        });
        states.collect::<Vec<_>>().join(" ")
    }
}

struct Uploader {
    app: App,
    raw: Raw,
    folder: TempDir,
}

impl Uploader {
    async fn new(options: UploadOptions) -> Uploader {
        let folder = TempDir::new().unwrap();
        let options = options.directory(folder.path());
        let routes = Router::new().route("/", Files::route()).layer(Extension(options));
        let limits = LiveOptions::default().with(|limits| limits.upload_bytes_max = NODE_BYTES_MAX);
        let app = App::with(routes, |live| live.options(limits));
        Uploader { raw: app.raw("/").await, app, folder }
    }

    async fn event(&mut self, name: &str, value: Value) -> Value {
        self.raw.push("event", json!({ "type": "hook", "event": name, "value": value })).await
    }

    async fn entries(&mut self) -> Value {
        self.event("List", json!({})).await["response"]["diff"]["r"]["entries"].take()
    }

    /// Chooses a file, and returns the payload of its join. The second push claims another size.
    async fn choose(&mut self, file: u8, size: u64) -> Value {
        let claim = |size| json!([{ "ref": file.to_string(), "name": "a.txt", "type": "", "size": size }]);
        let uploads = json!({ "files": claim(size) });
        self.raw
            .push("event", json!({ "type": "form", "event": "List", "value": "", "uploads": uploads }))
            .await;
        let reply = self.raw.push("allow_upload", json!({ "ref": "files", "entries": claim(7) })).await;
        json!({ "token": reply["response"]["entries"][file.to_string()] })
    }

    async fn start(&mut self, file: u8, size: u64) {
        let token = self.choose(file, size).await;
        assert_eq!(self.raw.call(&format!("lvu:{file}"), "phx_join", token).await["status"], "ok");
    }

    /// Sends a chunk, and returns the status of its reply, or `phx_error`.
    async fn chunk(&mut self, file: u8, text: &str) -> Value {
        self.raw.socket.send_binary(format!("\0\x01\x01\x05\x051clvu:{file}chunk{text}")).await.unwrap();
        loop {
            let mut frame = self.raw.next().await.unwrap();
            if frame[1] == "c" {
                return frame[4]["status"].take();
            } else if frame[3] == "phx_error" {
                return frame[3].take();
            }
        }
    }

    async fn wait_for_frame_with(&mut self, text: &str) {
        while !self.raw.next().await.unwrap().to_string().contains(text) {}
    }

    fn files(&self) -> usize {
        fs::read_dir(&self.folder).unwrap().count()
    }
}

/// Options whose writers are pipes of four bytes, and the other ends of these pipes.
fn pipes() -> (UploadOptions, UnboundedReceiver<DuplexStream>) {
    let (sender, readers) = unbounded_channel();
    let options = UploadOptions::new().chunk_timeout(Duration::from_secs(2)).writer(move |_| {
        let (writer, reader) = duplex(4);
        sender.send(reader).unwrap();
        async { Ok(writer) }
    });
    (options, readers)
}

#[tokio::test(start_paused = true)]
async fn lv15_a_file_is_complete_by_the_servers_count_and_not_by_the_clients_progress() {
    let mut page = Uploader::new(UploadOptions::new()).await;
    let target = page.folder.path().join("new/folder/copy");
    page.start(0, 4).await;
    assert_eq!(page.chunk(0, "a").await, "ok");
    page.raw.push("progress", json!({ "ref": "files", "entry_ref": "0", "progress": 100 })).await;
    page.event("Save", json!({ "path": target })).await;
    assert_eq!(page.entries().await, "25");
    assert!(!target.exists());

    assert_eq!(page.chunk(0, "bcd").await, "ok");
    assert_eq!(page.entries().await, "100");
    page.event("Save", json!({ "path": target })).await;
    assert_eq!(fs::read(target).unwrap(), b"abcd");
    assert_eq!(page.files(), 1, "only the copy is left");
}

#[tokio::test(start_paused = true)]
async fn lv15_wrong_sizes_fail_their_own_file_only() {
    let mut page = Uploader::new(UploadOptions::new().files_max(4).file_bytes_max(10)).await;
    for file in 0..3 {
        page.start(file, 2).await;
        assert_eq!(page.chunk(file, "a").await, "ok");
    }
    assert_eq!(page.choose(3, 11).await["token"], Value::Null);
    assert_eq!(page.chunk(0, "bc").await, "error");
    assert_eq!(page.chunk(1, "").await, "error");
    assert_eq!(page.chunk(2, "b").await, "ok");
    assert_eq!(page.entries().await, "WrongSize WrongSize 100 TooLarge { bytes_max: 10 }");
    assert_eq!(page.files(), 1);
}

#[tokio::test(start_paused = true)]
async fn lv15_a_slow_transfer_continues_and_a_stalled_transfer_is_shown_as_interrupted() {
    let mut page = Uploader::new(UploadOptions::new().chunk_timeout(Duration::from_secs(2))).await;
    page.start(0, NODE_BYTES_MAX).await;
    for _ in 0..5 {
        sleep(Duration::from_secs(1)).await;
        assert_eq!(page.chunk(0, &"a".repeat(64 << 10)).await, "ok");
    }
    page.wait_for_frame_with("Interrupted").await;
    assert_eq!(page.files(), 0);
    assert_eq!(page.chunk(0, "a").await, "error");
}

#[tokio::test(start_paused = true)]
async fn lv15_a_token_works_once_and_only_on_its_connection() {
    let mut page = Uploader::new(UploadOptions::new()).await;
    let token = page.choose(0, 1).await;
    assert_eq!(page.app.raw("/").await.call("lvu:0", "phx_join", token.clone()).await["status"], "error");
    assert_eq!(page.raw.call("lvu:0", "phx_join", token.clone()).await["status"], "ok");
    assert_eq!(page.raw.call("lvu:1", "phx_join", token).await["status"], "error");
    assert_eq!(page.chunk(0, "a").await, "ok");
}

#[tokio::test(start_paused = true)]
async fn lv15_malformed_pushes_are_answered_and_change_nothing() {
    let mut page = Uploader::new(UploadOptions::new()).await;
    page.start(0, 1).await;
    let files = |number, size| json!({ "files": [{ "ref": number, "name": "", "size": size }] });
    for malformed in [json!({}), json!({ "ref": 7 }), files("1", -1), files("1,0", 1)] {
        let change = json!({ "type": "form", "event": "List", "value": "", "uploads": malformed });
        for (event, payload) in [("event", &change), ("allow_upload", &malformed), ("progress", &malformed)] {
            assert_eq!(page.raw.push(event, payload.clone()).await["status"], "ok");
        }
        assert_eq!(page.raw.call("lvu:0", "chunk", malformed).await["status"], "error");
    }
    assert_eq!(page.chunk(0, "a").await, "ok");
    assert_eq!(page.entries().await, "100");
}

#[tokio::test(start_paused = true)]
async fn lv15_files_are_removed_by_a_cancel_a_clients_error_a_leave_and_a_panic() {
    let mut page = Uploader::new(UploadOptions::new().files_max(5)).await;
    for (file, text) in (0..).zip(["a", "a", "a", "a", "ab"]) {
        page.start(file, 2).await;
        assert_eq!(page.chunk(file, text).await, "ok");
    }
    page.event("Cancel", json!({})).await;
    assert_eq!(page.files(), 4);
    assert_eq!(page.chunk(0, "b").await, "error");

    page.raw.push("progress", json!({ "ref": "files", "entry_ref": "1", "progress": { "error": {} } })).await;
    assert_eq!(page.files(), 3);
    page.raw.call("lvu:2", "phx_leave", json!({})).await;
    page.wait_for_frame_with("Interrupted Interrupted 50 100").await;
    assert_eq!(page.files(), 2);

    let panic =
        json!(["1", "p", page.raw.topic, "event", { "type": "click", "event": "Panic", "value": {} }]);
    page.raw.socket.send(panic.to_string()).await.unwrap();
    page.wait_for_frame_with("phx_error").await;
    assert_eq!(page.files(), 0);
}

#[tokio::test(start_paused = true)]
async fn lv15_a_writer_gets_the_bytes_and_is_dropped_after_the_end_or_a_cancel() {
    let (options, mut readers) = pipes();
    let mut page = Uploader::new(options).await;
    for (file, size, progress) in [(0, 2, "100"), (1, 4, "50")] {
        page.start(file, size).await;
        assert_eq!(page.chunk(file, "ab").await, "ok");
        assert_eq!(page.entries().await, progress);
        assert_eq!(page.files(), 0);
        page.event("Cancel", json!({})).await;
        let mut text = String::new();
        readers.recv().await.unwrap().read_to_string(&mut text).await.unwrap();
        assert_eq!(text, "ab");
        assert_eq!(page.entries().await, "", "the view still answers");
    }
}

#[tokio::test(start_paused = true)]
async fn lv15_a_missing_folder_a_full_disk_or_a_blocked_writer_fails_only_the_file() {
    let (blocked, _readers) = pipes();
    let mut cases = vec![UploadOptions::new(), blocked];
    if cfg!(target_os = "linux") {
        let full = |_| async { tokio::fs::File::options().write(true).open("/dev/full").await };
        cases.push(UploadOptions::new().writer(full));
    }
    for options in cases {
        let mut page = Uploader::new(options).await;
        fs::remove_dir(&page.folder).unwrap();
        page.start(0, 5).await;
        assert_eq!(page.chunk(0, "abcde").await, "error");
        assert_eq!(page.entries().await, "NotStored");
    }
}

#[tokio::test(start_paused = true)]
async fn lv15_a_writer_that_panics_does_not_end_the_view() {
    async fn open() -> io::Result<Vec<u8>> {
        panic!("on purpose")
    }
    let mut page = Uploader::new(UploadOptions::new().writer(|_| open())).await;
    page.start(0, 1).await;
    assert_eq!(page.chunk(0, "a").await, "phx_error");
    assert_eq!(page.entries().await, "Interrupted");
}

#[tokio::test(start_paused = true)]
async fn lv15_a_trickle_of_bytes_counts_as_a_stall() {
    let mut page = Uploader::new(UploadOptions::new().chunk_timeout(Duration::from_secs(3))).await;
    page.start(0, 10).await;
    for status in ["ok", "phx_error"] {
        sleep(Duration::from_secs(2)).await;
        assert_eq!(page.chunk(0, "a").await, status);
    }
    assert_eq!(page.files(), 0);
}

#[tokio::test(start_paused = true)]
async fn lv15_the_views_of_a_node_share_its_space_for_files() {
    let mut page = Uploader::new(UploadOptions::new()).await;
    page.start(0, NODE_BYTES_MAX).await;
    assert_eq!(page.chunk(0, "a").await, "ok");
    let mut first = std::mem::replace(&mut page.raw, page.app.raw("/").await);
    page.start(2, 1).await;
    assert_eq!(page.chunk(2, "a").await, "ok", "an announced size takes no space");
    page.start(0, NODE_BYTES_MAX).await;
    assert_eq!(page.chunk(0, "a").await, "error");
    assert_eq!(page.entries().await, "NotStored");

    first.push("event", json!({ "event": "Cancel", "value": {} })).await;
    page.start(1, NODE_BYTES_MAX).await;
    assert_eq!(page.chunk(1, "a").await, "ok");
}

#[tokio::test(start_paused = true)]
async fn lv15_a_taken_or_cancelled_file_does_not_return_with_a_late_change_event() {
    let mut page = Uploader::new(UploadOptions::new()).await;
    let save = json!({ "path": page.folder.path().join("copy") });
    for (file, event, value) in [(0, "Save", save), (1, "Cancel", json!({}))] {
        page.start(file, 1).await;
        assert_eq!(page.chunk(file, "a").await, "ok");
        page.event(event, value).await;
        page.choose(file, 1).await;
        assert_eq!(page.entries().await, "");
    }
}
