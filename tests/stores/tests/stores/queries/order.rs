//! A server with indexes and collections, which performs the steps that a test sends.

use std::{
    collections::HashSet,
    ops::Bound,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::SeqCst},
    },
    time::Duration,
};

use serde::{Deserialize, Serialize};
use throng::{
    durable::{MigrateError, Stored},
    prelude::*,
    queries::{AnyCollection, AnyIndex, Collection, Cursor, Index, QueryError},
};

// The fixture `version-1.backup` has these indexes and collections.
pub(crate) const BOARD: Index<Order, (Stage, i64), String> =
    Index::new("board", |saved: &Saved| vec![((saved.stage, saved.since), saved.note.clone())]);
pub(crate) const EMAIL: Index<Order, String> = {
    let index =
        Index::new("email", |saved: &Saved| saved.email.iter().map(|email| (email.clone(), ())).collect());
    if super::IS_EMAIL_UNIQUE { index.unique() } else { index }
};
pub(crate) const TAGS: Index<Order, String> = Index::new("tags", |saved: &Saved| {
    assert!(!saved.tags.iter().any(|tag| tag == "panic"), "planted");
    saved.tags.iter().map(|tag| (tag.clone(), ())).collect()
});
const WEIGHT: Index<Order, f64> =
    Index::new("weight", |saved: &Saved| saved.weight.iter().map(|weight| (*weight, ())).collect());
const COURIERS: Index<Order, bool, HashSet<u32>> = Index::new("couriers", |saved: &Saved| {
    saved.couriers.iter().map(|couriers| (true, couriers.clone())).collect()
});

const LINES: Collection<Order, i64, String> = Collection::new("lines");
const LABELS: Collection<Order, String, bool> = Collection::new("labels");
const UNDECLARED: Collection<Order, i64, String> = Collection::new("undeclared");

pub(crate) struct Order {
    saved: Saved,
    counters: Arc<Counters>,
}

