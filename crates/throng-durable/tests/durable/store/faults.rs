//! Back ends with planted faults: what a store makes of them, and that the conformance suite notices them.

use std::{
    collections::HashMap,
    future::pending,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    time::Duration,
};

use futures_util::{FutureExt, future::join_all};
use parking_lot::Mutex;
use throng_durable::{
    Backend, BackendFuture, Entry, MemoryBackend, Outcome, Revision, Space, Store, StoreError, Transaction,
};
use throng_runtime::{Node, readiness};
use throng_test_support::{
    backend::{AnswerFuture, Hooks, Request, TestBackend},
    soon,
    store::history::check_linearizability,
};
use tokio::{
    task::yield_now,
    time::{Instant, sleep},
};

#[derive(Debug)]
enum Fault {
    /// `get` returns what the `get` before it should have returned.
    StaleReads(Mutex<HashMap<Vec<u8>, Option<Entry>>>),
    IgnoresConditionsOfWrites,
    ChecksAlwaysHold,
    Fails(StoreError),
    Reports(Vec<Outcome>),
    NeverSyncs,
    PanicsOnce(AtomicBool),
    SyncTakes(Duration),
}

#[derive(Debug)]
struct Faulty(MemoryBackend, Arc<Fault>);

impl Hooks for Faulty {
    fn inner(&self) -> &dyn Backend {
        &self.0
    }

    fn around<'a>(&'a self, request: Request<'a>, answer: AnswerFuture<'a>) -> AnswerFuture<'a> {
        let (Request::Get(_, key), Fault::StaleReads(cache)) = (request, &*self.1) else { return answer };
        Box::pin(async move {
            let mut answer = answer.await?;
            let entry = answer.entry();
            *entry = cache.lock().insert(key.into(), entry.take()).flatten();
            Ok(answer)
        })
    }

    fn location(&self) -> String {
        "faulty".to_owned()
    }

    fn commit(&self, mut batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        Box::pin(async move {
            match (&*self.1, batch[0].is_check()) {
                (Fault::IgnoresConditionsOfWrites, false) | (Fault::ChecksAlwaysHold, true) => {
                    for transaction in batch.iter_mut() {
                        transaction.conditions.clear();
                    }
                }
                (Fault::Fails(error), _) => return Err(error.clone()),
                (Fault::Reports(outcomes), _) => return Ok(outcomes.clone()),
                (Fault::NeverSyncs, false) => pending().await,
                (Fault::SyncTakes(time), false) => sleep(*time).await,
                (Fault::PanicsOnce(has_panicked), _) => assert!(has_panicked.swap(true, SeqCst), "planted"),
                _ => {}
            }
            self.0.commit(batch).await
        })
    }
}

fn store(fault: impl Into<Arc<Fault>>) -> Store {
    Store::new(&Node::new("test"), TestBackend::new(Faulty(MemoryBackend::new(), fault.into())))
}

fn write() -> Transaction {
    Transaction::new().put(&Space::new("carts"), "alice", "tea")
}

#[tokio::test]
async fn u3_control_the_check_for_linearizability_finds_planted_faults() {
    for fault in
        [Fault::StaleReads(Mutex::default()), Fault::IgnoresConditionsOfWrites, Fault::ChecksAlwaysHold]
    {
        let name = format!("{fault:?}");
        assert!(check_linearizability(&store(fault), 0).await.is_err(), "{name}");
    }
}

#[tokio::test]
async fn u3_a_check_does_not_wait_behind_a_write() {
    let store = store(Fault::NeverSyncs);
    assert_eq!(store.commit(write()).now_or_never(), None);
    yield_now().await;
    let check = Transaction::new().require(&Space::new("carts"), "alice", None);
    assert_eq!(soon("the check ends", store.commit(check)).await, Ok(vec![]));
}

