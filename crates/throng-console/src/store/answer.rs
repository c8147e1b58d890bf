//! Answers a request to a store.

use std::{
    error::Error,
    fmt,
    io::{self, BufWriter, Write},
    path::PathBuf,
    pin::Pin,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use base64::{Engine, prelude::BASE64_STANDARD};
use throng_durable::{
    BackupError, BackupSize, Store,
    inspect::{self, Pages, ProcessState, ProcessTimer, StoredMessage, StoredProcess},
};
use tokio::{
    sync::{mpsc, watch},
    time::sleep,
};

use super::{
    BackupInfo, DurableProcessInfo, DurableStateInfo, ProgressInfo, StoreRequest, StoredMessageInfo,
    TimerInfo, projections, typed_key, voters,
};
use crate::protocol::Reply;

/// The longest time between two replies. It keeps a client's timeout from ending long work.
const PROGRESS_PERIOD: Duration = Duration::from_secs(1);

const PART_BYTES_MAX: usize = 256 << 10;

/// The replies to a [`StoreRequest`]. Dropping it cancels the work.
///
/// The console sends them to its client. `throng store --folder` uses it on a store that it has opened
/// itself.
pub struct StoreAnswer {
    /// `None` when it has finished.
    work: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
    replies: mpsc::Receiver<Reply>,
    progress: watch::Receiver<ProgressInfo>,
}

struct Work {
    store: Store,
    replies: mpsc::Sender<Reply>,
    progress: watch::Sender<ProgressInfo>,
}

/// Sends what is written to it as parts of a backup. It blocks.
struct PartSender(mpsc::Sender<Reply>);

/// The error is the reason of the refusal.
type WorkResult<T> = Result<T, Box<dyn Error + Send + Sync>>;

impl StoreAnswer {
    /// Prepares the answer. The work is done in [`next_reply`](StoreAnswer::next_reply).
    pub fn new(store: Store, request: StoreRequest) -> StoreAnswer {
        let (reply_sender, replies) = mpsc::channel(1);
        let (progress_sender, progress) = watch::channel(ProgressInfo::default());
        let work = Work { store, replies: reply_sender, progress: progress_sender };
        StoreAnswer { work: Some(Box::pin(work.run(request))), replies, progress }
    }

    /// Works until the next reply, or for a second and returns [`Reply::Progress`]. The last reply is
    /// [`Reply::Done`] or [`Reply::Refused`].
    ///
    /// # Cancel safety
    ///
    /// A dropped future loses no reply.
    pub async fn next_reply(&mut self) -> Reply {
        if let Some(work) = &mut self.work {
            tokio::select! {
                Some(reply) = self.replies.recv() => return reply,
                () = sleep(PROGRESS_PERIOD) => return Reply::Progress(*self.progress.borrow()),
                () = work => self.work = None,
            }
        }
        self.replies.try_recv().unwrap_or(Reply::Done)
    }
}

impl fmt::Debug for StoreAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StoreAnswer").finish_non_exhaustive()
    }
}

impl Work {
    async fn run(self, request: StoreRequest) {
        if let Err(error) = self.answer(request).await {
            self.send(Reply::Refused(error.to_string())).await;
        }
    }

    async fn answer(&self, request: StoreRequest) -> WorkResult<()> {
        let reply = match request {
            StoreRequest::Backup { file } => self.backup(file).await?,
            StoreRequest::SendBackup => self.send_backup().await?,
            StoreRequest::Compact => self.store.compact().await.map(|()| Reply::Compacted)?,
            StoreRequest::Names => Reply::DurableNames(inspect::names(&self.store).await?),
            StoreRequest::Keys { name } => {
                self.expect_name(&name).await?;
                return self.send_pages(inspect::keys(&self.store, &name), Reply::DurableKeys).await;
            }
            StoreRequest::Show { name, key } => self.show(name, &key).await?,
            StoreRequest::Failing { name } => {
                let pages = inspect::failing(&self.store, name.as_deref());
                return self.send_messages(name, pages, Reply::FailingMessages).await;
            }
            StoreRequest::Waiting { name } => {
                let pages = inspect::waiting(&self.store, name.as_deref());
                return self.send_messages(name, pages, Reply::WaitingMessages).await;
            }
            StoreRequest::Drop { id } => self.drop_message(&id).await?,
            StoreRequest::Status => Reply::StoreStatus(Box::new(voters::status(&self.store).await)),
            StoreRequest::Replace { old, new } => {
                let change =
                    voters::change(&self.store, |all| voters::replaced(all, &old, &new), &self.replies);
                Reply::VotersChanged(change.await?)
            }
            StoreRequest::SetVoters { names } => {
                Reply::VotersChanged(voters::change(&self.store, |_| Ok(names), &self.replies).await?)
            }
            StoreRequest::Projections => projections::list(&self.store).await?,
            StoreRequest::Resume { name } => projections::resume(&self.store, name).await?,
            StoreRequest::Skip { name, position } => projections::skip(&self.store, name, position).await?,
            StoreRequest::Rebuild { name } => projections::rebuild(&self.store, name).await?,
        };
        self.send(reply).await;
        Ok(())
    }

