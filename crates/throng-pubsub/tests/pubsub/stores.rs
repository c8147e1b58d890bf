//! Tests of history stores (§18.6): saving, loading, and the check at the start of the program.

use std::{
    fs,
    path::{Path, PathBuf},
};

use serde_json::json;
use throng_pubsub::{FileStore, History, HistoryOptions, HistoryStore, PubSub, Since, StoreError};
use throng_runtime::{Exit, Node};

/// A temporary folder.
struct Folder(PathBuf);

impl Folder {
    fn new(name: &str) -> Folder {
        let path = std::env::temp_dir().join(format!("throng-stores-{name}-{}", std::process::id()));
        fs::create_dir_all(&path).unwrap();
        Folder(path)
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        drop(fs::remove_dir_all(&self.0));
    }
}

fn history_at(path: impl Into<PathBuf>) -> History {
    History::builder().topics("room:*", HistoryOptions::default()).store(FileStore::new(path)).build()
}

/// Simulates one run of a program that sends a message. Returns the number of stored messages at its end.
async fn run(path: &Path) -> usize {
    let (node, history) = (Node::new("test"), history_at(path));
    let keeper = node.start(&history).await.unwrap();
    PubSub::new().with_history(&history).broadcast("room:1", "said", json!({})).unwrap();
    let known = history.read("room:1", Since::Start).messages.len();
    node.stop(keeper, Exit::Shutdown, None).await.unwrap();
    known
}

#[tokio::test]
async fn c18_6_the_folder_of_the_file_is_created_at_the_start() {
    let folder = Folder::new("made");
    for path in ["history", "a/history", "b/c/d/history.state", "with blank/é"] {
        let path = folder.0.join(path);
        assert_eq!([run(&path).await, run(&path).await], [1, 2], "{}", path.display());
        let names: Vec<_> =
            fs::read_dir(path.parent().unwrap()).unwrap().map(|entry| entry.unwrap().path()).collect();
        assert!(names.contains(&path) && !names.iter().any(|name| name.ends_with(".trial")), "{names:?}");
    }
}

#[tokio::test]
async fn c18_6_an_unusable_path_is_an_error_at_the_start() {
    let folder = Folder::new("refused");
    let (taken, file) = (folder.0.join("taken"), folder.0.join("file"));
    fs::create_dir_all(&taken).unwrap();
    fs::write(&file, "").unwrap();
    let mut paths = vec![
        (taken.clone(), taken),
        (folder.0.join("new/"), folder.0.join("new/")),
        (folder.0.join("new/.."), folder.0.join("new/..")),
        (file.join("history"), file.clone()),
        (file.join("deeper/history"), file),
    ];
    #[cfg(unix)]
    {
        let socket = folder.0.join("socket");
        std::os::unix::net::UnixListener::bind(&socket).unwrap();
        // Not even root may write to the second.
        paths.extend([socket, "/proc/throng/history".into()].map(|path| (path.clone(), path)));
    }
    for (path, named) in paths {
        let named = named.to_str().unwrap().trim_end_matches("/history");
        let refused = Node::new("test").start(&history_at(&path)).await.unwrap_err().to_string();
        assert!(refused.contains(named), "{}: {refused}", path.display());
    }
    let refused = Node::new("test").start(&history_at("")).await.unwrap_err().to_string();
    assert!(refused.contains("the path of the history file is empty"), "{refused}");
}

#[tokio::test]
async fn c18_6_a_file_of_the_first_version_is_loaded_completely() {
    let folder = Folder::new("version-1");
    let path = folder.0.join("history");
    let body = concat!(
        r#"{"topics":[{"topic":"room:1","epoch":"0f3kq9xw2m","offset":7,"records":["#,
        r#"{"event":"said","payload":{"n":6},"at":4102444800000},{"event":"said","payload":{"n":7},"at":4102444800001}]}],"#,
        r#""answers":[{"client":"ada","topic":"room:1","messages":["#,
        r#"{"id":"1","at":4102444800000,"answer":{"status":"ok","response":{"words":"hi"}}},"#,
        r#"{"id":"2","at":4102444800001,"crashed":true}]}]}"#
    );
    fs::write(&path, format!("throng-history 1 368 09f56aa2\n{body}")).unwrap();
    let history = history_at(&path);
    assert_eq!(history.load().unwrap(), 1);
    let kept = history.read("room:1", Since::Start);
    let payloads: Vec<_> = kept.messages.iter().map(|message| message.payload().as_json()).collect();
    assert_eq!(
        (payloads, kept.position.to_string()),
        (vec![r#"{"n":6}"#, r#"{"n":7}"#], "0f3kq9xw2m:7".into())
    );
    assert!(!path.exists(), "it is taken once");
}

#[tokio::test]
async fn c18_6_a_custom_store_can_fail_its_check_at_the_start() {
    struct Full;
    impl HistoryStore for Full {
        fn prepare(&self) -> Result<(), StoreError> {
            Err("the bucket is full".into())
        }

        fn save(&self, _: &[u8]) -> Result<(), StoreError> {
            unreachable!("it did not start")
        }

        fn take(&self) -> Result<Option<Vec<u8>>, StoreError> {
            unreachable!("it did not start")
        }
    }
    let history = History::builder().store(Full).build();
    let refused = Node::new("test").start(&history).await.unwrap_err().to_string();
    assert!(refused.contains("the bucket is full"), "{refused}");
}

#[tokio::test]
async fn c18_6_a_restarted_keeper_repeats_the_check_and_starts_once_the_path_is_usable() {
    let folder = Folder::new("again");
    let taken = folder.0.join("taken");
    fs::write(&taken, "").unwrap();
    let (node, history) = (Node::new("test"), history_at(taken.join("history")));
    for _ in 0..2 {
        node.start(&history).await.unwrap_err();
    }
    fs::remove_file(&taken).unwrap();
    let keeper = node.start(&history).await.unwrap();
    node.stop(keeper, Exit::Shutdown, None).await.unwrap();
    assert!(taken.join("history").exists());
}

#[test]
fn c18_6_programs_that_start_at_the_same_time_do_not_disturb_each_other() {
    let folder = Folder::new("together");
    let path = folder.0.join("history");
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| (0..500).for_each(|_| FileStore::new(&path).prepare().unwrap()));
        }
    });
    assert_eq!(fs::read_dir(&folder.0).unwrap().count(), 0);
}
