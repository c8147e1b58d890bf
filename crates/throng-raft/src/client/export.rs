//! Reads an export in pages, from the voter that led when it began.

use std::sync::Arc;

use throng_durable::{
    __private::{LogPosition, PositionedExport, ShardAccess},
    BackendFuture, Snapshot, SnapshotPage, StoreError,
};
use tokio::time::timeout;

use super::{OPERATION_TIMEOUT, Request, lanes, send_once, unexpected};
use crate::{
    decide::Leader,
    format::{self, Message, Operation, Reply},
    member::Member,
};

pub(crate) struct RemoteExport {
    member: Arc<Member>,
    voter: Leader,
    export: u64,
    state: State,
}

#[derive(PartialEq)]
enum State {
    Ready,
    /// A read has failed or was dropped, so a page may be missing.
    Interrupted,
    Ended,
}

impl RemoteExport {
    pub(crate) async fn begin(member: &Arc<Member>) -> Result<RemoteExport, StoreError> {
        match Request::new(member, Operation::BeginExport, true).send().await? {
            (voter, Reply::Export(export)) => {
                Ok(RemoteExport { member: member.clone(), voter, export, state: State::Ready })
            }
            _ => Err(unexpected()),
        }
    }

    pub(crate) async fn begin_since(
        member: &Arc<Member>,
        since: Option<LogPosition>,
    ) -> Result<Option<PositionedExport>, StoreError> {
        match Request::new(member, Operation::BeginExportSince(since), true).send().await {
            Ok((voter, Reply::ExportSince(begun))) => Ok(begun.map(|(export, position)| {
                let pages = RemoteExport { member: member.clone(), voter, export, state: State::Ready };
                PositionedExport { position, pages: Box::new(pages) }
            })),
            Ok(_) => Err(unexpected()),
            Err(StoreError::Invalid(reason)) if *reason != *ShardAccess::REFUSAL => {
                Err(StoreError::unavailable(
                    "the leader runs a release without continuous backups; finish the upgrade of all voters",
                ))
            }
            Err(error) => Err(error),
        }
    }

    async fn read_page(&mut self) -> Result<Option<SnapshotPage>, StoreError> {
        match self.state {
            State::Ready if self.member.view.borrow().is_closed() => {
                return Err(StoreError::unavailable("it was closed"));
            }
            State::Ready => self.state = State::Interrupted,
            State::Ended => return Ok(None),
            State::Interrupted => {
                return Err(StoreError::invalid(
                    "an earlier read of the snapshot failed or was cancelled; export again",
                ));
            }
        }
        let request = send_once(&self.member, &self.voter, Operation::NextPage { export: self.export });
        let reason = match timeout(OPERATION_TIMEOUT, request).await {
            Ok(Ok(Reply::Page(page))) => {
                self.state = if page.is_some() { State::Ready } else { State::Ended };
                return Ok(page.map(Into::into));
            }
            Ok(Ok(Reply::Unavailable(reason) | Reply::Unconfirmed(reason) | Reply::Invalid(reason))) => {
                reason
            }
            Ok(Ok(_)) => return Err(unexpected()),
            Ok(Err(error)) => error.to_string(),
            Err(_) => "the request timed out".to_owned(),
        };
        Err(StoreError::unavailable(format_args!(
            "the export from {} was interrupted ({reason}); try again",
            self.voter.name
        )))
    }
}

impl Snapshot for RemoteExport {
    fn next_page(&mut self) -> BackendFuture<'_, Option<SnapshotPage>> {
        Box::pin(self.read_page())
    }
}

impl Drop for RemoteExport {
    fn drop(&mut self) {
        let Leader { name, id, store, .. } = &self.voter;
        let end = Message::Operation {
            store: *store,
            to: *id,
            request: Operation::EndExport { export: self.export },
            knows_shards: self.member.role.knows_shards(),
        };
        // Without the message, the voter ends the export when it is idle.
        let _ = self.member.port.notify(name, lanes::READS, &format::encode_message(&end));
    }
}
