//! Exclusive processes, permanent processes and singletons (U21 to U23). The nodes share a store, but no
//! cluster.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng::{
    durable::{KeyRange, Space, Store},
    prelude::*,
};
use throng_test_support::{HANG, backend::Link, eventually, until};
use tokio::time::{Instant, sleep};

use crate::site::{Kind, Site};

on_each_back_end!(
    u22_each_start_of_an_exclusive_process_gets_a_higher_token,
    u23_permanent_processes_start_without_messages_after_the_end_of_all_nodes,
);
on_each_back_end!(shared:
    u21_a_holder_that_is_cut_off_is_killed_before_another_node_takes_over,
    u22_a_stop_hands_the_process_over_and_other_nodes_name_its_holder,
    u22_a_claim_whose_answer_is_lost_blocks_nobody,
    u22_a_later_claim_fences_the_commits_of_an_earlier_holder,
);

/// The starts and ends of all processes.
#[derive(Clone, Default)]
pub(crate) struct Runs(Arc<Mutex<Vec<Run>>>);

#[derive(Clone, Debug)]
struct Run {
    node: String,
    token: u64,
    began: Instant,
    ended: Option<Instant>,
}

pub(crate) struct Job {
    count: u32,
    runs: Runs,
    index: usize,
}

impl GenServer for Job {
    type Args = Runs;

    async fn init(runs: Runs, ctx: &mut Ctx<Self>) -> Init<Self> {
        let (count, mut all) = (ctx.load().await?, runs.0.lock());
        let (node, index) = (ctx.node().name().to_owned(), all.len());
        all.push(Run { node, token: ctx.fencing_token(), began: Instant::now(), ended: None });
        Ok(Job { count, runs: runs.clone(), index })
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        self.runs.0.lock()[self.index].ended = Some(Instant::now());
    }
}

impl Persist for Job {
    type State = u32;

    fn state(&self) -> &u32 {
        &self.count
    }
}

#[server(durable = "test.job")]
impl Job {
    #[call]
    pub(crate) fn count(&mut self) -> u32 {
        self.count += 1;
        self.count
    }

    #[call]
    pub(crate) fn crash(&self) {
        panic!("planted")
    }
}

impl Runs {
    /// The nodes of the processes that run.
    pub(crate) fn running(&self) -> Vec<String> {
        self.0.lock().iter().filter(|run| run.ended.is_none()).map(|run| run.node.clone()).collect()
    }

    pub(crate) async fn until_running_on(&self, node: &str) {
        eventually("the process runs", || self.running() == [node]).await;
    }

    /// Checks that the runs follow each other, with growing tokens. Returns their number.
    pub(crate) fn assert_exclusive(&self) -> usize {
        let runs = self.0.lock().clone();
        let follows = |pair: &[Run]| {
            pair[0].token < pair[1].token && pair[0].ended.is_some_and(|end| end <= pair[1].began)
        };
        assert!(runs.windows(2).all(follows), "{runs:#?}");
        runs.len()
    }

    pub(crate) async fn start(&self, node: &Node, store: &Store) -> (Singleton<Job>, ProcessId) {
        let job = Singleton::<Job>::new("job", store, self.clone());
        let host = node.start(&job).await.unwrap().id();
        (job, host)
    }

    fn exclusive(&self, store: &Store) -> Durable<Job, u32> {
        let runs = self.clone();
        Durable::with_args("jobs", store, move |_| runs.clone()).exclusive()
    }
}

async fn entries(store: &Store, space: &'static str) -> usize {
    store.scan(&Space::new(space), KeyRange::prefix([]), 99).await.unwrap().len()
}

async fn u22_each_start_of_an_exclusive_process_gets_a_higher_token(kind: Kind) {
    let (site, runs) = (Site::new(kind).await, Runs::default());
    let (job, host) = runs.start(&site.nodes[0], &site.stores[0]).await;
    for count in 1..=3 {
        assert_eq!(job.count().timeout(HANG).await.unwrap(), count);
        assert!(job.crash().timeout(HANG).await.is_err());
        eventually("it starts again without a message", || runs.assert_exclusive() > count as usize).await;
    }
    assert_eq!(job.node().await, Ok(Some("a".into())));
    assert_eq!(entries(&site.stores[0], "throng.leases").await > 0, kind != Kind::Folder);
    site.nodes[0].stop(host, Exit::Shutdown, None).await.unwrap();
    until("nothing is left", async || {
        entries(&site.stores[0], "throng.claims").await + entries(&site.stores[0], "throng.leases").await == 0
    })
    .await;
}

