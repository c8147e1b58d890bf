//! The builder of applications, `#[durable]` and `TestApp`.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng::app::{App, AppError, Config, Part, Parts};
use throng::jobs::{Job, JobCtx, JobResult, JobState, Jobs, Schedule};
use throng::prelude::*;
use throng::pubsub::{History, HistoryOptions};
use throng::web::axum::routing::get;
use throng::{durable::Singleton, flow::Flow, sql::Database, tables::SharedTable};
use throng_test::{TestApp, advance};

#[derive(Clone, Part)]
struct Services {
    carts: Durable<Cart>,
}

/// `#[server]` would give this name to the messages of both methods `add`.
#[derive(Serialize, Deserialize)]
struct Add(u64);

#[derive(Default, Serialize, Deserialize)]
struct Cart(u64);

#[durable("carts", key = u8, env = (Services, Durable<Stock>))]
impl Cart {
    #[call]
    fn add(&mut self, items: Add, ctx: &mut Ctx<Self>) -> u64 {
        let (_, stock) = ctx.env();
        ctx.post(&stock.via("tea".into()), Stock::MESSAGE.add(ctx.key()));
        self.0 += items.0;
        self.0
    }
}

#[derive(Default, Serialize, Deserialize)]
struct Stock(Vec<u8>);

#[durable("stock")]
impl Stock {
    #[cast]
    fn add(&mut self, cart: u8) {
        self.0.push(cart);
    }
}

#[derive(Serialize, Deserialize)]
struct Refill;

impl Job for Refill {
    const NAME: &str = "refill";
    type Env = Services;
    type Output = u64;

    async fn run(self, services: &Services, _: &JobCtx) -> JobResult<u64> {
        Ok(services.carts.via(1).add(Add(1)).await?)
    }
}

fn app() -> App<Services> {
    App::new("shop").job::<Refill>()
}

#[tokio::test(start_paused = true)]
async fn a_process_that_only_another_process_names_is_started() {
    let app = TestApp::start(app()).await;
    app.carts.via(7).add(Add(2)).await.unwrap();
    let mut stock = app.part::<Durable<Stock>>().watch(&"tea".into());
    advance(Duration::from_secs(5)).await;
    assert_eq!(stock.next().await.unwrap().unwrap().unwrap().0, [7]);
}

#[tokio::test(start_paused = true)]
async fn three_nodes_run_a_schedule_once_and_survive_a_crash() {
    let scheduled = || app().schedule("refill", Schedule::cron("* * * * *", "UTC"), Refill);
    let (mut cluster, [a, b, c]) = TestApp::cluster(scheduled).await;
    let mut cart = a.carts.watch(&1);
    while cart.next().await.unwrap().unwrap().is_none() {}
    advance(Duration::from_secs(10)).await;
    let owner = a.carts.node_of(&1).unwrap();
    assert_eq!(c.carts.node_of(&1).unwrap(), owner);

    cluster.crash(&owner).await;
    let survivor = if owner == "b" { c } else { b };
    assert_eq!(survivor.carts.via(1).add(Add(10)).await.unwrap(), 11);
}

#[derive(Deserialize)]
struct Limits {
    items: u64,
}

#[tokio::test(start_paused = true)]
async fn a_child_gets_the_settings_of_the_application() {
    const LIMIT: Name<Agent<u64>> = Name::new("limit");
    let app = app().settings::<Limits>().sources(|sources| sources.text("test", "app.items = 3"));
    let app = app.child(|limits: Config<Limits>| Agent::child(move || limits.items).name(LIMIT));
    let app = TestApp::start(app).await;
    assert_eq!(app.part::<Node>().via(LIMIT).get(|items| *items).await.unwrap(), 3);
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "add `.settings::<testing::app::Limits>()`")]
async fn settings_that_are_not_read_end_the_start() {
    TestApp::start(App::<Config<Limits>>::new("shop")).await;
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "add `.pages(client!(), layout)`")]
async fn views_without_a_layout_end_the_start() {
    TestApp::start(app().live(|live| live)).await;
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "ask only for the parts it uses")]
async fn parts_that_need_each_other_end_the_start() {
    #[derive(Clone)]
    struct Hen;

    impl Part for Hen {
        fn open(parts: &mut Parts) -> Result<Hen, AppError> {
            parts.get::<(Hen, ())>().map(|(hen, ())| hen)
        }
    }
    TestApp::start(App::<Hen>::new("farm")).await;
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "add `.job::<testing::app::Refill>()`")]
async fn a_job_that_was_not_added_fails_the_test() {
    let app = TestApp::start(App::<Jobs>::new("shop")).await;
    app.enqueue(Refill).await.unwrap();
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "rename the newer `#[record]` or `#[durable]`")]
async fn two_processes_of_one_name_end_the_start() {
    #[derive(Default, Serialize, Deserialize)]
    struct Basket(u64);

    #[durable("carts")]
    impl Basket {
        #[call]
        fn count(&self) -> u64 {
            self.0
        }
    }
    TestApp::start(App::<(Services, Durable<Basket>)>::new("shop")).await;
}

