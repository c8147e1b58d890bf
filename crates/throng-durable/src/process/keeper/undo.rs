//! Commits for an undo while the key has no process (U79). A process would lose its casts to the conflict.

use serde::{Deserialize, Serialize};
use throng_runtime::Exit;

use super::Keeper;
use crate::{
    format::{self, Blob},
    process::{
        namespace::Namespace,
        request::{Call, Request},
        trace::step::Step,
    },
    store::{Condition, Revision, Space, StoreError, Transaction, Write},
};

/// A transaction without feeds, as the argument of a call. The reply has its revisions, unless it conflicts.
#[derive(Serialize, Deserialize)]
pub(crate) struct UndoCommit {
    conditions: Vec<(String, Blob, Option<u64>)>,
    writes: Vec<(String, Blob, Option<Blob>)>,
}

impl UndoCommit {
    pub(crate) fn of(Transaction { conditions, writes, .. }: Transaction) -> UndoCommit {
        let conditions = conditions.into_iter().map(|condition| match condition {
            Condition::Key { space, key, revision } => {
                (space.name().to_owned(), key.into(), revision.map(|revision| revision.0))
            }
            Condition::Position { .. } => unreachable!("an undo uses no feed"),
        });
        let writes = writes
            .into_iter()
            .map(|Write { space, key, value }| (space.name().to_owned(), key.into(), value.map(Blob::from)));
        UndoCommit { conditions: conditions.collect(), writes: writes.collect() }
    }

    fn into_transaction(self) -> Transaction {
        let mut transaction = Transaction::new();
        for (space, key, revision) in self.conditions {
            transaction = transaction.require(&Space::new(space), &*key, revision.map(Revision));
        }
        for (space, key, value) in self.writes {
            transaction.writes.push(Write {
                space: Space::new(space),
                key: key.to_vec(),
                value: value.as_deref().map(Vec::from),
            });
        }
        transaction
    }
}

impl Keeper {
    /// Answers the call, or queues it again after a passing error. A repeat conflicts.
    pub(super) async fn answer_undo(&self, call: Box<Call>) -> Result<(), StoreError> {
        let namespace = &*self.namespace;
        if call.deadline <= namespace.instant() || call.safe_until < namespace.elapsed() {
            call.give_up(&Exit::Timeout);
            return Ok(());
        }
        call.trace.enter(Step::Commit);
        match commit(namespace, &call.payload.body).await {
            Ok(reply) => call.answer(Ok(reply.into())),
            Err(error @ (StoreError::Damaged(_) | StoreError::Invalid(_))) => call.fail(&error.into()),
            Err(error) => {
                self.queue.retry([Request::Call(call)].into_iter());
                return Err(error);
            }
        }
        Ok(())
    }
}

async fn commit(
    Namespace { store, notices, .. }: &Namespace,
    argument: &[u8],
) -> Result<Vec<u8>, StoreError> {
    let transaction = format::decode::<UndoCommit>(argument)?.into_transaction();
    notices.listen();
    let written = notices.before_commit(&transaction);
    let result = store.commit_in_turn(transaction).await;
    notices.after_commit(written, &result);
    let revisions = match result {
        Err(StoreError::Conflict) => None,
        result => Some(Vec::from_iter(result?.into_iter().map(|revision| revision.0))),
    };
    let mut reply = Vec::new();
    throng_codec::stored::encode_plain(&revisions, &mut reply).map_err(StoreError::invalid)?;
    Ok(reply)
}
