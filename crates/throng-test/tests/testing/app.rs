//! The builder of applications, `#[durable]` and `TestApp`.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng::app::{App, AppError, Config, Part, Parts};
use throng::jobs::{Job, JobCtx, JobResult, Schedule};
use throng::prelude::*;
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
    let app = TestApp::start(App::<throng::jobs::Jobs>::new("shop")).await;
    app.enqueue(Refill).await.unwrap();
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "rename the newer `#[durable]`")]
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
