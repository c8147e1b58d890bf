//! The erasure of a durable process (U45).

use std::{cell::Cell, collections::BTreeSet, time::Duration};

use futures_util::future::join_all;
use throng::{
    durable::{DurableOptions, EraseError, KeyRange, Space, Transaction},
    prelude::*,
    queries::{AnyCollection, AnyIndex, Collection, Index},
    store::{Store, StoreError, inspect},
};
use throng_test::seed_state;
use throng_test_support::{HANG, backend::Link, until};

use crate::site::{Kind, Site};

on_each_back_end!(
    u45_an_erasure_removes_all_of_its_key_and_nothing_of_other_keys,
    u45_an_unreadable_state_or_record_is_erased,
    u45_an_erasure_keeps_its_place_among_the_casts_and_calls_of_a_hot_key,
    u45_an_erasure_continues_after_a_crash_at_each_commit,
    u45_an_open_call_with_an_idempotency_key_does_not_run_again_after_an_erasure,
    u45_an_erasure_waits_for_a_slow_handler,
);

pub(crate) const ALICE: &str = "\"alice\"";
pub(crate) const NOWHERE: [&str; 0] = [];
const EVERYWHERE: [&str; 8] =
    ["entries", "expiry", "failing", "items", "lists", "messages", "processes", "replies"];
const DAY: Duration = Duration::from_secs(86_400);

struct User(Vec<String>, Vec<ReplyTo<()>>);

const BY_FIRST: Index<User, String> =
    Index::new("first", |notes: &Vec<String>| Vec::from_iter(notes.first().map(|note| (note.clone(), ()))))
        .unique();
const COPIES: Collection<User, u64, String> = Collection::new("copies");

impl GenServer for User {
    type Args = String;

    async fn init(_: String, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(User(ctx.load().await?, Vec::new()))
    }
}

impl Persist for User {
    type State = Vec<String>;
    const INDEXES: &[&dyn AnyIndex<Self>] = &[&BY_FIRST];
    const COLLECTIONS: &[&dyn AnyCollection<Self>] = &[&COPIES];

    fn state(&self) -> &Vec<String> {
        &self.0
    }
}

#[server(durable = "user")]
impl User {
    /// Leaves a text in the state, an entry, items, a timer and a failing message.
    #[call]
    fn fill(&mut self, text: String, items: u64, ctx: &mut Ctx<Self>) {
        for number in 0..items {
            ctx.collection(&COPIES).insert(number, text.clone());
        }
        ctx.schedule("later", DAY, Note { text: text.clone() });
        ctx.schedule("failing", Duration::ZERO, Refuse { text: text.clone() });
        self.0.push(text);
    }

    #[call]
    fn append(&mut self, text: String) -> usize {
        self.0.push(text);
        self.0.len()
    }

    #[call]
    fn tell(&mut self, user: String, text: String, ctx: &mut Ctx<Self>) {
        let user = ctx.via_named::<User>("users", user);
        ctx.post(&user, Note { text });
    }

    #[call]
    fn append_and_wait(&mut self, text: String, ctx: &mut Ctx<Self>) -> Result<(), Halt> {
        self.0.push(text);
        ctx.reply_later(|reply| self.1.push(reply))
    }

    #[call]
    async fn rest(&mut self, time: Duration) {
        tokio::time::sleep(time).await;
    }

    #[call]
    fn notes(&self) -> Vec<String> {
        self.0.clone()
    }

    #[cast]
    fn note(&mut self, text: String) {
        self.0.push(text);
    }

    #[cast]
    fn refuse(&mut self, text: String) {
        assert!(text.is_empty(), "on purpose");
    }
}

/// The spaces with a text in a key or a value, without `throng.`.
pub(crate) async fn spaces_with(store: &Store, text: &str) -> Vec<String> {
    let mut snapshot = store.export().await.unwrap();
    let mut spaces = BTreeSet::new();
    while let Some(page) = snapshot.next_page().await.unwrap() {
        let mut parts = page.changes.iter().flat_map(|change| change.value.iter().chain([&change.key]));
        if parts.any(|bytes| String::from_utf8_lossy(bytes).contains(text)) {
            spaces.insert(page.space.name().trim_start_matches("throng.").to_owned());
        }
    }
    spaces.into_iter().collect()
}

