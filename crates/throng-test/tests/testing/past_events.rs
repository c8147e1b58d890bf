//! What a deploy does with the events and snapshots that are stored already (U111, U112).

use std::{
    sync::{Arc, Mutex},
    time::{Duration, UNIX_EPOCH},
};

use serde::{Deserialize, Serialize};
use throng::{
    Defaults, ProcessId,
    events::{Aggregate, Aggregates, Commands, Decide, Projector},
    prelude::*,
    store::Store,
};
use throng_test_support::Log;
use tokio::time::sleep;

const MINUTE: Duration = Duration::from_secs(60);

/// Each deposit counts `FACTOR` times.
#[derive(Default, Serialize, Deserialize)]
struct Account<const FACTOR: u64>(u64);

#[derive(Serialize, Deserialize)]
struct Deposit(u64);

impl<const FACTOR: u64> Aggregate for Account<FACTOR> {
    const KIND: &'static str = "account";
    type Event = Deposit;

    fn apply(&mut self, Deposit(cents): &Deposit) {
        self.0 += FACTOR * cents;
    }

    fn commands(commands: &mut Commands<'_, Self>) {
        commands.add::<Deposit>();
    }
}

/// A deposit of nothing is rejected with the balance.
impl<const FACTOR: u64> Decide<Deposit> for Account<FACTOR> {
    const NAME: &'static str = "deposit";
    type Rejection = u64;

    fn decide(&self, deposit: Deposit) -> Result<Vec<Deposit>, u64> {
        if deposit.0 == 0 { Err(self.0) } else { Ok(vec![deposit]) }
    }
}

async fn start<const FACTOR: u64>(store: &Store) -> (Aggregates<Account<FACTOR>>, ProcessId) {
    let accounts = Aggregates::new(store);
    let process = store.node().start(&accounts).await.unwrap().id();
    (accounts, process)
}

/// The deposits that a handler gets which is deployed between a deposit of 1 and one of 2.
async fn handled(defaults: Defaults, configure: fn(Projector, &Node) -> Projector) -> Vec<u64> {
    let node = Node::new("bank").with_defaults(defaults);
    let (accounts, _) = start::<1>(&Store::in_memory(&node)).await;
    accounts.dispatch("ada", Deposit(1)).await.unwrap().unwrap();
    sleep(MINUTE).await;
    let handled = Arc::new(Mutex::new(Vec::new()));
    let seen = handled.clone();
    let handler = Projector::handler("mails", &accounts, move |recorded, _| {
        seen.lock().unwrap().push(recorded.event.0);
        Ok(())
    });
    node.start(&configure(handler, &node)).await.unwrap();
    sleep(MINUTE).await;
    accounts.dispatch("ada", Deposit(2)).await.unwrap().unwrap();
    sleep(MINUTE).await;
    handled.lock().unwrap().clone()
}

#[tokio::test(start_paused = true)]
async fn u111_a_new_event_handler_waits_until_it_is_told_what_to_do_with_past_events() {
    let (log, _guard) = Log::capture();
    let new = Defaults::V0_1_5;
    assert_eq!(handled(new, |handler, node| handler.since(node.clock().system_time())).await, [2]);
    assert_eq!(handled(new, |handler, _| handler.since(UNIX_EPOCH)).await, [1, 2]);
    assert_eq!(log.lines_with("WARN"), [""; 0]);

    assert_eq!(handled(Defaults::V0_1_4, |handler, _| handler).await, [1, 2]);
    assert_eq!(log.lines_with("it acts on all past events").len(), 1);
    assert_eq!(handled(new, |handler, _| handler).await, [0; 0]);
    assert!(log.lines_with("would act on past events")[0].contains(".since(time)"));
}

#[tokio::test(start_paused = true)]
async fn u112_a_snapshot_of_another_apply_is_a_warning_and_is_not_used() {
    let (log, _guard) = Log::capture();
    let store = Store::in_memory(&Node::new("bank").with_defaults(Defaults::V0_1_5));
    for deposits in [120, 1] {
        let (accounts, process) = start::<1>(&store).await;
        for _ in 0..deposits {
            accounts.dispatch("ada", Deposit(1)).await.unwrap().unwrap();
        }
        store.node().stop(process, Exit::Shutdown, None).await.unwrap();
    }
    assert_eq!(log.lines_with("WARN"), [""; 0]);
    let (accounts, _) = start::<2>(&store).await;
    assert_eq!(accounts.dispatch("ada", Deposit(0)).await.unwrap(), Err(242));
    assert!(log.lines_with("differs from its events")[0].contains("SNAPSHOT_SCHEMA"));
}