/// Akka #22868: remembered entities do not start after a restart of the whole cluster.
async fn u23_permanent_processes_start_without_messages_after_the_end_of_all_nodes(kind: Kind) {
    let (site, runs) = (Site::new(kind).await, Runs::default());
    let before = runs.exclusive(&site.stores[0]).passivate_after(Duration::from_millis(1));
    let host = site.nodes[0].start(&before).await.unwrap();
    for key in [1, 2, 3] {
        before.start_permanent(&key).await.unwrap();
    }
    assert_eq!(before.via(2).count().timeout(HANG).await.unwrap(), 1);
    eventually("all run", || runs.running().len() == 3).await;
    before.stop_permanent(&3).await.unwrap();
    eventually("one has ended", || before.whereis(&3).is_none()).await;
    site.nodes[0].stop(host, Exit::Shutdown, None).await.unwrap();
    assert!(runs.running().is_empty());

    let after = runs.exclusive(&site.stores[1]);
    site.nodes[1].start(&after).await.unwrap();
    eventually("two run again", || after.whereis(&1).and(after.whereis(&2)).is_some()).await;
    assert_eq!((after.via(2).count().timeout(HANG).await.unwrap(), after.count()), (2, 2));
}

/// Oban #1488: a node believes in its lost lease. oban-py #32: two programs with one name share a lease.
async fn u21_a_holder_that_is_cut_off_is_killed_before_another_node_takes_over(kind: Kind) {
    let (site, runs, twin) = (Site::new(kind).await, Runs::default(), Node::new("a"));
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    let (first, _) = runs.start(&site.nodes[0], &store).await;
    assert_eq!(first.count().timeout(HANG).await.unwrap(), 1);
    let (second, _) = runs.start(&twin, &Link::to(&site.stores[1], &twin).1).await;
    link.set(|faults| faults.is_cut = true);
    assert_eq!(second.count().timeout(HANG).await.unwrap(), 2);
    assert!(runs.assert_exclusive() >= 2 && first.whereis().is_none());
}

/// Akka #31715: a singleton that moves does not release its lease.
async fn u22_a_stop_hands_the_process_over_and_other_nodes_name_its_holder(kind: Kind) {
    let (site, runs) = (Site::new(kind).await, Runs::default());
    // Another exclusive process keeps the lease of the first node alive.
    let other = Runs::default().exclusive(&site.stores[0]);
    site.nodes[0].start(&other).await.unwrap();
    other.via(0).count().timeout(HANG).await.unwrap();
    let (_first, host) = runs.start(&site.nodes[0], &site.stores[0]).await;
    runs.until_running_on("a").await;
    let (second, _) = runs.start(&site.nodes[1], &site.stores[1]).await;
    until("the error names the holder", async || {
        let result = second.count().timeout(Duration::from_millis(600)).await;
        runs.running() != ["a"] || result.is_err_and(|error| error.to_string().contains("runs on node a,"))
    })
    .await;
    site.nodes[0].stop(host, Exit::Shutdown, None).await.unwrap();
    runs.until_running_on("b").await;
    runs.assert_exclusive();
}

async fn u22_a_claim_whose_answer_is_lost_blocks_nobody(kind: Kind) {
    let site = Site::new(kind).await;
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    let jobs = Runs::default().exclusive(&store);
    site.nodes[0].start(&jobs).await.unwrap();
    jobs.via(0).count().timeout(HANG).await.unwrap();
    for (key, space) in [(1, "throng.claims"), (2, "throng.leases")] {
        link.set(|faults| faults.loses_answer_in = Some(space));
        assert_eq!(jobs.via(key).count().timeout(HANG).await.unwrap(), 1);
    }
}

/// The test removes the claim, as a clock that is far too fast would.
async fn u22_a_later_claim_fences_the_commits_of_an_earlier_holder(kind: Kind) {
    let (site, runs) = (Site::new(kind).await, Runs::default());
    let (first, _) = runs.start(&site.nodes[0], &site.stores[0]).await;
    assert_eq!(first.count().timeout(HANG).await.unwrap(), 1);
    let (claims, store) = (Space::new("throng.claims"), &site.stores[1]);
    store.commit(throng::durable::Transaction::new().remove(&claims, "job\0\"job\"")).await.unwrap();
    let (second, _) = runs.start(&site.nodes[1], store).await;
    eventually("the second runs", || second.whereis().is_some() || runs.0.lock().len() > 1).await;
    let stale = first.whereis();
    let _ = first.count().timeout(Duration::from_millis(600)).await;
    eventually("the first has ended", || stale.is_none() || first.whereis() != stale).await;
}

