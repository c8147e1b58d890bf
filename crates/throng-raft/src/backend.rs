//! The back end of a replicated store, and the process that runs while it is open.

use std::{fmt, iter::repeat_n, path::Path, pin::pin, sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use throng_cluster::{__private::Port, Cluster};
use throng_durable::{
    __private::{JournalPage, JournalPosition, LogPosition, PositionedExport, set_voter_hooks},
    Announcements, Backend, BackendFuture, Entry, FeedPage, KeyRange, Outcome, Replication, Revision,
    Snapshot, Space, Store, StoreError, StoreId, Transaction,
};
use throng_runtime::{__private::at_node_end, Exit, ProcessId, readiness::ReadinessCheck};
use throng_store::__private::{Folder, ReadTables};
use tokio::{
    sync::{Semaphore, watch},
    task::coop::consume_budget,
    time::{Instant, sleep, timeout},
};

use crate::{
    OpenRaftError, RaftOptions,
    client::{
        Proposer, RemoteExport, Request, compact_all, lanes, read_journal, require_shards, split, unexpected,
    },
    format::{Bytes, Message, Operation, Query, Reply},
    layout::LayoutHooks,
    member::{Member, location},
    monitor,
    options::{Names, check_voters},
    poller::recruit,
    role::Role,
    status::VOTERS,
    storage::Seed,
    voter::{self, Opened, open_folder},
};

/// The reads of one node that the leader works on at a time.
const READS_MAX: usize = 32;
/// How long a stop waits for the commit that has begun.
const LAST_COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a change of the voters waits for a new voter to answer.
const NEW_VOTER_TIMEOUT: Duration = Duration::from_secs(5);
const CHANGE_POLL_INTERVAL: Duration = Duration::from_millis(200);
/// A hint costs one message on each link.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct RaftBackend {
    member: Arc<Member>,
    proposer: Arc<Proposer>,
    readiness: ReadinessCheck,
    read_permits: Semaphore,
    /// The last process, and whether it is to stop.
    process: Mutex<Option<(ProcessId, watch::Sender<bool>)>>,
    /// Starts take turns.
    start_turn: tokio::sync::Mutex<()>,
}

/// Releases what the process holds, however it ends.
struct Release(Arc<Member>, ReadinessCheck);

impl RaftBackend {
    pub(crate) async fn open(
        cluster: &Cluster,
        folder: &Path,
        voters: Names,
        options: RaftOptions,
        role: Role,
    ) -> Result<Store, OpenRaftError> {
        options.check_in_cluster(Port::new(cluster, "").message_bytes_max())?;
        let port = Port::new(cluster, &format!("store/{}", options.name));
        let node = port.node().clone();
        let check = options.name.clone();
        let folder = Folder::of_node(&node, folder)?;
        // An operator has chosen this node, which may be the only one that is left (U8).
        let restores_alone = !voters.contains(node.name()) && Seed::is_restored(&folder);
        let voters = if restores_alone { Names::from([node.name().to_owned()]) } else { voters };
        let member = Arc::new(Member::new(cluster, port, folder, voters, options, role));
        let weak = Arc::downgrade(&member);
        at_node_end(&node, move || {
            if let Some(files) = &weak.upgrade().and_then(|member| member.end_voter()) {
                files.release();
            }
        });
        let backend = RaftBackend {
            proposer: Arc::new(Proposer::new(&member)),
            readiness: ReadinessCheck::new(&node, check),
            read_permits: Semaphore::new(READS_MAX),
            process: Mutex::default(),
            start_turn: tokio::sync::Mutex::default(),
            member,
        };
        backend.readiness.set_ready(backend.member.role.is_further_shard());
        backend.start_process().await?;
        VOTERS.register(&backend.member);
        let lease_time = backend.member.options.lease_time;
        let hooks = LayoutHooks(backend.member.clone());
        let store = Store::new(&node, backend);
        set_voter_hooks(&store, Arc::new(hooks));
        store.set_lease_time(lease_time);
        Ok(store)
    }

