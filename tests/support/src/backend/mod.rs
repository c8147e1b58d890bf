//! Back ends that delay, cut or count.
//!
//! A [`Link`] does that for any store. A test with special faults implements [`Hooks`], and opens its store
//! on a [`TestBackend`].

mod adapters;
mod link;

use std::{any::Any, fmt::Debug, sync::Arc};

use throng_durable::{
    __private::{JournalPage, JournalPosition},
    Announcements, Backend, BackendFuture, Entry, FeedPage, KeyRange, Outcome, Replication, Revision,
    Snapshot, Space, StoreError, StoreId, Transaction,
};

pub(crate) use self::adapters::OnlyScans;
pub use self::{
    adapters::StoreBackend,
    link::{Faults, Held, Link, Operation, drop_conditions_of_repairs},
};

/// Passes each request through [`Hooks`] to another back end.
#[derive(Clone, Debug)]
pub struct TestBackend(Arc<dyn Hooks>);

/// What a test changes about a back end.
///
/// The methods from `outage` on have the defaults of [`Backend`], and do not ask the inner back end.
pub trait Hooks: Debug + Send + Sync + 'static {
    /// The back end that has the data.
    fn inner(&self) -> &dyn Backend;

    /// Surrounds each request. The inner back end gets the request when `answer` is first polled.
    fn around<'a>(&'a self, _request: Request<'a>, answer: AnswerFuture<'a>) -> AnswerFuture<'a> {
        answer
    }

    /// Applies a batch, within [`around`](Hooks::around).
    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        self.inner().commit(batch)
    }

    /// Whether reverse scans and counts are made of forward scans, as by the defaults of [`Backend`].
    fn has_only_scans(&self) -> bool {
        false
    }

    /// See [`Backend::id`].
    fn id(&self) -> StoreId {
        self.inner().id()
    }

    /// See [`Backend::location`].
    fn location(&self) -> String {
        self.inner().location()
    }

    /// See [`Backend::set_voters`].
    fn set_voters(&self, names: Vec<String>) -> BackendFuture<'_, ()> {
        self.inner().set_voters(names)
    }

    /// See [`Backend::outage`].
    fn outage(&self) -> Option<StoreError> {
        None
    }

    /// See [`Backend::shortage`].
    fn shortage(&self) -> Option<StoreError> {
        None
    }

    /// See [`Backend::is_shared`].
    fn is_shared(&self) -> bool {
        true
    }

    /// See [`Backend::commits_in_parallel`].
    fn commits_in_parallel(&self) -> bool {
        false
    }

    /// See [`Backend::announcements`].
    fn announcements(&self) -> Announcements {
        Announcements::default()
    }

    /// See [`Backend::announce`].
    fn announce(&self, _name: &str, _position: Revision) {}

    /// See [`Backend::replication`].
    fn replication(&self) -> Option<Replication> {
        None
    }
}

