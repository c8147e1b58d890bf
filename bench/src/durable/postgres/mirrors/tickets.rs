//! Tickets of 1,000 organisations. Each has a comment of 20 words, which follow Zipf's law.

use std::{
    hash::{BuildHasher, BuildHasherDefault, DefaultHasher},
    mem,
    path::Path,
};

use serde::{Deserialize, Serialize};
use throng_durable::{
    AcceptedMessages, Durable, DurableAddress, DurableCtx, DurableMessage, DurableServer, Entry, KeyRange,
    Persist, Space, Store, Transaction,
    queries::{AnyCollection, Collection},
};
use throng_mirror::Mirror;
use throng_runtime::{Ctx, GenServer, Handled, Handler, Init, Message};

use crate::durable::{Failure, callers::Caller};

pub(super) const ORGS: u64 = 1_000;
pub(super) const AGENTS: u64 = 10 * ORGS;
/// All keys have ten digits.
pub(super) const FIRST_KEY: u64 = 7_000_000_000;
pub(super) const TABLES: &str = "CREATE TABLE agents (id BIGINT, name TEXT);
    CREATE TABLE tickets (id BIGINT, org BIGINT, agent BIGINT, status TEXT, priority BIGINT, title TEXT);";
pub(super) const INDEXES: &str =
    "CREATE INDEX agents_id ON agents (id); CREATE INDEX tickets_id ON tickets (id);
    CREATE INDEX tickets_org ON tickets (org); CREATE INDEX tickets_status ON tickets (status);";
const WORDS: &str = "CREATE VIRTUAL TABLE words USING fts5 (ticket UNINDEXED, scope, body);";
const COMMENTS: Collection<Ticket, u64, Fields> = Collection::new("comments");
const WRITES_PER_COMMIT: usize = 2_000;

/// Each field has a fixed width, so that the fill can replace its bytes in a stored value.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Fields {
    /// The organisation, the agent, the status and the priority follow from it.
    seed: String,
    pub(super) text: String,
}

pub(super) struct Ticket(Fields);

#[derive(Serialize, Deserialize)]
pub(super) struct Edit {
    pub(super) state: Fields,
    pub(super) comment: Option<Fields>,
}

/// Edits random tickets.
#[derive(Clone)]
pub(super) struct Editor {
    pub(super) tickets: Durable<Ticket>,
    pub(super) keys: u64,
    pub(super) edits_comment: bool,
}

impl Fields {
    pub(super) fn state(seed: u64) -> Fields {
        Fields::new(seed, 4)
    }

    pub(super) fn comment(seed: u64) -> Fields {
        Fields::new(seed, 20)
    }

    fn new(seed: u64, words: u64) -> Fields {
        let rank = |word| 50_000_f64.powf(mix(seed.wrapping_mul(32) + word) as f64 / u64::MAX as f64) as u32;
        Fields {
            seed: format!("{:020}", mix(seed)),
            text: (0..words).map(|word| word_of_rank(rank(word)) + " ").collect(),
        }
    }

    pub(super) fn row(&self, id: u64) -> (u64, u64, u64, &'static str, u64, &str) {
        let seed: u64 = self.seed.parse().unwrap_or_default();
        let status = ["open", "waiting", "closed", "closed"][(seed / AGENTS % 4) as usize];
        (id, seed % ORGS, seed % AGENTS, status, seed / AGENTS / 4 % 3, &self.text)
    }
}

/// It has only letters, because a search takes letters and digits in a row for several words.
pub(super) fn word_of_rank(rank: u32) -> String {
    format!("{rank:06}").bytes().map(|digit| char::from(digit - b'0' + b'a')).collect()
}

pub(super) fn agent_name(agent: u64) -> String {
    format!("{:016x}", mix(agent))
}