    /// An `async fn` is compiled in the crate that awaits it. Without the box, each application would compile
    /// all of openraft a second time.
    #[inline(never)]
    fn start_process(&self) -> BoxFuture<'_, Result<(), OpenRaftError>> {
        Box::pin(self.open_files_and_spawn())
    }

    async fn open_files_and_spawn(&self) -> Result<(), OpenRaftError> {
        let _turn = self.start_turn.lock().await;
        let member = &self.member;
        let last = self.process.lock().as_ref().map(|(process, stop)| (*process, *stop.borrow()));
        match last {
            Some((process, false)) if member.node().is_alive(process) => return Ok(()),
            Some((process, _)) => drop(member.node().wait(process).await),
            None => {}
        }
        let files = open_folder(member).await?;
        if !member.port.listen(Arc::<Member>::downgrade(member)) {
            return Err(OpenRaftError::AlreadyOpen(member.options.name.clone()));
        }
        member.set_voter(files.is_some());
        member.change_own(|own| own.files = files.as_ref().and_then(|files| files.as_ref().ok()).cloned());
        member.view.modify(|view| view.set_closed(false, Instant::now()));
        let release = Release(member.clone(), self.readiness.clone());
        let proposer = self.proposer.clone();
        let (stop, should_stop) = watch::channel(false);
        let process = member.node().spawn(async move |ctx| {
            ctx.set_label(format!("{} replication", release.0.options.name));
            run(&release, &proposer, files, should_stop).await;
        });
        *self.process.lock() = Some((process, stop));
        Ok(())
    }

    async fn read(&self, query: Query) -> Result<Reply, StoreError> {
        self.member.role.note_use();
        let _permit = self.read_permits.acquire().await.map_err(StoreError::unavailable)?;
        Ok(Request::new(&self.member, Operation::Read(query), true).send().await?.1)
    }

    /// The only voter answers its own node without a request.
    fn read_now<T>(&self, read: impl FnOnce(&ReadTables) -> Result<T, redb::Error>) -> Option<T> {
        self.member.role.note_use();
        self.member.leading_voter()?.read_now(read)
    }

    async fn read_entries(&self, query: Query) -> Result<Vec<Entry>, StoreError> {
        let Reply::Changes(changes) = self.read(query).await? else { return Err(unexpected()) };
        Ok(changes.into_iter().map(Entry::from).collect())
    }

    /// Each read of a sharded store is followed by the same check, so equal neighbours are sent once.
    async fn check(&self, mut checks: Vec<Transaction>) -> Result<Vec<Outcome>, StoreError> {
        let repeats = Vec::from_iter(checks.chunk_by(Transaction::eq).map(<[_]>::len));
        checks.dedup();
        let mut outcomes = Vec::with_capacity(checks.len());
        for part in split(checks) {
            let Reply::Outcomes(more) = self.read(Query::Check(part)).await? else {
                return Err(unexpected());
            };
            outcomes.extend(more.into_iter().map(Outcome::from));
        }
        Ok(outcomes.into_iter().zip(repeats).flat_map(|(outcome, count)| repeat_n(outcome, count)).collect())
    }

    async fn change_voters(&self, names: Vec<String>) -> Result<(), StoreError> {
        let names = check_voters(names).map_err(StoreError::invalid)?;
        let mut blocked_since = None;
        loop {
            recruit(&self.member, &names);
            let request = Request::new(&self.member, Operation::SetVoters(names.clone()), true);
            match request.send().await?.1 {
                Reply::Done => return Ok(()),
                Reply::Pending => blocked_since = None,
                Reply::Blocked(_)
                    if blocked_since.get_or_insert_with(Instant::now).elapsed() < NEW_VOTER_TIMEOUT => {}
                Reply::Blocked(reason) => return Err(StoreError::unavailable(reason)),
                _ => return Err(unexpected()),
            }
            sleep(CHANGE_POLL_INTERVAL).await;
        }
    }
}

