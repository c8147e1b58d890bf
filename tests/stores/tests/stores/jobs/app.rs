//! An application on three nodes, which are numbered from 0.

use parking_lot::MutexGuard;
use throng::durable::{Announcements, Change};
use throng_test_support::backend::{StoreBackend, TestBackend};

use super::{
    proxy::{Proxy, ProxyState},
    *,
};
use crate::site::Site;

pub(crate) struct App {
    pub(crate) site: Site,
    pub(crate) stores: Vec<Store>,
    pub(crate) ledger: Ledger,
    /// What its workers get planted.
    pub(crate) fault: Option<PlantedFault>,
    proxies: [Arc<Mutex<ProxyState>>; 4],
    announcements: Announcements,
    workers: Mutex<Vec<ProcessId>>,
}

impl App {
    pub(crate) async fn new(kind: Kind) -> App {
        let site = Site::new(kind).await;
        for store in &site.stores {
            extend_lease(store);
        }
        App {
            stores: site.stores.clone(),
            site,
            ledger: Ledger::default(),
            fault: None,
            proxies: Default::default(),
            announcements: Announcements::default(),
            workers: Mutex::default(),
        }
    }

    /// Its nodes are not those of the store, so they can fail alone. A folder has only one node.
    pub(crate) async fn with_proxies(kind: Kind) -> App {
        let mut app = App::new(kind).await;
        app.stores.push(app.stores[0].clone());
        for node in 0..4 {
            app.boot(node);
        }
        app
    }

    /// For a paused clock.
    pub(crate) async fn simulated(fault: Option<PlantedFault>) -> App {
        let mut app = App::with_proxies(Kind::Memory).await;
        app.fault = fault;
        app
    }

    /// One node without leases, on which a paused clock passes days in a few polls.
    pub(crate) async fn alone() -> App {
        let mut app = App::new(Kind::Memory).await;
        app.stores = vec![Store::in_memory(&app.site.nodes[0]); 3];
        app
    }

    /// Replaces a node by a new node behind a proxy.
    pub(crate) fn boot(&mut self, node: usize) {
        self.proxies[node] = Arc::default();
        let proxy = Proxy {
            store: StoreBackend(self.site.stores[node % 3].clone()),
            announcements: self.announcements.clone(),
            state: self.proxies[node].clone(),
        };
        self.stores[node] = Store::new(&Node::new(["a", "b", "c", "test"][node]), TestBackend::new(proxy));
        extend_lease(&self.stores[node]);
        if !self.stores[node].is_shared() {
            self.stores = vec![self.stores[node].clone(); 4];
            self.proxies = std::array::from_fn(|_| self.proxies[node].clone());
        }
    }

    /// From now on, the node gets no hints of other nodes, and they get none of it.
    pub(crate) fn boot_without_hints(&mut self, node: usize) {
        self.announcements = Announcements::default();
        self.boot(node);
    }

    pub(crate) async fn crash(&self, node: usize) {
        self.proxy(node).is_cut = true;
        let node = self.node(node);
        while let Some(first) = node.processes().next() {
            for process in node.processes() {
                node.exit(process, Exit::Kill);
            }
            node.wait(first).await;
        }
    }