pub(crate) async fn count(store: &Store, space: &'static str) -> usize {
    store.count(&Space::new(space), KeyRange::prefix([]), 100_000).await.unwrap()
}

async fn start(node: &Node, store: &Store) -> (Durable<User>, ProcessId) {
    let users = Durable::new("users", store);
    let host = node.start(&users).await.unwrap().id();
    (users, host)
}

async fn fill(store: &Store, user: &DurableVia<User>, text: &str, items: u64) {
    let failing = count(store, "throng.failing").await;
    user.fill(text.into(), items).idempotency_key(text).timeout(HANG).await.unwrap();
    until("the message fails", async || count(store, "throng.failing").await > failing).await;
    assert_eq!(spaces_with(store, text).await, EVERYWHERE);
}

async fn u45_an_erasure_removes_all_of_its_key_and_nothing_of_other_keys(kind: Kind) {
    let site = Site::new(kind).await;
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    let (users, _) = start(&site.nodes[0], &store).await;
    let alice = users.via("alice".into());
    fill(&store, &users.via("alice2".into()), "public", 1).await;
    fill(&store, &alice, "secret", 1_100).await;

    link.set(|faults| faults.loses_answer_in = Some("throng.cleanup"));
    users.erase(&"alice".into()).await.unwrap();
    assert_eq!(spaces_with(&store, "secret").await, NOWHERE);
    assert_eq!(spaces_with(&store, "public").await, EVERYWHERE);
    assert_eq!(count(&store, "throng.cleanup").await, 0);

    // The unique value and the idempotency key are free again.
    users.via("bob".into()).append("secret".into()).timeout(HANG).await.unwrap();
    assert_eq!(alice.append("new".into()).idempotency_key("secret").timeout(HANG).await.unwrap(), 1);

    users.erase(&"nobody".into()).await.unwrap();
    assert_eq!(spaces_with(&store, "nobody").await, NOWHERE);
    let unquoted = inspect::erase(&store, "users", "alice", false).await;
    assert!(matches!(unquoted, Err(EraseError::Store(StoreError::Invalid(_)))), "{unquoted:?}");
}

async fn u45_an_unreadable_state_or_record_is_erased(kind: Kind) {
    let site = Site::new(kind).await;
    let store = &site.stores[0];
    let (users, _) = start(&site.nodes[0], store).await;
    until("the index is ready", async || users.query(&BY_FIRST).count(0).await.is_ok()).await;
    for (key, version) in [("wrong type", 1), ("too new", 9)] {
        let user = users.via(key.into());
        seed_state(&user, version, &"secret".to_owned()).await;
        inspect::reindex(store, "users").await.unwrap();
        let skipped = async || inspect::indexes(store, "users").await.unwrap()[0].skipped;
        until("a repair skips the key", async || skipped().await == 1).await;
        let earlier = user.notes().timeout(HANG).send();
        users.erase(&key.into()).await.unwrap();
        earlier.await.unwrap_err();
        assert_eq!(skipped().await, 0);
        assert!(user.notes().timeout(HANG).await.unwrap().is_empty());
    }
    fill(store, &users.via("alice".into()), "secret", 1).await;
    let damage = Transaction::new()
        .put(&Space::new("throng.processes"), format!("users\0{ALICE}"), "\0secret")
        // Like a reply of release 0.1.2, it does not name its expiry.
        .put(&Space::new("throng.replies"), format!("users\0{ALICE}\0secret"), "\0");
    store.commit(damage).await.unwrap();
    inspect::erase(store, "users", ALICE, false).await.unwrap();
    assert_eq!(spaces_with(store, "secret").await, NOWHERE);
}