impl Backend for RaftBackend {
    fn id(&self) -> StoreId {
        self.member.view.borrow().store().unwrap_or(StoreId(0))
    }

    fn location(&self) -> String {
        location(&self.member.view.borrow(), &self.member.folder, &self.member.options)
    }

    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        self.member.role.note_use();
        match batch.iter().all(Transaction::is_check) {
            true => Box::pin(self.check(batch)),
            false => Box::pin(self.proposer.commit(batch)),
        }
    }

    fn get<'a>(&'a self, space: &'a Space, key: &'a [u8]) -> BackendFuture<'a, Option<Entry>> {
        Box::pin(async {
            consume_budget().await;
            if let Some(entry) = self.read_now(|tables| tables.get(space, key)) {
                return Ok(entry);
            }
            let query = Query::Get { space: space.into(), key: Bytes(key.to_vec()) };
            // Boxed, because this future is made for each read.
            Ok(Box::pin(self.read_entries(query)).await?.pop())
        })
    }

    fn check_now(&self, check: &Transaction) -> Option<Outcome> {
        self.read_now(|tables| tables.check(check))
    }

    fn scan<'a>(&'a self, space: &'a Space, range: KeyRange, limit: usize) -> BackendFuture<'a, Vec<Entry>> {
        Box::pin(self.read_entries(Query::Scan { space: space.into(), range: range.into(), limit }))
    }

    fn scan_reverse<'a>(
        &'a self,
        space: &'a Space,
        range: KeyRange,
        limit: usize,
    ) -> BackendFuture<'a, Vec<Entry>> {
        Box::pin(async move {
            let query = Query::ScanReverse { space: space.into(), range: range.clone().into(), limit };
            match self.read_entries(query).await {
                // A leader of an earlier release refuses the query at once.
                Err(StoreError::Invalid(_)) => {
                    <dyn Backend>::default_scan_reverse(self, space, range, limit).await
                }
                result => result,
            }
        })
    }

    fn count<'a>(&'a self, space: &'a Space, range: KeyRange, max: usize) -> BackendFuture<'a, usize> {
        Box::pin(async move {
            match self.read(Query::Count { space: space.into(), range: range.clone().into(), max }).await {
                Ok(Reply::Count(count)) => Ok(count),
                Ok(_) => Err(unexpected()),
                Err(StoreError::Invalid(_)) => <dyn Backend>::default_count(self, space, range, max).await,
                Err(error) => Err(error),
            }
        })
    }

    fn read_feeds(&self, feeds: Vec<(Space, Revision)>, limit: usize) -> BackendFuture<'_, Vec<FeedPage>> {
        Box::pin(async move {
            let query = Query::Feeds { feeds: feeds.into_iter().map(Into::into).collect(), limit };
            let Reply::Feeds(pages) = self.read(query).await? else { return Err(unexpected()) };
            Ok(pages.into_iter().map(Into::into).collect())
        })
    }

    fn announcements(&self) -> Announcements {
        self.member.announcements.clone()
    }

    fn announce(&self, name: &str, position: Revision) {
        let message = Message::Announcement { name: name.to_owned(), position: position.0 };
        self.member.notify_all(lanes::READS, &message);
    }

    fn heartbeat_interval(&self) -> Option<Duration> {
        Some(HEARTBEAT_INTERVAL)
    }

    fn protect(&self, space: &Space, key: &[u8]) -> Option<watch::Receiver<bool>> {
        self.member.protect(space, key)
    }

    fn export(&self) -> BackendFuture<'_, Box<dyn Snapshot>> {
        Box::pin(async { Ok(Box::new(RemoteExport::begin(&self.member).await?) as Box<dyn Snapshot>) })
    }

    fn export_since(&self, since: Option<LogPosition>) -> BackendFuture<'_, Option<PositionedExport>> {
        Box::pin(RemoteExport::begin_since(&self.member, since))
    }

    fn read_journal(&self, since: Option<JournalPosition>) -> BackendFuture<'_, JournalPage> {
        Box::pin(read_journal(&self.member, since))
    }

    fn import(&self, snapshot: Box<dyn Snapshot>) -> BackendFuture<'_, ()> {
        Box::pin(self.proposer.import(snapshot))
    }

    fn accept_shards(&self, is_home: bool) {
        self.member.role.accept_shards(is_home);
        if !is_home {
            // The lock of the view keeps the monitor from overwriting this with an earlier result.
            self.member.view.modify(|_| self.readiness.set_ready(true));
        }
    }

    fn require_shards(&self) -> BackendFuture<'_, ()> {
        Box::pin(require_shards(&self.member, &self.proposer))
    }

    /// The size of the leader's files.
    fn bytes(&self) -> BackendFuture<'_, Option<u64>> {
        Box::pin(async { Ok(self.member.view.borrow().leader_standing().map(|leader| leader.bytes)) })
    }

    fn outage(&self) -> Option<StoreError> {
        self.member.outage()
    }

    fn shortage(&self) -> Option<StoreError> {
        self.member.view.borrow().shortage().map(StoreError::unavailable)
    }

    fn room(&self) -> Option<u64> {
        self.member.view.borrow().room()
    }

    fn compact(&self) -> BackendFuture<'_, ()> {
        Box::pin(compact_all(&self.member))
    }

    fn upgrade(&self) -> BackendFuture<'_, ()> {
        Box::pin(async {
            match Request::new(&self.member, Operation::Upgrade, true).send().await {
                Ok((_, Reply::Done)) => Ok(()),
                Ok(_) => Err(unexpected()),
                Err(StoreError::Invalid(_)) => Err(StoreError::unavailable(
                    "the leader runs an earlier release of Throng; deploy this release on all voters first",
                )),
                Err(error) => Err(error),
            }
        })
    }

    fn replication(&self) -> Option<Replication> {
        Some(self.member.view.borrow().replication())
    }

    fn set_voters(&self, names: Vec<String>) -> BackendFuture<'_, ()> {
        Box::pin(self.change_voters(names))
    }

    fn start(&self) -> BackendFuture<'_, ()> {
        Box::pin(async {
            self.start_process().await.map_err(|error| match error {
                OpenRaftError::Damaged { .. } => StoreError::damaged(error),
                _ => StoreError::unavailable(error),
            })
        })
    }

    fn stop(&self) -> BackendFuture<'_, ()> {
        let ended = self.process.lock().as_ref().map(|(process, stop)| {
            stop.send_replace(true);
            self.member.node().wait(*process)
        });
        Box::pin(async {
            if let Some(ended) = ended {
                ended.await;
            }
            Ok(())
        })
    }
}

