//! The sharded durable server: a journal whose posted messages are transfers, and which enqueues jobs.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use throng::{
    jobs::{EnqueueCtx, Job, JobCtx, JobOptions, JobResult},
    prelude::*,
    queries::{AnyCollection, Collection},
};

use super::SaleId;
use crate::{
    WriteId,
    durable::{Append, Digest, Entry, FollowUp, JournalKey, JournalReply, jobs::quick_retries},
};

/// These accounts are only opened. They give each move something to copy.
pub const IDLE_ACCOUNTS: Range<JournalKey> = 100..160;
pub(super) const ACCOUNTS: &str = "accounts";
/// Each change of the balance, by the place of its entry.
pub(super) const MOVEMENTS: Collection<Account, u64, i64> = Collection::new("movements");

/// The first part is the same for all accounts of a run, and gives them other slots than in other runs.
pub(super) type AccountKey = (u32, JournalKey);

/// The state of an account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct AccountState {
    /// Its journal.
    pub entries: Vec<Entry>,
    /// Each transfer moves one unit. All accounts begin at zero.
    pub balance: i64,
    /// Its timers and transfers, with their receivers.
    pub sent: Vec<(JournalKey, Entry)>,
    /// The sales of which the event handler has told it.
    pub notices: Vec<SaleId>,
    is_open: bool,
}

#[derive(Debug)]
pub(crate) struct Account {
    key: AccountKey,
    state: AccountState,
}

impl GenServer for Account {
    type Args = AccountKey;

    async fn init(key: AccountKey, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Account { key, state: ctx.load().await? })
    }
}

impl Persist for Account {
    type State = AccountState;
    const COLLECTIONS: &[&dyn AnyCollection<Self>] = &[&MOVEMENTS];

    fn state(&self) -> &AccountState {
        &self.state
    }
}

#[server(durable = "chaos.account")]
impl Account {
    #[call]
    pub(crate) fn open(&mut self) {
        self.state.is_open = true;
    }

    #[call]
    pub(crate) fn write(&mut self, append: Append, ctx: &mut Ctx<Self>) -> JournalReply {
        let Append { write, is_conditional, follow_up } = append;
        let (salt, own_key) = self.key;
        let state = &mut self.state;
        if is_conditional && state.entries.len() % 2 == 1 {
            return JournalReply::Unchanged(Digest::of(&state.entries));
        }
        state.entries.push(Entry::Call(write));
        match follow_up {
            Some(FollowUp::Timer(delay)) => {
                state.sent.push((own_key, Entry::Timer(write)));
                ctx.schedule(&write.to_string(), delay, Deliver { entry: Entry::Timer(write) });
            }
            Some(FollowUp::Post(to)) => {
                state.balance -= 1;
                ctx.collection(&MOVEMENTS).insert(state.entries.len() as u64, -1);
                state.sent.push((to, Entry::Post(write)));
                ctx.post(&ctx.via((salt, to)), Deliver { entry: Entry::Post(write) });
            }
            None => {}
        }
        if has_job(write) {
            ctx.enqueue(Statement(write));
        }
        JournalReply::Appended(Digest::of(&state.entries))
    }

    #[cast]
    pub(crate) fn deliver(&mut self, entry: Entry, ctx: &mut Ctx<Self>) {
        self.state.entries.push(entry);
        if matches!(entry, Entry::Post(_)) {
            self.state.balance += 1;
            ctx.collection(&MOVEMENTS).insert(self.state.entries.len() as u64, 1);
        }
    }

    #[cast]
    pub(crate) fn notify(&mut self, sale: SaleId) {
        self.state.notices.push(sale);
    }

    #[call]
    pub(crate) fn entries(&self) -> Vec<Entry> {
        self.state.entries.clone()
    }
}

/// Whether a write enqueues a job.
pub fn has_job(write: WriteId) -> bool {
    write.is_multiple_of(8)
}

/// Its id is generated, so a handler that takes effect twice makes two jobs with one key.
#[derive(Serialize, Deserialize)]
pub(super) struct Statement(WriteId);

impl Job for Statement {
    const NAME: &'static str = "statement";
    type Env = ();
    type Output = ();

    fn options(&self) -> JobOptions {
        quick_retries().key(self.0)
    }

    async fn run(self, (): &(), _: &JobCtx) -> JobResult<()> {
        Ok(())
    }
}
