//! After a restore, a repeated cause gives its jobs their earlier idempotency keys (H4, H29).

use std::collections::BTreeSet;

use throng::events::Projector;

use super::*;
use crate::account::{Account, deposit, start};

struct Customer(());

impl GenServer for Customer {
    type Args = ();

    async fn init((): (), ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(ctx.load().await.map(Customer)?)
    }
}

impl Persist for Customer {
    type State = ();

    fn state(&self) -> &() {
        &self.0
    }
}

#[server(durable = "test.customer")]
impl Customer {
    #[call]
    fn subscribe(&mut self, ctx: &mut Ctx<Self>) {
        ctx.schedule("bill", HOUR, Bill { month: 1 });
    }

    #[cast]
    fn bill(&mut self, month: u32, ctx: &mut Ctx<Self>) {
        for _ in 0..2 {
            ctx.enqueue(task("timer", [Succeed]));
        }
        ctx.post(&ctx.via(2), Notify {});
        if month < 3 {
            ctx.schedule("bill", HOUR, Bill { month: month + 1 });
        }
    }

    #[cast]
    fn notify(&mut self, ctx: &mut Ctx<Self>) {
        ctx.enqueue(task("post", [Succeed]));
    }

    #[call]
    fn buy(&mut self, name: String, ctx: &mut Ctx<Self>) {
        ctx.enqueue(task(name, [Succeed]).id_until_finished("reused"));
    }
}

async fn customers(app: &App) -> Durable<Customer, u32> {
    let customers = Durable::with_args("customers", app.store(), |_| ());
    app.node(0).start(&customers).await.unwrap();
    customers
}

/// The names and the keys of the jobs that follow a backup.
async fn after_restore(backup: &std::path::Path) -> BTreeSet<(String, String)> {
    let app = App::alone().await;
    app.store().restore(backup).await.unwrap();
    app.start(0, queue()).await;
    let (accounts, _) = start::<Account>(app.node(0), app.store()).await;
    for name in ["receipts", "audits"] {
        let projector = Projector::handler(name, &accounts, |_, outbox| {
            outbox.enqueue(task("event", [Succeed]));
            Ok(())
        });
        app.node(0).start(&projector).await.unwrap();
    }
    let customers = customers(&app).await;
    for (customer, key) in [(1, "a"), (1, "b"), (2, "a")] {
        customers.via(customer).buy("request".into()).idempotency_key(key).await.unwrap();
        sleep(SECOND).await;
    }
    customers.via(1).buy("no cause".into()).await.unwrap();
    sleep(4 * HOUR).await;
    app.ledger.all().into_iter().map(|run| (run.name, run.idempotency_key)).collect()
}

#[tokio::test(start_paused = true)]
async fn h29_timers_posts_events_and_requests_enqueue_with_the_same_keys_after_a_restore() {
    let app = App::alone().await;
    customers(&app).await.via(1).subscribe().await.unwrap();
    deposit(&start::<Account>(app.node(0), app.store()).await.0, "alice", [5, 5]).await;
    let backup = app.site.folder.join("backup");
    app.store().backup(&backup).await.unwrap();

    let first = after_restore(&backup).await;
    let second = after_restore(&backup).await;
    assert_eq!(BTreeSet::from_iter(first.iter().map(|(_, key)| key)).len(), 6 + 3 + 4 + 3 + 1);
    assert_eq!(Vec::from_iter(first.difference(&second).map(|(name, _)| name)), ["no cause"]);
}
