//! Tickets with comments, and their mirror.

use std::{
    fmt::Display,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst},
    },
    time::Duration,
};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use throng::{
    Defaults,
    durable::{Backend, MemoryBackend, Space, Store, StoreError, Transaction},
    mirror::{Mirror, MirrorBuilder},
    prelude::*,
    queries::{AnyCollection, Collection},
};
use throng_test_support::{
    HANG,
    backend::{AnswerFuture, Hooks, Request, TestBackend},
};

pub(super) const SCHEMA: &str = "
    CREATE TABLE tickets (id INTEGER, org TEXT, title TEXT CHECK (title <> 'refused'));
    CREATE INDEX tickets_org ON tickets (org);
    CREATE INDEX tickets_title ON tickets (title);
    CREATE VIRTUAL TABLE words USING fts5 (ticket UNINDEXED, number UNINDEXED, scope, body);";
pub(super) const COMMENTS: Collection<Ticket, u32, (String, String)> = Collection::new("comments");

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Ticket {
    pub(super) org: String,
    pub(super) title: String,
}

impl GenServer for Ticket {
    type Args = u32;

    async fn init(_: u32, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(ctx.load().await?)
    }
}

impl Persist for Ticket {
    type State = Ticket;
    const COLLECTIONS: &[&dyn AnyCollection<Self>] = &[&COMMENTS];

    fn state(&self) -> &Ticket {
        self
    }
}

#[server(durable = "desk.ticket")]
impl Ticket {
    #[call]
    pub(super) fn edit(&mut self, org: String, title: String) {
        *self = Ticket { org, title };
    }

    #[call]
    pub(super) fn comment(&mut self, comments: Vec<(u32, Option<String>)>, ctx: &mut Ctx<Self>) {
        for (number, body) in comments {
            match body {
                Some(body) => ctx.collection(&COMMENTS).insert(number, (self.org.clone(), body)),
                None => ctx.collection(&COMMENTS).remove(&number),
            }
        }
    }

    /// Adds a letter to the title, and a comment.
    #[call]
    pub(super) fn book(&mut self, ctx: &mut Ctx<Self>) {
        self.title.push('x');
        ctx.collection(&COMMENTS).insert(self.title.len() as u32, Default::default());
    }

    #[call]
    pub(super) fn discard(&mut self, ctx: &mut Ctx<Self>) {
        ctx.delete();
    }
}

/// The tickets and the mirror of one node.
pub(super) struct Desk {
    pub(super) store: Store,
    pub(super) tickets: Durable<Ticket>,
    pub(super) mirror: Mirror,
    pub(super) server: ProcessId,
    folder: PathBuf,
}

/// A back end in memory whose journal can fail, and which counts the scans of items.
#[derive(Clone, Debug, Default)]
pub(super) struct Observed {
    backend: MemoryBackend,
    pub(super) is_down: Arc<AtomicBool>,
    pub(super) item_scans: Arc<AtomicUsize>,
    /// Each scan of items takes 4 s.
    pub(super) is_slow: Arc<AtomicBool>,
}

pub(super) fn definition(schema: &str, tickets: &Durable<Ticket>) -> MirrorBuilder {
    named_definition("desk", schema, tickets)
}

/// The status tables belong to the whole program, so a test that reads them needs a name of its own.
pub(super) fn named_definition(name: &str, schema: &str, tickets: &Durable<Ticket>) -> MirrorBuilder {
    Mirror::builder(name, schema)
        .states(tickets, |id, ticket, rows| {
            assert!(ticket.title != "panics", "a bad title");
            rows.insert("tickets", (id, &ticket.org, &ticket.title));
        })
        .items(tickets, &COMMENTS, |id, number, (org, body), rows| {
            rows.insert("words", (id, number, org, body))
        })
}

impl Desk {
    pub(super) async fn in_memory() -> Desk {
        Desk::start(&Store::in_memory(&Node::new("desk")), Path::new("unused")).await
    }

    pub(super) async fn with_new_defaults() -> Desk {
        let node = Node::new("desk").with_defaults(Defaults::V0_1_5);
        Desk::start(&Store::in_memory(&node), Path::new("unused")).await
    }

