//! Enqueues and signals in the commits of handlers (H2, H28).

use throng::events::Projector;

use super::*;
use crate::account::{Account, deposit, start};

on_each_back_end!(h2_the_requests_of_handlers_and_projectors_take_effect_once_with_their_commits);

const PAID: Signal<u64> = Signal::new("paid");

struct Cart(u64);

impl GenServer for Cart {
    type Args = ();

    async fn init((): (), ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Cart(ctx.load().await?))
    }
}

impl Persist for Cart {
    type State = u64;

    fn state(&self) -> &u64 {
        &self.0
    }
}

#[server(durable = "test.cart")]
impl Cart {
    /// Enqueues and signals a job with a payload of `bytes`. Returns the number of orders.
    #[call]
    fn order(&mut self, job: Task, bytes: usize, ctx: &mut Ctx<Self>) -> u64 {
        self.0 += 1;
        let handle = ctx.enqueue(job.clone().payload(bytes));
        ctx.signal(&handle, &PAID, self.0);
        assert_ne!(job.name, "panics", "planted");
        self.0
    }

    #[call]
    fn remind(&self, job: Task, at: SystemTime, ctx: &mut Ctx<Self>) {
        ctx.enqueue_at(at, job);
    }
}

async fn carts(app: &App) -> Durable<Cart, u32> {
    let carts = Durable::with_args("carts", &app.stores[0], |_| ());
    app.node(0).start(&carts).await.unwrap();
    carts
}

async fn h2_the_requests_of_handlers_and_projectors_take_effect_once_with_their_commits(kind: Kind) {
    let app = App::with_proxies(kind).await;
    let carts = carts(&app).await;
    let order = async |cart: u32, job: Task| carts.via(cart).order(job, 0).timeout(HANG).await;
    for reply in join_all((1..=20).map(|cart| order(cart, task("shared", [Succeed]).id("17")))).await {
        assert_eq!(reply.unwrap(), 1);
    }
    assert_eq!(app.proxy(0).conflicts, 0);
    order(0, task("panics", [Succeed])).await.unwrap_err();

    let (accounts, _) = start::<Account>(app.node(0), &app.stores[0]).await;
    let projector = Projector::handler("receipts", &accounts, |recorded, outbox| {
        let receipt = outbox.enqueue(task(format!("receipt {}", recorded.version), [Succeed]));
        outbox.signal(&receipt, &PAID, recorded.version);
        Ok(())
    });
    app.node(0).start(&projector).await.unwrap();
    for (number, fate) in [(1, AnswerLost), (2, RequestLost)] {
        app.proxy(0).fates = vec![fate];
        assert_eq!(order(0, task(format!("order {number}"), [Succeed])).await.unwrap(), number);
        app.proxy(0).fates = vec![fate];
        deposit(&accounts, "alice", [5]).await;
        projector.catch_up(HANG).await.unwrap();
    }

    app.start(1, queue()).await;
    app.until_count(Succeeded, 5).await;
    assert_eq!(sorted(app.ledger.names()), ["order 1", "order 2", "receipt 1", "receipt 2", "shared"]);
    let mut signals = Vec::new();
    for listed in app.list(&inspect::Filter::default(), 10).await {
        let details = inspect::show(app.store(), &listed.job).await.unwrap();
        signals.extend(details.signals.into_iter().map(|signal| signal.value.unwrap().to_string()));
    }
    assert_eq!(sorted(signals), ["1", "1", "1", "2", "2"]);
    app.assert_counts_equal_records().await;
}

#[tokio::test(start_paused = true)]
async fn h2_a_job_starts_right_after_the_commit_of_its_handler_and_not_before() {
    let app = App::simulated(None).await;
    let cart = carts(&app).await.via(1);
    app.start(1, queue()).await;
    let began = app.now();
    app.proxy(0).commit_delay = Some((INBOX, 1_500 * MILLISECOND));
    cart.order(task("order", [Succeed]), 0).await.unwrap();
    sleep(SECOND).await;
    cart.remind(task("reminder", [Succeed]), began + 5 * SECOND).await.unwrap();
    sleep(5 * SECOND).await;
    assert_at(app.ledger.of("order")[0].began, began + 1_500 * MILLISECOND);
    assert_at(app.ledger.of("reminder")[0].began, began + 5 * SECOND);
}

#[tokio::test(start_paused = true)]
async fn h28_oversized_arguments_fail_their_handler_and_change_nothing() {
    let app = App::alone().await;
    let cart = carts(&app).await.via(1);
    let error = cart.order(task("large", [Succeed]), VALUE_BYTES_MAX).await.unwrap_err();
    assert_contains(error, "the size of the arguments");
    assert_eq!(app.leftovers().await, [""; 0]);
    assert_eq!(cart.order(task("fits", [Succeed]), 1_000_000).await.unwrap(), 1);
}