#[tokio::test]
async fn u5_an_error_of_the_back_end_reaches_its_whole_batch() {
    for error in [StoreError::unavailable("the disk is full"), StoreError::unconfirmed("the sync failed")] {
        let store = store(Fault::Fails(error.clone()));
        assert_eq!(join_all([write(), write()].map(|write| store.commit(write))).await, vec![Err(error); 2]);
    }
}

#[tokio::test]
async fn u5_a_panic_of_the_back_end_leaves_its_batch_unconfirmed_and_the_store_working() {
    let store = store(Fault::PanicsOnce(AtomicBool::new(false)));
    assert!(matches!(store.commit(write()).await, Err(StoreError::Unconfirmed(_))));
    store.commit(write()).await.unwrap();
}

#[tokio::test]
async fn u63_an_impossible_outcome_is_not_acknowledged_and_stops_the_store() {
    let replacement = || write().require(&Space::new("carts"), "alice", Some(Revision(7)));
    for (transaction, outcomes, invariant) in [
        (write(), vec![], "one outcome for each transaction"),
        (write(), vec![Outcome::Applied(vec![])], "one revision for each write"),
        (write(), vec![Outcome::Conflict], "has no conflict"),
        (replacement(), vec![Outcome::Applied(vec![Revision(7)])], "7 follows 7"),
    ] {
        let node = Node::new("test");
        let store = Store::new(
            &node,
            TestBackend::new(Faulty(MemoryBackend::new(), Fault::Reports(outcomes).into())),
        );
        let error = store.commit(transaction).await.unwrap_err();
        assert!(matches!(&error, StoreError::Unconfirmed(cause) if cause.contains(invariant)), "{error}");
        let outage = store.outage().unwrap();
        assert!(matches!(&outage, StoreError::Unavailable(cause) if cause.contains(invariant)), "{outage}");
        assert_eq!(store.commit(write()).await, Err(outage));
        assert_eq!(readiness::failing(&node), ["store invariants"]);
    }
}

/// The committing process kept its handle until after its answer, so a file was sometimes still locked.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_last_handle_releases_the_back_end_right_after_a_commit() {
    let fault = Arc::new(Fault::ChecksAlwaysHold);
    for _ in 0..2_000 {
        store(fault.clone()).commit(write()).await.unwrap();
        assert_eq!(Arc::strong_count(&fault), 1);
    }
}

/// The second caller arrives during the first sync. They used to take turns from then on, with a sync for
/// each commit.
#[tokio::test(start_paused = true)]
async fn u4_callers_that_commit_again_at_once_share_their_syncs() {
    let sync = Duration::from_millis(10);
    let (store, began) = (&store(Fault::SyncTakes(sync)), Instant::now());
    let commit_20_times = async |key: u8| {
        sleep(sync / 2 * key.into()).await;
        for _ in 0..20 {
            store.commit(Transaction::new().put(&Space::new("carts"), [key], "")).await.unwrap();
        }
    };
    join_all([0, 1].map(commit_20_times)).await;
    assert_eq!(began.elapsed(), sync * 21);
}

/// Callers on other nodes come back later than the committer's yields.
#[tokio::test(start_paused = true)]
async fn u4_under_load_a_batch_waits_a_millisecond_for_its_callers_and_a_lone_caller_never_waits() {
    let sync = Duration::from_millis(10);
    let store = &store(Fault::SyncTakes(sync));
    let commit_20_times = async |caller: u32| {
        sleep(sync / 2 * (caller % 2)).await;
        for _ in 0..20 {
            store.commit(write()).await.unwrap();
            for _ in 0..30 {
                yield_now().await;
            }
        }
    };
    let began = Instant::now();
    join_all((0..16).map(commit_20_times)).await;
    assert_eq!(began.elapsed(), sync * 21 + Duration::from_millis(1), "only the last batch waits in vain");

    sleep(sync).await;
    let began = Instant::now();
    commit_20_times(0).await;
    assert_eq!(began.elapsed(), sync * 20);
}