/// A store that is dropped without a stop ends as in a crash, which loses nothing.
impl Drop for RaftBackend {
    fn drop(&mut self) {
        if let Some((process, _)) = self.process.get_mut().take_if(|(_, stop)| !*stop.borrow()) {
            self.member.node().exit(process, Exit::Shutdown);
            if let Some(files) = self.member.end_voter() {
                files.release_soon();
            }
        }
    }
}

impl Drop for Release {
    fn drop(&mut self) {
        let Release(member, readiness) = self;
        if let Some(files) = member.end_voter() {
            files.release_soon();
        }
        member.port.stop_listening();
        member.view.modify(|view| view.set_closed(true, Instant::now()));
        readiness.set_ready(member.role.is_further_shard());
    }
}

impl fmt::Debug for RaftBackend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RaftBackend").field("location", &self.member.location).finish_non_exhaustive()
    }
}

async fn run(
    Release(member, readiness): &Release,
    proposer: &Proposer,
    files: Opened,
    mut should_stop: watch::Receiver<bool>,
) {
    let stop = pin!(async {
        // An error means that the back end was dropped.
        drop(should_stop.wait_for(|should_stop| *should_stop).await);
        drop(timeout(LAST_COMMIT_TIMEOUT, proposer.turn()).await);
    });
    tokio::select! {
        biased;
        () = voter::run(member, files, stop) => {}
        never = monitor::run(member, readiness) => match never {},
    }
}
