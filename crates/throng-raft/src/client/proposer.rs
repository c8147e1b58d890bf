//! Proposes commits and imports, one at a time, so that the store applies each of them once.
//!
//! A proposer cannot know whether an interrupted write will be committed, so it repeats the proposal. A
//! proposal has a session and a number, and the replica keeps the last result of each session to answer a
//! repeat. So a change of the leader ends no durable process and loses no cast.
//!
//! An import goes through the log in pages, which stay hidden until the import ends. So the data need not fit
//! into memory, and replicas need no second way to be changed.

use std::sync::Arc;

use throng_durable::{__private::ShardAccess, Outcome, Snapshot, StoreError, Transaction};
use tokio::sync::{Mutex, MutexGuard};

use super::{Request, unexpected};
use crate::{
    format::{
        self, Action, Applied, BatchRecord, Blob, Bytes, Operation, PageRecord, Proposal, Refusal, Reply,
    },
    member::Member,
};

/// A batch is split into entries of about this size, so that no entry keeps the voters busy for long.
/// Otherwise a busy leader might not hear from a majority in time.
const ENTRY_BYTES: usize = 1 << 20;
/// With the entries before it, an entry has to fit into a message of 16 MiB.
const ENTRY_BYTES_MAX: usize = 12 << 20;
/// What a condition or a write takes besides its names and values.
const ITEM_BYTES: usize = 16;

pub(crate) struct Proposer {
    member: Arc<Member>,
    session: u64,
    needs_open: bool,
    /// The number of the last proposal. Its holder may propose.
    number: Mutex<u64>,
}

pub(crate) struct Turn<'a> {
    proposer: &'a Proposer,
    number: MutexGuard<'a, u64>,
}

impl Proposer {
    pub(crate) fn new(member: &Arc<Member>) -> Proposer {
        Proposer {
            member: member.clone(),
            session: member.port.random(),
            needs_open: true,
            number: Mutex::new(0),
        }
    }

    /// The proposer that opens or fills a new store.
    pub(crate) fn of_founder(member: &Arc<Member>) -> Proposer {
        Proposer { needs_open: false, ..Proposer::new(member) }
    }

    /// Waits until the earlier proposals have ended.
    pub(crate) async fn turn(&self) -> Turn<'_> {
        Turn { proposer: self, number: self.number.lock().await }
    }

    pub(crate) async fn commit(&self, batch: Vec<Transaction>) -> Result<Vec<Outcome>, StoreError> {
        let entries = split(batch).into_iter().map(|part| encode("the encoded transaction", &part));
        let entries = entries.collect::<Result<Vec<_>, _>>()?;
        let mut outcomes = Vec::new();
        let mut turn = self.turn().await;
        for entry in entries {
            match turn.propose(Action::Commit(entry)).await {
                Ok(Applied::Committed(more)) => outcomes.extend(more.into_iter().map(Outcome::from)),
                Ok(_) => return Err(unexpected()),
                Err(error @ StoreError::Unconfirmed(_)) => return Err(error),
                Err(error) if outcomes.is_empty() => return Err(error),
                // The error holds for the whole batch, whose first part is applied.
                Err(error) => return Err(StoreError::unconfirmed(error)),
            }
        }
        Ok(outcomes)
    }

    /// If the future is dropped, the pages stay hidden, and the next commit or import removes them.
    pub(crate) async fn import(&self, mut snapshot: Box<dyn Snapshot>) -> Result<(), StoreError> {
        let mut turn = self.turn().await;
        turn.propose(Action::BeginImport { now: self.member.now() }).await?;
        if let Err(error) = turn.import_pages(&mut *snapshot).await {
            // It only frees the space early.
            let _ = turn.propose(Action::CancelImport).await;
            return Err(error);
        }
        turn.propose(Action::EndImport).await.map(drop)
    }
}

impl Turn<'_> {
    pub(crate) async fn propose(&mut self, action: Action) -> Result<Applied, StoreError> {
        let Proposer { member, session, needs_open, .. } = self.proposer;
        *self.number += 1;
        // Any voter may fill a new shard.
        let knows_shards = member.role.knows_shards() || !needs_open;
        let proposal =
            Operation::Propose(Proposal { session: *session, number: *self.number, action, knows_shards });
        match Request::new(member, proposal, *needs_open).send().await?.1 {
            Reply::Applied(Applied::Refused(refusal)) => Err(refused(refusal)),
            Reply::Applied(applied) => Ok(applied),
            _ => Err(unexpected()),
        }
    }

    async fn import_pages(&mut self, snapshot: &mut dyn Snapshot) -> Result<(), StoreError> {
        while let Some(page) = snapshot.next_page().await? {
            page.validate()?;
            self.propose(Action::ImportPage(encode("a page of the snapshot", &PageRecord::from(page))?))
                .await?;
        }
        Ok(())
    }
}

/// Splits a batch into parts of about 1 MiB, in order. A larger transaction is a part of its own.
pub(crate) fn split(batch: Vec<Transaction>) -> Vec<BatchRecord> {
    let mut parts = Vec::<Vec<_>>::new();
    let mut bytes = 0;
    for transaction in batch {
        let size = size(&transaction);
        match parts.last_mut() {
            Some(part) if bytes + size <= ENTRY_BYTES => part.push(transaction),
            _ => {
                parts.push(vec![transaction]);
                bytes = 0;
            }
        }
        bytes += size;
    }
    parts.into_iter().map(BatchRecord::from).collect()
}

fn size(transaction: &Transaction) -> usize {
    transaction.bytes() + ITEM_BYTES * (transaction.conditions.len() + transaction.writes.len())
}

fn encode(what: &'static str, value: &impl serde::Serialize) -> Result<Blob, StoreError> {
    match format::encode(value) {
        bytes if bytes.len() > ENTRY_BYTES_MAX => {
            Err(StoreError::TooLarge { what, bytes: bytes.len(), limit: ENTRY_BYTES_MAX })
        }
        bytes => Ok(Arc::new(Bytes(bytes))),
    }
}

fn refused(refusal: Refusal) -> StoreError {
    match refusal {
        Refusal::Closed => StoreError::unavailable("it is being created"),
        Refusal::NotEmpty => {
            StoreError::invalid("the replicated store is not empty; import into a new store")
        }
        Refusal::ImportEnded => {
            StoreError::invalid("the replicated store is not empty: another node wrote during the import")
        }
        Refusal::LockedOut => StoreError::invalid(ShardAccess::REFUSAL),
        Refusal::Overtaken => StoreError::unconfirmed("a later commit from this node reached the log first"),
    }
}