/// The first tickets also give the rows of the agents.
pub(super) fn mirror(tickets: &Durable<Ticket>, folder: &Path, has_words: bool) -> Result<Mirror, Failure> {
    let mut builder =
        Mirror::builder("desk", &[TABLES, INDEXES, WORDS].concat()).states(tickets, |id, ticket, rows| {
            rows.insert("tickets", ticket.row(*id));
            if id - FIRST_KEY < AGENTS {
                rows.insert("agents", (id - FIRST_KEY, agent_name(id - FIRST_KEY)));
            }
        });
    if has_words {
        builder = builder.items(tickets, &COMMENTS, |id, _, comment, rows| {
            rows.insert("words", (id, comment.row(*id).1, &comment.text))
        });
    }
    Ok(builder.build(folder)?)
}

pub(super) async fn start(store: &Store) -> Result<Durable<Ticket>, Failure> {
    let tickets = Durable::new("tickets", store);
    store.node().start(&tickets).await?;
    Ok(tickets)
}

/// Calls the first ticket, and copies its entries for the others.
pub(super) async fn fill(store: &Store, tickets: &Durable<Ticket>, keys: u64) -> Result<(), Failure> {
    tickets.via(FIRST_KEY).call(Edit { state: Fields::state(0), comment: Some(Fields::comment(0)) }).await?;
    for (name, words) in [("items", 20), ("lists", 0), ("processes", 4)] {
        eprintln!("Storing the {name} of {keys} tickets");
        let space = Space::new(format!("throng.{name}"));
        let original =
            store.scan(&space, KeyRange::prefix([]), 1).await?.pop().ok_or("the ticket is missing")?;
        let first = Fields::new(0, words);
        let mut transaction = Transaction::new();
        for number in 1..keys {
            let Entry { mut key, mut value, .. } = original.clone();
            replace(&mut key, &FIRST_KEY.to_string(), &(FIRST_KEY + number).to_string())?;
            if words > 0 {
                let fields = Fields::new(number, words);
                replace(&mut value, &first.seed, &fields.seed)?;
                replace(&mut value, &first.text, &fields.text)?;
            }
            transaction = transaction.put(&space, key, value);
            if transaction.writes.len() == WRITES_PER_COMMIT {
                store.commit(mem::take(&mut transaction)).await?;
            }
        }
        store.commit(transaction).await?;
    }
    Ok(())
}

impl Caller for Editor {
    async fn call(&self, _: u64) -> Result<(), Failure> {
        let seed = rand::random();
        let edit =
            Edit { state: Fields::state(seed), comment: self.edits_comment.then(|| Fields::comment(seed)) };
        Ok(self.tickets.via(FIRST_KEY + rand::random_range(..self.keys)).call(edit).await?)
    }
}

impl GenServer for Ticket {
    type Args = u64;

    async fn init(_: u64, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Ticket(ctx.load().await?))
    }
}

impl Persist for Ticket {
    type State = Fields;
    const COLLECTIONS: &[&dyn AnyCollection<Self>] = &[&COMMENTS];

    fn state(&self) -> &Fields {
        &self.0
    }
}

impl DurableServer for Ticket {
    const NAME: &'static str = "bench.ticket";

    fn accept(messages: &mut AcceptedMessages<Self>) {
        messages.add::<Edit>();
    }
}

impl Message for Edit {
    type Reply = ();
}

impl DurableMessage for Edit {
    const NAME: &'static str = "bench.ticket.edit";
}

impl Handler<Edit> for Ticket {
    async fn handle(&mut self, Edit { state, comment }: Edit, ctx: &mut Ctx<Self>) -> Handled<Edit> {
        self.0 = state;
        if let Some(comment) = comment {
            ctx.collection(&COMMENTS).insert(0, comment);
        }
        Ok(())
    }
}

fn replace(bytes: &mut [u8], old: &str, new: &str) -> Result<(), Failure> {
    let start =
        bytes.windows(old.len()).position(|part| part == old.as_bytes()).ok_or("the format has changed")?;
    bytes[start..start + old.len()].copy_from_slice(new.as_bytes());
    Ok(())
}

/// The same number in each run, which looks random.
fn mix(seed: u64) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(seed)
}