async fn u45_an_erasure_keeps_its_place_among_the_casts_and_calls_of_a_hot_key(kind: Kind) {
    let site = Site::new(kind).await;
    let (users, _) = start(&site.nodes[0], &site.stores[0]).await;
    let alice = users.via("alice".into());
    let cast = async |text: &str| {
        for _ in 0..100 {
            alice.cast(Note { text: text.into() }).unwrap();
        }
    };
    let is_over = Cell::new(false);
    let callers = join_all((0..8).map(async |_| {
        while !is_over.get() {
            alice.append("call".into()).timeout(HANG).await.unwrap();
        }
    }));
    let erasures = async {
        for _ in 0..5 {
            cast("earlier").await;
            let (erased, ()) = tokio::join!(users.erase(&"alice".into()), cast("later"));
            erased.unwrap();
            let mut notes = alice.notes().timeout(HANG).await.unwrap();
            notes.retain(|note| note != "call");
            assert_eq!(notes, ["later"; 100]);
        }
        is_over.set(true);
    };
    tokio::join!(callers, erasures);
}

async fn u45_an_erasure_continues_after_a_crash_at_each_commit(kind: Kind) {
    let site = Site::new(kind).await;
    let (node, store) = (&site.nodes[0], &site.stores[0]);
    let (link, crashing) = Link::to(store, &Node::new("tool"));
    let (users, mut host) = start(node, store).await;
    let senders = Durable::<User>::new("senders", store);
    node.start(&senders).await.unwrap();
    let sender = senders.via("sender".into());
    for commits in 1.. {
        let key = format!("user {commits}");
        let secret = format!("secret {commits}");
        let user = users.via(key.clone());
        fill(store, &user, &secret, 1).await;
        user.append("old".into()).idempotency_key("click").timeout(HANG).await.unwrap();
        node.stop(host, Exit::Shutdown, None).await.unwrap();
        sender.tell(key.clone(), secret.clone()).timeout(HANG).await.unwrap();

        link.set(|faults| faults.commits_left = Some(commits));
        let erased = inspect::erase(&crashing, "users", &format!("{key:?}"), false).await;
        sender.tell(key.clone(), format!("posted to {key}")).timeout(HANG).await.unwrap();
        host = node.start(&users).await.unwrap().id();
        // The old reply would refuse these other arguments.
        user.append(format!("called {key}")).idempotency_key("click").timeout(HANG).await.unwrap();
        until("the cleanup ends", async || count(store, "throng.cleanup").await == 0).await;
        until("the later message arrives", async || count(store, "throng.messages").await == 0).await;
        assert_eq!(user.notes().timeout(HANG).await.unwrap().len(), 2);
        assert_eq!(spaces_with(store, &secret).await, NOWHERE);
        if erased.is_ok() {
            return assert_eq!(commits, 7);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn u45_the_record_goes_when_its_calls_have_expired() {
    let node = Node::new("test");
    let store = Store::in_memory(&node);
    let (users, _) = start(&node, &store).await;
    users.via("alice".into()).append("secret".into()).await.unwrap();
    users.erase(&"alice".into()).await.unwrap();
    assert_eq!(spaces_with(&store, "alice").await, ["expiry", "processes"]);
    tokio::time::sleep(Duration::from_secs(180)).await;
    assert_eq!(spaces_with(&store, "alice").await, NOWHERE);
}

/// Only its idempotency key recorded that the call had run, and the erasure removed that key.
async fn u45_an_open_call_with_an_idempotency_key_does_not_run_again_after_an_erasure(kind: Kind) {
    let site = Site::new(kind).await;
    let (users, _) = start(&site.nodes[0], &site.stores[0]).await;
    let alice = users.via("alice".into());
    let open = alice.append_and_wait("secret".into()).idempotency_key("click").timeout(HANG).send();
    users.erase(&"alice".into()).await.unwrap();
    assert!(alice.notes().timeout(HANG).await.unwrap().is_empty());
    assert!(matches!(open.await, Err(CallError::ReplyDropped { .. })));
}

async fn u45_an_erasure_waits_for_a_slow_handler(kind: Kind) {
    let site = Site::new(kind).await;
    let options =
        DurableOptions::default().with(|options| options.shutdown_timeout = Duration::from_millis(1));
    let users = Durable::<User>::new("users", &site.stores[0]).options(options);
    site.nodes[0].start(&users).await.unwrap();
    let slow = users.via("alice".into()).rest(Duration::from_millis(200)).timeout(HANG).send();
    users.erase(&"alice".into()).await.unwrap();
    slow.await.unwrap();
}