    pub(crate) fn proxy(&self, node: usize) -> MutexGuard<'_, ProxyState> {
        self.proxies[node].lock()
    }

    pub(crate) fn node(&self, node: usize) -> &Node {
        self.stores[node].node()
    }

    pub(crate) fn jobs(&self, node: usize) -> Jobs {
        Jobs::new(&self.stores[node])
    }

    /// The store of the test itself. With proxies, it has a fourth node, which never fails.
    pub(crate) fn store(&self) -> &Store {
        self.stores.last().unwrap()
    }

    pub(crate) fn now(&self) -> SystemTime {
        self.store().node().clock().system_time()
    }

    pub(crate) fn env(&self, node: usize) -> Env {
        Env { ledger: self.ledger.clone(), node, clock: self.store().node().clock() }
    }

    /// A worker for [`Task`].
    pub(crate) fn worker(&self, node: usize) -> Worker {
        let worker = Worker::new(&self.stores[node]).job::<Task>(self.env(node));
        match self.fault {
            Some(fault) => worker.plant(fault),
            None => worker,
        }
    }

    /// Returns when the worker has declared itself.
    pub(crate) async fn start_worker(&self, node: usize, worker: Worker) -> ProcessId {
        let space = Space::new(WORKERS);
        let newest = async || {
            let mut last = self.store().scan_reverse(&space, KeyRange::prefix([]), 1).await.unwrap();
            last.pop().map(|entry| entry.key)
        };
        let before = newest().await;
        let process = self.node(node).start(worker).await.unwrap().id();
        self.workers.lock().push(process);
        until("the worker is declared", async || newest().await > before).await;
        process
    }

    pub(crate) async fn start(&self, node: usize, queue: Queue) -> ProcessId {
        self.start_worker(node, self.worker(node).queue(queue)).await
    }

    pub(crate) async fn start_all(&self, queue: Queue) -> [ProcessId; 3] {
        [self.start(0, queue.clone()).await, self.start(1, queue.clone()).await, self.start(2, queue).await]
    }

    pub(crate) async fn stop(&self, worker: ProcessId) {
        self.node(0).stop(worker, Exit::Shutdown, None).await.unwrap();
    }

    /// The node that dispatches the default queue, on a paused clock.
    pub(crate) async fn dispatcher(&self) -> usize {
        sleep(MILLISECOND).await;
        let name = self.status().await.dispatcher.unwrap();
        (0..3).find(|node| self.node(*node).name() == name).unwrap()
    }

    pub(crate) async fn enqueue<J: Job>(&self, job: J) -> JobHandle<J> {
        Jobs::new(self.store()).enqueue(job).await.unwrap()
    }

    pub(crate) async fn enqueue_all(&self, tasks: impl IntoIterator<Item = Task>) -> Vec<JobHandle<Task>> {
        join_all(tasks.into_iter().map(|task| self.enqueue(task))).await
    }

    pub(crate) async fn show<J: Job>(&self, job: &JobHandle<J>) -> inspect::JobDetails {
        let job = inspect::JobRef { queue: J::QUEUE.into(), name: J::NAME.into(), id: job.id().into() };
        inspect::show(self.store(), &job).await.unwrap()
    }

    pub(crate) async fn errors(&self, job: &JobHandle<Task>) -> Vec<String> {
        self.show(job).await.errors.into_iter().map(|error| error.text).collect()
    }

    /// Of the default queue.
    pub(crate) async fn status(&self) -> inspect::QueueStatus {
        inspect::queues(self.store())
            .await
            .unwrap()
            .into_iter()
            .find(|queue| queue.name == "default")
            .unwrap()
    }

    #[track_caller]
    pub(crate) fn until_count(&self, state: JobState, count: u64) -> impl Future<Output = ()> {
        until("the queue counts the jobs", async move || self.status().await.count(state) == count)
    }

    /// The entries of the spaces of jobs, by space.
    pub(crate) async fn stored(&self) -> BTreeMap<String, Vec<Change>> {
        let mut snapshot = self.store().export().await.unwrap();
        let mut stored = BTreeMap::<_, Vec<_>>::new();
        while let Some(page) = snapshot.next_page().await.unwrap() {
            if page.space.name().starts_with(SPACES) && !page.changes.is_empty() {
                stored.entry(page.space.name().to_owned()).or_default().extend(page.changes);
            }
        }
        stored
    }

    /// The stored keys, except the records of queues and workers.
    pub(crate) async fn leftovers(&self) -> Vec<String> {
        let mut keys = Vec::new();
        for (space, changes) in self.stored().await {
            if space != QUEUES && space != WORKERS {
                keys.extend(changes.iter().map(|change| format!("{space} {}", change.key.escape_ascii())));
            }
        }
        keys
    }

    /// Compares the counts of all queues with the records and with the list, while no job changes.
    pub(crate) async fn assert_counts_equal_records(&self) {
        let queues = async || inspect::queues(self.store()).await.unwrap();
        until("the inboxes are empty", async || queues().await.iter().all(|queue| queue.requests == 0)).await;
        let mut records = Vec::new();
        for change in self.stored().await.remove(RECORDS).unwrap_or_default() {
            let key = String::from_utf8_lossy(&change.key);
            let [queue, name, id, ""] = Vec::from_iter(key.split('\0'))[..] else {
                panic!("the request {key:?} is in no inbox");
            };
            let job = inspect::JobRef { queue: queue.into(), name: name.into(), id: id.into() };
            records.push(inspect::show(self.store(), &job).await.unwrap().summary);
        }
        let mut counted = Vec::new();
        for queue in queues().await {
            for (state, count) in queue.counts {
                counted.extend(vec![(queue.name.clone(), state); count as usize]);
            }
        }
        assert_eq!(sorted(counted), sorted(records.iter().map(|job| (job.job.queue.clone(), job.state))));
        let listed = self.list(&inspect::Filter::default(), 100).await;
        assert_eq!(sorted(listed.iter().map(|job| &job.job)), sorted(records.iter().map(|job| &job.job)));
    }

    /// Follows all pages.
    pub(crate) async fn list(&self, filter: &inspect::Filter, page_size: usize) -> Vec<inspect::JobSummary> {
        let mut jobs = Vec::new();
        let mut after = None::<String>;
        loop {
            let page = inspect::list(self.store(), filter, after.as_deref(), page_size).await.unwrap();
            assert!(page.jobs.len() <= page_size);
            jobs.extend(page.jobs);
            after = page.next;
            if after.is_none() {
                return jobs;
            }
        }
    }
}

impl Drop for App {
    fn drop(&mut self) {
        for worker in self.workers.lock().iter() {
            self.node(0).exit(*worker, Exit::Kill);
        }
    }
}

/// On a real clock, a busy machine would lose leases of the default length.
fn extend_lease(store: &Store) {
    if !store.node().clock().is_virtual() {
        store.set_lease_time(HANG);
    }
}
