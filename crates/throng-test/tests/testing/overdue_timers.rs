//! No call or cast overtakes a timer that is due (U110).

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng::{ProcessId, prelude::*, store::Store};
use tokio::time::sleep;

const HOUR: Duration = Duration::from_secs(3_600);

#[derive(Default, Serialize, Deserialize)]
struct Auction {
    history: Vec<String>,
}

#[durable("auctions")]
impl Auction {
    #[call]
    fn plan(&mut self, timers: Vec<(String, u32)>, ctx: &mut Ctx<Self>) {
        for (name, hours) in timers {
            ctx.schedule(&name, HOUR * hours, Auction::MESSAGE.fire(name.clone()));
        }
    }

    #[cast]
    fn fire(&mut self, name: String, ctx: &mut Ctx<Self>) {
        match name.as_str() {
            "fails" => panic!("on purpose"),
            "repeats" => ctx.schedule(&name, Duration::ZERO, Auction::MESSAGE.fire(name.clone())),
            _ => self.history.push(name),
        }
    }

    #[cast]
    fn bid(&mut self) {
        self.history.push("bid".into());
    }

    #[call]
    fn history(&self) -> Vec<String> {
        self.history.clone()
    }
}

async fn start(store: &Store) -> (Durable<Auction>, ProcessId) {
    let auctions = Durable::<Auction>::new("auctions", store);
    let process = store.node().start(&auctions).await.unwrap().id();
    (auctions, process)
}

/// The timers of so many keys fell due while the program was down that the deliverer has a backlog.
async fn restarted_with(timers: &[(&str, u32)]) -> DurableVia<Auction> {
    let store = Store::in_memory(&Node::new("shop"));
    let (auctions, process) = start(&store).await;
    for key in 0..300 {
        auctions.via(key.to_string()).plan(vec![("close".into(), 1)]).await.unwrap();
    }
    let timers = timers.iter().map(|(name, hours)| ((*name).to_owned(), *hours)).collect();
    auctions.via("last".into()).plan(timers).await.unwrap();
    store.node().stop(process, Exit::Shutdown, None).await.unwrap();
    drop(auctions);
    sleep(5 * HOUR).await;
    start(&store).await.0.via("last".into())
}

#[tokio::test(start_paused = true)]
async fn u110_timers_that_fell_due_in_a_downtime_go_before_the_first_call_and_cast() {
    let timers = [("close", 3), ("remind", 2), ("pay", 9)];
    assert_eq!(restarted_with(&timers).await.history().await.unwrap(), ["remind", "close"]);

    let auction = restarted_with(&timers).await;
    auction.bid().unwrap();
    sleep(HOUR).await;
    assert_eq!(auction.history().await.unwrap(), ["remind", "close", "bid"]);
}

#[tokio::test(start_paused = true)]
async fn u110_a_timer_that_fails_or_keeps_setting_itself_holds_up_no_call() {
    for name in ["fails", "repeats"] {
        let auction = restarted_with(&[(name, 2), ("close", 3)]).await;
        for _ in 0..3 {
            assert_eq!(auction.history().await.unwrap(), ["close"], "{name}");
        }
    }
}
