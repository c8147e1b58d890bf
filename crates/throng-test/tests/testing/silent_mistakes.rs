//! Mistakes that would give a wrong result without a message, and the correct code beside each.

use std::{future::pending, time::Duration};

use futures_util::TryStreamExt;
use serde::{Deserialize, Serialize};
use throng::{
    Defaults,
    breaker::{Breaker, TripPolicy},
    jobs::{Job, JobCtx, JobResult, Jobs, Worker},
    prelude::*,
    queries::{Collection, Index},
    store::Store,
    tables::SharedTable,
};
use throng_test_support::Log;
use tokio::time::{sleep, timeout};

const SECOND: Duration = Duration::from_secs(1);
const NUMBERS: Index<Shelf, u32> =
    Index::new("numbers", |shelf: &Shelf| shelf.numbers.iter().map(|number| (*number, ())).collect());
const ITEMS: Collection<Shelf, u32, ()> = Collection::new("items");

#[derive(Default, Serialize, Deserialize)]
struct Shelf {
    numbers: Vec<u32>,
}

#[durable("shelves", key = u32, indexes = [NUMBERS], collections = [ITEMS])]
impl Shelf {
    #[call]
    fn fill(&mut self, first: u32, ctx: &mut Ctx<Self>) {
        self.numbers = (first..first + 60).collect();
        for item in 0..101 {
            ctx.collection(&ITEMS).insert(item, ());
        }
    }

    #[call]
    async fn items(&self, limit: Option<usize>, ctx: &mut Ctx<Self>) -> usize {
        let mut range = ctx.collection(&ITEMS).range(0..);
        if let Some(limit) = limit {
            range = range.limit(limit);
        }
        range.page().await.unwrap().rows.len()
    }
}

struct Counter(SharedTable<u8, u8>);

impl GenServer for Counter {
    type Args = SharedTable<u8, u8>;

    async fn init(table: Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.load().await?;
        Ok(Counter(table))
    }
}

impl Persist for Counter {
    type State = ();

    fn state(&self) -> &() {
        &()
    }
}

#[server(durable = "counter")]
impl Counter {
    #[call]
    async fn count(&mut self, is_in_commit: bool, ctx: &mut Ctx<Self>) {
        match is_in_commit {
            true => ctx.put(&self.0, 1, 1),
            false => self.0.put(1, 2).await.unwrap(),
        }
    }
}

fn store() -> Store {
    Store::in_memory(&Node::new("shop").with_defaults(Defaults::V0_1_5))
}

async fn shelves(count: u32) -> Durable<Shelf, u32> {
    let store = store();
    let shelves = Durable::new("shelves", &store);
    store.node().start(&shelves).await.unwrap();
    for key in 0..count {
        shelves.via(key).fill(60 * key).await.unwrap();
    }
    shelves
}

#[tokio::test(start_paused = true)]
async fn u37_a_page_that_a_default_limit_has_cut_is_a_warning() {
    let (log, _guard) = Log::capture();
    let shelves = shelves(2).await;
    let all = shelves.query(&NUMBERS);
    for query in [all.clone().limit(100), all.clone().after(None), all.clone().range(..100_u32)] {
        assert_eq!(query.page().await.unwrap().rows.len(), 100);
    }
    assert_eq!(all.rows().try_collect::<Vec<_>>().await.unwrap().len(), 120);
    assert_eq!(shelves.via(0).items(Some(100)).await.unwrap(), 100);
    assert_eq!(log.lines_with("WARN"), [""; 0]);

    all.page().await.unwrap();
    shelves.via(0).items(None).await.unwrap();
    let [index, collection] = &log.lines_with("ends at a default limit")[..] else {
        panic!("{}", log.text())
    };
    assert!(index.contains("numbers") && collection.contains("items"));
}

#[tokio::test(start_paused = true)]
async fn u37_a_filtered_page_goes_on_to_its_first_match_unless_it_has_a_scan_limit() {
    let last = shelves(180).await.query(&NUMBERS).filter(|row| row.value == 10_799);
    assert_eq!(last.page().await.unwrap().rows.len(), 1);
    let limited = last.scan_limit(10_000).page().await.unwrap();
    assert!(limited.rows.is_empty() && limited.next.is_some());
}

#[tokio::test(start_paused = true)]
async fn u15_a_write_to_a_table_beside_the_commit_of_a_handler_is_a_warning() {
    let (log, _guard) = Log::capture();
    let store = store();
    let table = SharedTable::builder("totals").open(&store).await.unwrap();
    let args = table.clone();
    let counters = Durable::<Counter, String>::with_args("counters", &store, move |_| args.clone());
    store.node().start(&counters).await.unwrap();
    table.put(1, 0).await.unwrap();
    counters.via("a".into()).count(true).await.unwrap();
    assert_eq!(log.lines_with("WARN"), [""; 0]);
    counters.via("a".into()).count(false).await.unwrap();
    assert!(log.lines_with("outside of its commit")[0].contains("totals"));
}

#[tokio::test(start_paused = true)]
async fn o6_calls_that_hang_in_a_breaker_without_a_timeout_are_a_warning() {
    let (log, _guard) = Log::capture();
    let breaker = |name| Breaker::builder(name, TripPolicy::Consecutive(5)).build().unwrap();
    let hang = pending::<Result<(), ()>>;
    let [healthy, abandoned, stuck] = ["healthy", "abandoned", "stuck"].map(breaker);
    for _ in 0..20 {
        timeout(SECOND, healthy.run(hang())).await.unwrap_err();
        let slow = async {
            sleep(SECOND).await;
            Ok::<_, ()>(())
        };
        healthy.run(slow).await.unwrap();
        timeout(SECOND, abandoned.run(hang())).await.unwrap_err();
    }
    timeout(100 * SECOND, stuck.run(hang())).await.unwrap_err();
    let [first, second] = &log.lines_with("WARN")[..] else { panic!("{}", log.text()) };
    assert!(first.contains("abandoned") && second.contains("stuck"));
}

#[derive(Serialize, Deserialize)]
struct NewCharge {
    cents: u32,
    coupon: u32,
}

#[derive(Serialize, Deserialize)]
struct Charge {
    cents: u32,
}

macro_rules! charge_job {
    ($type:ty) => {
        impl Job for $type {
            const NAME: &str = "charge";
            type Env = ();
            type Output = ();

            async fn run(self, _: &(), _: &JobCtx) -> JobResult<()> {
                Ok(())
            }
        }
    };
}

charge_job!(NewCharge);
charge_job!(Charge);

#[tokio::test(start_paused = true)]
async fn h26_an_argument_that_the_worker_does_not_know_is_a_warning() {
    let (log, _guard) = Log::capture();
    let store = store();
    let jobs = Jobs::new(&store);
    let new = jobs.enqueue(NewCharge { cents: 1_000, coupon: 300 }).await.unwrap();
    let old = jobs.enqueue(Charge { cents: 1_000 }).await.unwrap();
    store.node().start(Worker::new(&store).job::<Charge>(())).await.unwrap();
    tokio::try_join!(new.result(), old.result()).unwrap();
    let [warning] = &log.lines_with("WARN")[..] else { panic!("{}", log.text()) };
    assert!(warning.contains("coupon"));
}
