//! A library outside of Throng joins the commits of handlers, through the public API alone (U62).

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering::SeqCst},
};

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use throng::{
    durable::CommitPart,
    events::Projector,
    prelude::*,
    store::{
        Store,
        backend::{KeyRange, Space},
    },
    tables::SharedTable,
};
use throng_test_support::{HANG, backend::Link, eventually};

use self::Action::*;
use crate::{
    account::{Account, deposit, start},
    site::{Kind, Site, table},
};

on_each_back_end!(
    u62_a_part_is_committed_once_with_the_state_and_the_tables,
    u62_the_last_write_of_a_key_counts_also_if_the_store_has_the_key,
    u62_a_failed_handler_or_an_invalid_part_changes_nothing_and_fails_no_other_handler,
    u62_an_event_handler_commits_parts_with_its_position,
);

/// The participant: a set of labels in a space of its own.
#[derive(Clone)]
struct Labels {
    store: Store,
    space: Space,
    saved: Arc<AtomicUsize>,
}

impl Labels {
    fn new(store: &Store, space: Space) -> Labels {
        Labels { store: store.clone(), space, saved: Arc::default() }
    }

    fn add(&self, label: &str, bytes: usize) -> CommitPart {
        let saved = self.saved.clone();
        CommitPart::new(&self.store).put(&self.space, label, vec![0; bytes]).after_commit(move || {
            saved.fetch_add(1, SeqCst);
        })
    }

    fn remove(&self, label: &str) -> CommitPart {
        CommitPart::new(&self.store).remove(&self.space, label)
    }

    async fn list(&self) -> Vec<String> {
        let entries = self.store.scan(&self.space, KeyRange::prefix(""), 100).await.unwrap();
        entries.into_iter().map(|entry| String::from_utf8(entry.key).unwrap()).collect()
    }
}

#[derive(Serialize, Deserialize)]
enum Action {
    Add(String, usize),
    Remove(String),
    AddToOtherStore,
    RemoveFromFeed,
    WriteTable,
    Panic,
}

struct Document {
    edits: u32,
    labels: Labels,
    counts: SharedTable<u32, u32>,
}

impl GenServer for Document {
    type Args = (Labels, SharedTable<u32, u32>);

    async fn init((labels, counts): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Document { edits: ctx.load().await?, labels, counts })
    }
}

impl Persist for Document {
    type State = u32;

    fn state(&self) -> &u32 {
        &self.edits
    }
}

#[server(durable = "test.document")]
impl Document {
    #[call]
    fn edit(&mut self, actions: Vec<Action>, ctx: &mut Ctx<Self>) -> u32 {
        self.edits += 1;
        for action in actions {
            match action {
                Add(label, bytes) => ctx.join_commit(self.labels.add(&label, bytes)),
                Remove(label) => ctx.join_commit(self.labels.remove(&label)),
                AddToOtherStore => ctx.join_commit(CommitPart::new(&Store::in_memory(ctx.node()))),
                RemoveFromFeed => {
                    ctx.join_commit(Labels::new(&self.labels.store, Space::with_feed("counts")).remove("red"))
                }
                WriteTable => ctx.put(&self.counts, 0, self.edits),
                Panic => panic!("planted"),
            }
        }
        self.edits
    }
}

async fn open(node: &Node, labels: &Labels) -> (Durable<Document, u32>, SharedTable<u32, u32>) {
    let counts = table(&labels.store, "counts").await;
    let args = (labels.clone(), counts.clone());
    let documents = Durable::with_args("documents", &labels.store, move |_| args.clone());
    node.start(&documents).await.unwrap();
    (documents, counts)
}

fn add(label: &str) -> Action {
    Add(label.to_owned(), 0)
}

async fn u62_a_part_is_committed_once_with_the_state_and_the_tables(kind: Kind) {
    let site = Site::new(kind).await;
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    let labels = Labels::new(&store, Space::new("labels"));
    let (documents, counts) = open(&site.nodes[0], &labels).await;
    assert_eq!(documents.via(1).edit(vec![add("red"), WriteTable]).timeout(HANG).await.unwrap(), 1);
    assert_eq!((labels.saved.load(SeqCst), counts.get(&0)), (1, Some(1)));

    link.set(|faults| faults.loses_answer_in = Some("labels"));
    assert_eq!(documents.via(1).edit(vec![add("blue")]).timeout(HANG).await.unwrap(), 2);
    assert_eq!(labels.list().await, ["blue", "red"]);
    assert_eq!(labels.saved.load(SeqCst), 1, "a function runs only after a confirmed commit");
}

async fn u62_the_last_write_of_a_key_counts_also_if_the_store_has_the_key(kind: Kind) {
    let site = Site::new(kind).await;
    let labels = Labels::new(&site.stores[0], Space::new("labels"));
    let document = open(&site.nodes[0], &labels).await.0.via(1);
    document.edit(vec![add("red"), add("blue")]).timeout(HANG).await.unwrap();
    let actions = vec![add("red"), Remove("red".into()), Remove("blue".into()), add("blue"), WriteTable];
    document.edit(actions).timeout(HANG).await.unwrap();
    assert_eq!(labels.list().await, ["blue"]);
}

async fn u62_a_failed_handler_or_an_invalid_part_changes_nothing_and_fails_no_other_handler(kind: Kind) {
    let site = Site::new(kind).await;
    let labels = Labels::new(&site.stores[0], Space::new("labels"));
    let documents = open(&site.nodes[0], &labels).await.0;
    let failures = [
        (Panic, "planted"),
        (add(&"x".repeat(3_000)), "the key has 3000 bytes"),
        (Add("large".into(), 1 << 20), "exceeds the limit of 1048576"),
        (AddToOtherStore, "a different store"),
        (RemoveFromFeed, "has a feed"),
    ];
    for (key, (action, cause)) in (0..).zip(failures) {
        let edits = [vec![add("before")], vec![add("dropped"), action], vec![add("after")]];
        let replies = join_all(edits.map(|edit| documents.via(key).edit(edit).timeout(HANG).send())).await;
        let [Ok(1), Err(error), Ok(2)] = &replies[..] else { panic!("{cause}: {replies:?}") };
        assert!(error.to_string().contains(cause), "{error}");
    }
    assert_eq!(labels.list().await, ["after", "before"]);
    assert_eq!(labels.saved.load(SeqCst), 10);
}

async fn u62_an_event_handler_commits_parts_with_its_position(kind: Kind) {
    let site = Site::new(kind).await;
    let (accounts, _) = start::<Account>(&site.nodes[0], &site.stores[0]).await;
    let labels = Labels::new(&site.stores[0], Space::new("labels"));
    let own = labels.clone();
    let handler = Projector::handler("labeller", &accounts, move |recorded, outbox| {
        outbox.join_commit(own.remove(&(recorded.version - 1).to_string()));
        outbox.join_commit(own.add(&recorded.version.to_string(), 0));
        Ok(())
    });
    site.nodes[0].start(&handler).await.unwrap();
    deposit(&accounts, "alice", [5, 6, 7]).await;
    handler.catch_up(HANG).await.unwrap();
    assert_eq!(labels.list().await, ["3"]);
    eventually("each function has run", || labels.saved.load(SeqCst) == 3).await;
}
