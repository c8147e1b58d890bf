//! The workflow of an order. Its jobs hold only ids, so that an erasure leaves nothing personal in them.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng::jobs::{Job, JobCtx, JobOptions, JobResult, Signal};

use crate::order::{DurableOrderClient, Order, Stage, euros};
use crate::{accounts::Mail, app::Shop};

pub(crate) const ACCEPTED: Signal<bool> = Signal::new("accepted");
pub(crate) const TAKEN: Signal<bool> = Signal::new("taken by a courier");
pub(crate) const DELIVERED: Signal<bool> = Signal::new("delivered");

#[derive(Serialize, Deserialize)]
pub(crate) struct Fulfil {
    pub(crate) order: String,
    pub(crate) cents: u64,
}

impl Job for Fulfil {
    const NAME: &str = "fulfil";
    type Env = Shop;
    type Output = ();

    fn options(&self) -> JobOptions {
        JobOptions::new().id(&self.order).attempts(8)
    }

    async fn run(self, shop: &Shop, job: &JobCtx) -> JobResult<()> {
        // The refund comes first, because a charge can take the money and still fail.
        job.on_failure("refund", Refund(self.order.clone())).await;
        job.step("charge", |_| shop.provider.charge(&self.order, self.cents)).await?;
        job.post("paid", &shop.orders.via(self.order.clone()), Order::MESSAGE.reach(Stage::Paid)).await;
        for (signal, minutes) in [(ACCEPTED, 10), (TAKEN, 60), (DELIVERED, 120)] {
            if job.wait_for(&signal, Duration::from_mins(minutes)).await != Some(true) {
                // A declined or forgotten order is no failure of the workflow.
                return job.compensate("not delivered").await;
            }
        }
        // As a job of its own, a mail that fails refunds nothing.
        job.enqueue("mail", Notify { order: self.order, outcome: Stage::Delivered }).await;
        Ok(())
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Refund(String);

impl Job for Refund {
    const NAME: &str = "refund";
    type Env = Shop;
    type Output = ();

    fn options(&self) -> JobOptions {
        JobOptions::new().attempts(u32::MAX)
    }

    async fn run(self, shop: &Shop, job: &JobCtx) -> JobResult<()> {
        let order = shop.orders.via(self.0.clone());
        job.post("stop the work", &order, Order::MESSAGE.reach(Stage::Declined)).await;
        job.step("refund", |_| shop.provider.refund(&self.0)).await?;
        job.post("refunded", &order, Order::MESSAGE.reach(Stage::Refunded)).await;
        job.enqueue("mail", Notify { order: self.0, outcome: Stage::Refunded }).await;
        Ok(())
    }
}

/// It is stored as a pair, which earlier releases can read.
#[derive(Clone, Serialize, Deserialize)]
#[serde(from = "(String, Stage)", into = "(String, Stage)")]
pub(crate) struct Notify {
    order: String,
    outcome: Stage,
}

impl From<(String, Stage)> for Notify {
    fn from((order, outcome): (String, Stage)) -> Notify {
        Notify { order, outcome }
    }
}

impl From<Notify> for (String, Stage) {
    fn from(notify: Notify) -> (String, Stage) {
        (notify.order, notify.outcome)
    }
}

impl Job for Notify {
    const NAME: &str = "notify";
    type Env = Shop;
    type Output = ();

    async fn run(self, shop: &Shop, job: &JobCtx) -> JobResult<()> {
        let Notify { order: id, outcome } = self;
        let Some(order) = shop.orders.via(id).read().await? else { return Ok(()) };
        let Some(to) = shop.accounts.email(&order.user).await? else { return Ok(()) };
        let subject = format!("{outcome:?}: your order {}", order.id);
        let text = format!("{}, for {}.", order.cart.dish, euros(order.cents));
        Mail::new(to, subject, text).run(&shop.mailer, job).await
    }
}