/// The answers take a second, so a lease that counted from them would still be in use when it is revoked.
#[tokio::test(start_paused = true)]
async fn u21_a_lease_outlasts_an_election_and_is_taken_over_within_4_seconds() {
    let (site, runs) = (Site::new(Kind::Memory).await, Runs::default());
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    let _first = runs.start(&site.nodes[0], &store).await;
    runs.until_running_on("a").await;
    let _second = runs.start(&site.nodes[1], &site.stores[1]).await;
    for is_cut in [true, false, true, false] {
        link.set(|faults| faults.is_cut = is_cut);
        sleep(Duration::from_millis(2_000)).await;
    }
    link.set(|faults| faults.delay = Duration::from_millis(600));
    sleep(Duration::from_secs(60)).await;
    assert_eq!(runs.assert_exclusive(), 1);

    link.set(|faults| faults.is_cut = true);
    let cut_at = Instant::now();
    runs.until_running_on("b").await;
    assert!(runs.assert_exclusive() == 2 && cut_at.elapsed() <= Duration::from_millis(4_000));
}

#[tokio::test(start_paused = true)]
async fn u23_a_permanent_process_that_cannot_start_is_tried_again_with_pauses() {
    struct Broken;
    impl GenServer for Broken {
        type Args = Arc<Mutex<u32>>;

        async fn init(starts: Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
            *starts.lock() += 1;
            Err(Exit::other("planted").into())
        }
    }
    impl Persist for Broken {
        type State = ();

        fn state(&self) -> &() {
            &()
        }
    }
    #[server(durable = "test.broken")]
    impl Broken {
        #[call]
        pub(crate) fn ping(&self) {}
    }

    let (node, starts) = (Node::new("a"), Arc::new(Mutex::new(0)));
    let broken = Singleton::<Broken>::new("broken", &Store::in_memory(&node), starts.clone());
    node.start(&broken).await.unwrap();
    sleep(Duration::from_secs(100)).await;
    assert!((25..40).contains(&*starts.lock()), "{starts:?}");
    assert!(broken.ping().await.unwrap_err().to_string().contains("planted"));
}

#[tokio::test(start_paused = true)]
async fn u21_a_commit_that_waits_for_a_lock_costs_no_lease() {
    let (site, runs) = (Site::new(Kind::Memory).await, Runs::default());
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    let (job, _) = runs.start(&site.nodes[0], &store).await;
    link.set(|faults| faults.blocks_writes_to = Some("throng.processes"));
    assert_eq!((job.count().timeout(HANG).await.unwrap(), runs.assert_exclusive()), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn u21_after_a_short_outage_a_node_does_not_wait_for_its_own_lost_lease() {
    let (site, runs) = (Site::new(Kind::Memory).await, Runs::default());
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    // A commit of 1.2 s is slow, but fast enough for a lease.
    link.set(|faults| faults.delay = Duration::from_millis(600));
    let _job = runs.start(&site.nodes[0], &store).await;
    sleep(Duration::from_secs(20)).await;
    assert_eq!((runs.assert_exclusive(), runs.running().len()), (1, 1));

    link.set(|faults| faults.is_cut = true);
    eventually("it is killed", || runs.running().is_empty()).await;
    link.set(|faults| (faults.is_cut, faults.delay) = (false, Duration::ZERO));
    let back_at = Instant::now();
    runs.until_running_on("a").await;
    assert!(back_at.elapsed() < Duration::from_millis(700) && runs.assert_exclusive() == 2);
}

#[tokio::test(start_paused = true)]
async fn u21_other_nodes_respect_a_longer_lease() {
    let (site, runs) = (Site::new(Kind::Memory).await, Runs::default());
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    store.set_lease_time(Duration::from_secs(18));
    link.set(|faults| faults.delay = Duration::from_secs(2));
    let _first = runs.start(&site.nodes[0], &store).await;
    runs.until_running_on("a").await;
    let _second = runs.start(&site.nodes[1], &site.stores[1]).await;
    sleep(Duration::from_secs(60)).await;
    assert_eq!(runs.assert_exclusive(), 1);
    link.set(|faults| faults.is_cut = true);
    runs.until_running_on("b").await;
    assert_eq!(runs.assert_exclusive(), 2);
}