#[tokio::test(start_paused = true)]
async fn a_node_keeps_its_parts_when_the_test_drops_its_handle() {
    let (_cluster, [a, b, c]) = TestApp::cluster(app).await;
    drop((b, c));
    for key in 0..20 {
        assert_eq!(a.carts.via(key).add(Add(1)).await.unwrap(), 1);
    }
}

type Prices = SharedTable<String, u32>;

#[tokio::test(start_paused = true)]
async fn j38_a_shared_table_is_a_line() {
    let app = || App::<Prices>::new("shop").table(Prices::builder("prices"));
    let (_cluster, [a, b, _]) = TestApp::cluster(app).await;
    a.put("tea".into(), 3).await.unwrap();
    assert_eq!(b.get_latest(&"tea".to_owned()).await.unwrap(), Some(3));
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "add `.table(")]
async fn a_table_without_a_name_ends_the_start() {
    TestApp::start(App::<Prices>::new("shop")).await;
}

#[test]
#[should_panic(expected = "a value type of its own")]
fn two_tables_of_the_same_types_are_refused() {
    drop(app().table(Prices::builder("prices")).table(Prices::builder("stock")));
}

struct Invoices(u64);

impl GenServer for Invoices {
    type Args = ();

    async fn init((): (), ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Invoices(ctx.load().await?))
    }
}

impl Persist for Invoices {
    type State = u64;

    fn state(&self) -> &u64 {
        &self.0
    }
}

#[server(durable = "invoices")]
impl Invoices {
    #[call]
    fn next_number(&mut self) -> u64 {
        self.0 += 1;
        self.0
    }
}

#[tokio::test(start_paused = true)]
async fn j38_a_singleton_is_a_line_and_runs_on_one_node() {
    let app = || App::<Singleton<Invoices>>::new("shop").singleton::<Invoices, _>("invoices", |()| ());
    let (_cluster, nodes) = TestApp::cluster(app).await;
    for (node, number) in nodes.iter().zip(1..) {
        assert_eq!(node.next_number().await.unwrap(), number);
    }
    assert_eq!(nodes.iter().filter(|node| node.whereis().is_some()).count(), 1);
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "is stored as \"carts\" too")]
async fn a_singleton_with_the_name_of_a_durable_process_ends_the_start() {
    TestApp::start(app().singleton::<Invoices, _>("carts", |()| ())).await;
}

#[tokio::test(start_paused = true)]
async fn j38_a_pipeline_is_a_line() {
    let fill = |services: Services| {
        let add = move |items| services.carts.via(1).add(Add(items)).into_future();
        Flow::from_iter([1, 2, 3]).for_each(1, move |items| {
            let added = add(items);
            async { added.await.map(drop) }
        })
    };
    let app = TestApp::start(app().child(fill)).await;
    let mut cart = app.carts.watch(&1);
    while cart.next().await.unwrap().unwrap().is_none_or(|cart| cart.0 < 6) {}
}

#[tokio::test(start_paused = true)]
async fn j38_a_history_is_a_line() {
    let app = app().history(History::builder().topics("room:*", HistoryOptions::default()));
    let pubsub = TestApp::start(app).await.part::<PubSub>();
    assert!(pubsub.history().unwrap().keeps("room:lobby"));
}

#[tokio::test(start_paused = true)]
async fn j38_a_node_without_a_worker_enqueues_jobs_and_runs_none() {
    let app = TestApp::start(app().sources(|sources| sources.text("test", "jobs.worker = false"))).await;
    let job = app.part::<Jobs>().enqueue(Refill).await.unwrap();
    advance(Duration::from_secs(60)).await;
    assert_ne!(job.state().await.unwrap(), Some(JobState::Succeeded));
    assert_eq!(app.carts.via(1).add(Add(0)).await.unwrap(), 0);
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "set `database.url`")]
async fn a_database_without_a_url_ends_the_start() {
    TestApp::start(App::<Database>::new("shop")).await;
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "remove `.without_store()`")]
async fn j39_a_durable_process_needs_the_store() {
    TestApp::start(App::<Services>::new("shop").without_store()).await;
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "`store.voters` is set, but the application has no store")]
async fn j39_settings_of_a_store_need_the_store() {
    let app = App::<()>::new("shop").without_store();
    TestApp::start(app.sources(|sources| sources.text("test", "store.voters = ['a']"))).await;
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "remove `.without_listener()`")]
async fn j39_a_route_needs_the_listener() {
    TestApp::start(app().without_listener().route("/", get("Hello"))).await;
}