/// A call of a [`Backend`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "each variant is named after its method")]
pub enum Request<'a> {
    Commit,
    Get(&'a Space, &'a [u8]),
    Scan(&'a Space),
    ScanReverse(&'a Space),
    Count(&'a Space),
    ReadFeeds,
    Export,
    Import,
}

/// The value that the method of a [`Request`] returns.
#[derive(Debug)]
pub struct Answer(Box<dyn Any + Send>);

/// The result of a [`Request`].
pub type AnswerFuture<'a> = BackendFuture<'a, Answer>;

impl TestBackend {
    /// Makes a back end with these hooks.
    pub fn new(hooks: impl Hooks) -> TestBackend {
        TestBackend(Arc::new(hooks))
    }

    fn pass<'a, T: Send + 'static>(
        &'a self,
        request: Request<'a>,
        call: impl FnOnce() -> BackendFuture<'a, T> + Send + 'a,
    ) -> BackendFuture<'a, T> {
        let answer = self.0.around(request, Box::pin(async move { Ok(Answer(Box::new(call().await?))) }));
        Box::pin(async move { Ok(*answer.await?.0.downcast::<T>().unwrap()) })
    }

    fn only_scans(&self) -> OnlyScans {
        OnlyScans { backend: Box::new(self.clone()), limit_max: usize::MAX }
    }
}

impl Backend for TestBackend {
    fn id(&self) -> StoreId {
        self.0.id()
    }

    fn location(&self) -> String {
        self.0.location()
    }

    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        self.pass(Request::Commit, move || self.0.commit(batch))
    }

    fn get<'a>(&'a self, space: &'a Space, key: &'a [u8]) -> BackendFuture<'a, Option<Entry>> {
        self.pass(Request::Get(space, key), move || self.0.inner().get(space, key))
    }

    fn scan<'a>(&'a self, space: &'a Space, range: KeyRange, limit: usize) -> BackendFuture<'a, Vec<Entry>> {
        self.pass(Request::Scan(space), move || self.0.inner().scan(space, range, limit))
    }

    fn scan_reverse<'a>(
        &'a self,
        space: &'a Space,
        range: KeyRange,
        limit: usize,
    ) -> BackendFuture<'a, Vec<Entry>> {
        if self.0.has_only_scans() {
            return Box::pin(async move { self.only_scans().scan_reverse(space, range, limit).await });
        }
        self.pass(Request::ScanReverse(space), move || self.0.inner().scan_reverse(space, range, limit))
    }

    fn count<'a>(&'a self, space: &'a Space, range: KeyRange, max: usize) -> BackendFuture<'a, usize> {
        if self.0.has_only_scans() {
            return Box::pin(async move { self.only_scans().count(space, range, max).await });
        }
        self.pass(Request::Count(space), move || self.0.inner().count(space, range, max))
    }

    fn read_feeds(&self, feeds: Vec<(Space, Revision)>, limit: usize) -> BackendFuture<'_, Vec<FeedPage>> {
        self.pass(Request::ReadFeeds, move || self.0.inner().read_feeds(feeds, limit))
    }

    fn export(&self) -> BackendFuture<'_, Box<dyn Snapshot>> {
        self.pass(Request::Export, move || self.0.inner().export())
    }

    fn read_journal(&self, since: Option<JournalPosition>) -> BackendFuture<'_, JournalPage> {
        self.pass(Request::ReadFeeds, move || self.0.inner().read_journal(since))
    }

    fn import(&self, snapshot: Box<dyn Snapshot>) -> BackendFuture<'_, ()> {
        self.pass(Request::Import, move || self.0.inner().import(snapshot))
    }

    fn outage(&self) -> Option<StoreError> {
        self.0.outage()
    }

    fn shortage(&self) -> Option<StoreError> {
        self.0.shortage()
    }

    fn is_shared(&self) -> bool {
        self.0.is_shared()
    }

    fn commits_in_parallel(&self) -> bool {
        self.0.commits_in_parallel()
    }

    fn announcements(&self) -> Announcements {
        self.0.announcements()
    }

    fn announce(&self, name: &str, position: Revision) {
        self.0.announce(name, position);
    }

    fn replication(&self) -> Option<Replication> {
        self.0.replication()
    }

    fn set_voters(&self, names: Vec<String>) -> BackendFuture<'_, ()> {
        self.0.set_voters(names)
    }

    fn accept_shards(&self, is_home: bool) {
        self.0.inner().accept_shards(is_home);
    }

    fn require_shards(&self) -> BackendFuture<'_, ()> {
        self.0.inner().require_shards()
    }
}

impl Answer {
    /// The entry of a `get`.
    pub fn entry(&mut self) -> &mut Option<Entry> {
        self.0.downcast_mut().expect("the request is a `get`")
    }

    /// The entries of a `get`, or of a scan in either direction.
    pub fn entries(&mut self) -> &mut [Entry] {
        if self.0.is::<Option<Entry>>() {
            return self.entry().as_mut_slice();
        }
        self.0.downcast_mut::<Vec<Entry>>().expect("the request is a `get` or a scan")
    }
}