    async fn backup(&self, file: PathBuf) -> WorkResult<Reply> {
        // The program's working directory is not the client's.
        if file.is_relative() {
            return Err(format!("the path of the backup has to be absolute, and {file:?} is not").into());
        }
        let progress = self.progress.clone();
        let report = move |BackupSize { entries, bytes, .. }| {
            progress.send_replace(ProgressInfo { entries, bytes });
        };
        let BackupSize { entries, bytes, .. } = self.store.backup_with_progress(&file, report).await?;
        Ok(Reply::Backup(BackupInfo { file, entries, bytes }))
    }

    async fn show(&self, name: String, typed: &str) -> WorkResult<Reply> {
        for key in typed_key::candidates(typed) {
            if let Some(StoredProcess { state, timers, .. }) =
                inspect::process(&self.store, &name, &key).await?
            {
                let (state, timers) = (state.map(state_info), timers.into_iter().map(timer_info).collect());
                return Ok(Reply::DurableProcess(Box::new(DurableProcessInfo { name, key, state, timers })));
            }
        }
        self.expect_name(&name).await?;
        Err(format!("{name} has neither state nor timers for the key {typed}; `throng store list {name}` lists its keys").into())
    }

    async fn send_messages(
        &self,
        name: Option<String>,
        pages: Pages<StoredMessage>,
        reply: fn(Vec<StoredMessageInfo>) -> Reply,
    ) -> WorkResult<()> {
        if let Some(name) = name {
            self.expect_name(&name).await?;
        }
        self.send_pages(pages, |page| reply(page.into_iter().map(message_info).collect())).await
    }

    async fn send_backup(&self) -> WorkResult<Reply> {
        let parts = BufWriter::with_capacity(PART_BYTES_MAX, PartSender(self.replies.clone()));
        match self.store.backup_to(parts).await {
            Ok(BackupSize { entries, bytes, .. }) => {
                Ok(Reply::Backup(BackupInfo { file: "-".into(), entries, bytes }))
            }
            // Only the client knows the name of the file.
            Err(BackupError::Store { error, .. }) => Err(format!("cannot back up the store: {error}").into()),
            Err(error) => Err(error.into()),
        }
    }

    async fn drop_message(&self, id: &str) -> WorkResult<Reply> {
        let dropped = inspect::drop_message(&self.store, id.parse()?).await?.ok_or_else(|| {
            format!("no stored message has the id {id}: it may have been delivered; `throng store failing` and `waiting` list them")
        })?;
        let StoredMessage { name, key, message, .. } = &dropped;
        tracing::warn!(id, name, key, message_name = message, "an operator dropped a durable message");
        Ok(Reply::Dropped(Box::new(message_info(dropped))))
    }

    /// Tells a mistyped name from an empty list.
    async fn expect_name(&self, name: &str) -> WorkResult<()> {
        let names = inspect::names(&self.store).await?;
        match names.iter().any(|known| known == name) {
            true => Ok(()),
            false if names.is_empty() => Err("the store has no durable processes".into()),
            false => {
                Err(format!("the store has no durable processes named {name:?}; it has {}", names.join(", "))
                    .into())
            }
        }
    }

    /// Sends one empty page for an empty list.
    async fn send_pages<T>(&self, mut pages: Pages<T>, reply: impl Fn(Vec<T>) -> Reply) -> WorkResult<()> {
        let first = pages.next_page().await?.unwrap_or_default();
        self.send(reply(first)).await;
        while let Some(page) = pages.next_page().await? {
            self.send(reply(page)).await;
        }
        Ok(())
    }

    async fn send(&self, reply: Reply) {
        // The receiver owns this work, so it is there.
        let _ = self.replies.send(reply).await;
    }
}

impl Write for PartSender {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let part = &bytes[..bytes.len().min(PART_BYTES_MAX)];
        self.0
            .blocking_send(Reply::BackupPart(BASE64_STANDARD.encode(part)))
            .map_err(|_| io::ErrorKind::BrokenPipe)?;
        Ok(part.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn state_info(ProcessState { version, bytes, contents, .. }: ProcessState) -> DurableStateInfo {
    DurableStateInfo {
        version,
        bytes,
        is_damaged: contents.is_none(),
        contents: contents.unwrap_or_default(),
    }
}

fn timer_info(ProcessTimer { name, due, message, id, is_failing, .. }: ProcessTimer) -> TimerInfo {
    TimerInfo { name, due: milliseconds(due), message, id: id.to_string(), is_failing }
}

fn message_info(stored: StoredMessage) -> StoredMessageInfo {
    let StoredMessage { id, name, key, message, arguments, timer, attempts, next_attempt, reason, .. } =
        stored;
    let (id, next_attempt) = (id.to_string(), milliseconds(next_attempt));
    StoredMessageInfo { id, name, key, message, arguments, timer, attempts, next_attempt, reason }
}

fn milliseconds(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64
}