#[derive(Default)]
pub(crate) struct Counters {
    pub(crate) starts: AtomicUsize,
    /// The writing handlers that have performed their steps.
    pub(crate) handled: AtomicUsize,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Saved {
    pub(crate) stage: Stage,
    pub(crate) since: i64,
    pub(crate) note: String,
    pub(crate) email: Option<String>,
    pub(crate) tags: Vec<String>,
    pub(crate) weight: Option<f64>,
    pub(crate) couriers: Option<HashSet<u32>>,
    /// No index has it.
    pub(crate) visits: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Stage {
    #[default]
    New,
    Offered,
    Delivered,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Step {
    Set(Saved),
    SetEmail(String),
    Visit,
    Insert(i64, String),
    Remove(i64),
    Get(i64),
    Page(ItemQuery),
    Label(String),
    InsertUndeclared,
    GetUndeclared,
    Schedule(Duration, Vec<Step>),
    Delete,
    Panic,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ItemQuery {
    pub(crate) range: (Bound<i64>, Bound<i64>),
    pub(crate) is_reversed: bool,
    pub(crate) limit: usize,
    pub(crate) after: Option<Cursor>,
}

/// What a step has read.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Found {
    pub(crate) items: Vec<(i64, String)>,
    pub(crate) next: Option<Cursor>,
    pub(crate) unreadable: Vec<String>,
}

impl GenServer for Order {
    type Args = Arc<Counters>;

    async fn init(counters: Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        counters.starts.fetch_add(1, SeqCst);
        Ok(Order { saved: ctx.load().await?, counters })
    }
}

impl Persist for Order {
    type State = Saved;
    const VERSION: u32 = 2;
    const INDEXES: &[&dyn AnyIndex<Self>] = &[&BOARD, &EMAIL, &TAGS, &WEIGHT, &COURIERS];
    const COLLECTIONS: &[&dyn AnyCollection<Self>] = &[&LINES, &LABELS];

    fn state(&self) -> &Saved {
        &self.saved
    }

    fn migrate(_: u32, stored: Stored<'_>) -> Result<Saved, MigrateError> {
        stored.decode().map(Saved::offered)
    }
}

#[server(durable = "test.order")]
impl Order {
    /// Returns the result of each step that reads.
    #[call]
    pub(crate) async fn run(&mut self, steps: Vec<Step>, ctx: &mut Ctx<Self>) -> Vec<Result<Found, String>> {
        self.take_steps(steps, ctx).await
    }

    #[cast]
    pub(crate) async fn perform(&mut self, steps: Vec<Step>, ctx: &mut Ctx<Self>) {
        self.take_steps(steps, ctx).await;
    }

    #[call]
    pub(crate) fn current(&self) -> Saved {
        self.saved.clone()
    }

    #[call]
    pub(crate) fn is_saved(&self, ctx: &mut Ctx<Self>) -> bool {
        ctx.has_saved_state()
    }
}

impl Order {
    async fn take_steps(&mut self, steps: Vec<Step>, ctx: &mut Ctx<Self>) -> Vec<Result<Found, String>> {
        let mut reads = Vec::new();
        for step in steps {
            match step {
                Step::Set(saved) => self.saved = saved,
                Step::SetEmail(email) => self.saved.email = Some(email),
                Step::Visit => self.saved.visits += 1,
                Step::Insert(number, line) => ctx.collection(&LINES).insert(number, line),
                Step::Remove(number) => ctx.collection(&LINES).remove(&number),
                Step::Get(number) => reads.push(read_item(&LINES, number, ctx).await),
                Step::Page(query) => reads.push(read_page(query, ctx).await),
                Step::Label(label) => ctx.collection(&LABELS).insert(label, true),
                Step::InsertUndeclared => ctx.collection(&UNDECLARED).insert(0, String::new()),
                Step::GetUndeclared => reads.push(read_item(&UNDECLARED, 0, ctx).await),
                Step::Schedule(after, steps) => ctx.schedule("later", after, Perform { steps }),
                Step::Delete => ctx.delete(),
                Step::Panic => panic!("planted"),
            }
        }
        self.counters.handled.fetch_add(1, SeqCst);
        reads.into_iter().map(|read| read.map_err(|error| error.to_string())).collect()
    }
}

impl Saved {
    pub(crate) fn offered(since: i64) -> Saved {
        Saved { stage: Stage::Offered, since, ..Saved::default() }
    }

    pub(crate) fn with_email(email: &str) -> Saved {
        Saved { email: Some(email.to_owned()), ..Saved::default() }
    }

    pub(crate) fn with_tags(tags: impl IntoIterator<Item: ToString>) -> Saved {
        Saved { tags: tags.into_iter().map(|tag| tag.to_string()).collect(), ..Saved::default() }
    }
}

impl ItemQuery {
    pub(crate) fn all() -> ItemQuery {
        ItemQuery {
            range: (Bound::Unbounded, Bound::Unbounded),
            is_reversed: false,
            limit: 1_000,
            after: None,
        }
    }
}

impl Found {
    pub(crate) fn numbers(&self) -> Vec<i64> {
        self.items.iter().map(|(number, _)| *number).collect()
    }
}

async fn read_item(
    collection: &Collection<Order, i64, String>,
    number: i64,
    ctx: &mut Ctx<Order>,
) -> Result<Found, QueryError> {
    let line = ctx.collection(collection).get(&number).await?;
    Ok(Found { items: Vec::from_iter(line.map(|line| (number, line))), ..Found::default() })
}

async fn read_page(query: ItemQuery, ctx: &mut Ctx<Order>) -> Result<Found, QueryError> {
    let range = ctx.collection(&LINES).range(query.range).limit(query.limit).after(query.after);
    let range = if query.is_reversed { range.rev() } else { range };
    let page = range.page().await?;
    let unreadable = page.unreadable.into_iter().map(|row| row.key).collect();
    Ok(Found { items: page.rows, next: page.next, unreadable })
}