    pub(super) async fn start(store: &Store, folder: &Path) -> Desk {
        let mut desk = Desk::without_processes(store, folder).await;
        if store.sharding().is_ok() {
            desk.tickets = desk.tickets.sharded();
        }
        store.node().start(&desk.tickets).await.unwrap();
        desk
    }

    pub(super) async fn without_processes(store: &Store, folder: &Path) -> Desk {
        let tickets = Durable::new("tickets", store);
        let mirror = definition(SCHEMA, &tickets).build(folder).unwrap();
        let server = store.node().start(&mirror).await.unwrap().id();
        Desk { store: store.clone(), tickets, mirror, server, folder: folder.to_owned() }
    }

    pub(super) async fn stop_mirror(&self) {
        self.store.node().exit(self.server, Exit::Kill);
        self.store.node().wait(self.server).await;
    }

    pub(super) async fn replace_mirror(&mut self, builder: MirrorBuilder) {
        self.stop_mirror().await;
        self.mirror = builder.build(&self.folder).unwrap();
        self.server = self.store.node().start(&self.mirror).await.unwrap().id();
    }

    pub(super) async fn restart_mirror(&mut self) {
        self.replace_mirror(definition(SCHEMA, &self.tickets)).await;
    }

    pub(super) async fn edit(&self, id: u32, org: &str, title: &str) {
        self.tickets.via(id).edit(org.into(), title.into()).timeout(HANG).await.unwrap();
    }

    pub(super) async fn comment(&self, id: u32, numbers: impl IntoIterator<Item = u32>, body: &str) {
        let comments = numbers.into_iter().map(|number| (number, Some(body.to_owned()))).collect();
        self.tickets.via(id).comment(comments).timeout(HANG).await.unwrap();
    }

    /// Each commit has 2 MB of keys that no mirror follows.
    pub(super) async fn flood_journal(&self, commits: usize) {
        let flood =
            (0..1_000).fold(Transaction::new(), |all, _| all.remove(&Space::new("throng.items"), [1; 2_000]));
        for _ in 0..commits {
            self.store.commit(flood.clone()).await.unwrap();
        }
    }

    pub(super) async fn select<T: DeserializeOwned>(
        &self,
        sql: &'static str,
        parameters: impl Serialize,
    ) -> Vec<T> {
        self.mirror.query(sql, parameters).timeout(HANG).all().await.unwrap().rows
    }

    pub(super) async fn titles(&self) -> Vec<String> {
        self.select("SELECT title FROM tickets ORDER BY id", ()).await
    }

    pub(super) async fn search(&self, text: &str) -> Vec<u32> {
        self.select("SELECT ticket FROM words(search_words(?)) ORDER BY 1", text).await
    }
}

impl Observed {
    pub(super) fn open(&self, node: &Node) -> Store {
        Store::new(node, TestBackend::new(self.clone()))
    }
}

impl Hooks for Observed {
    fn inner(&self) -> &dyn Backend {
        &self.backend
    }

    /// The mirror of a store in `memory` would have no file.
    fn location(&self) -> String {
        "observed".to_owned()
    }

    fn around<'a>(&'a self, request: Request<'a>, answer: AnswerFuture<'a>) -> AnswerFuture<'a> {
        match request {
            Request::ReadFeeds if self.is_down.load(SeqCst) => {
                Box::pin(async { Err(StoreError::unavailable("its cable is cut")) })
            }
            Request::Scan(space) if space.name() == "throng.items" => {
                self.item_scans.fetch_add(1, SeqCst);
                Box::pin(async {
                    if self.is_slow.load(SeqCst) {
                        tokio::time::sleep(Duration::from_secs(4)).await;
                    }
                    answer.await
                })
            }
            _ => answer,
        }
    }
}

#[track_caller]
pub(super) fn assert_fails<T: std::fmt::Debug>(result: Result<T, impl Display>, cause: &str) {
    let error = result.expect_err(cause).to_string();
    assert!(error.contains(cause), "{error}");
}
