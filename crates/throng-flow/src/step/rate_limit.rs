//! The step that limits the rate of items (M26).

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng_runtime::overload::{Gcra, Quota};
use tokio::{
    sync::Notify,
    time::{Instant, timeout},
};

use super::{Push, Step};
use crate::{element::Element, kind::Item, stage::StageContext};

/// A rate for [`Flow::rate_limit`](crate::Flow::rate_limit) that can change while the flow runs.
///
/// Clones are the same limit, so several flows can share it. A [`Quota`] converts into it.
#[derive(Clone, Debug)]
pub struct RateLimit(Arc<SharedLimit>);

#[derive(Debug)]
struct SharedLimit {
    quota: Mutex<Quota>,
    changed: Notify,
    /// Held by the stage that is next, so stages pass in the order in which they came.
    usage: tokio::sync::Mutex<Usage>,
}

#[derive(Debug)]
struct Usage {
    gcra: Gcra,
    quota: Quota,
    epoch: Instant,
    /// When the last item passed.
    last_item: Option<Duration>,
}

impl RateLimit {
    /// Makes a limit.
    pub fn new(quota: Quota) -> Self {
        let usage = Usage { gcra: Gcra::default(), quota, epoch: Instant::now(), last_item: None };
        Self(Arc::new(SharedLimit { quota: Mutex::new(quota), changed: Notify::new(), usage: usage.into() }))
    }

    /// Changes the quota, also for items that wait already. The change causes no burst.
    pub fn set(&self, quota: Quota) {
        *self.0.quota.lock() = quota;
        self.0.changed.notify_waiters();
    }

    /// Waits until an item may pass, and returns how many may, up to `items_max`.
    async fn acquire(&self, items_max: usize) -> usize {
        let mut usage = self.0.usage.lock().await;
        loop {
            let changed = self.0.changed.notified();
            let quota = *self.0.quota.lock();
            match usage.take(quota, items_max, Instant::now()) {
                Ok(items) => return items,
                Err(wait) => drop(timeout(wait, changed).await),
            }
        }
    }
}

impl From<Quota> for RateLimit {
    fn from(quota: Quota) -> Self {
        Self::new(quota)
    }
}

impl Usage {
    fn take(&mut self, quota: Quota, items_max: usize, now: Instant) -> Result<usize, Duration> {
        if quota != self.quota {
            (self.quota, self.gcra) = (quota, Gcra::default());
            if let Some(last_item) = self.last_item {
                // As if the last item had used a whole burst of the new quota.
                self.gcra.take(&quota, u32::MAX, last_item)?;
            }
        }
        let now = now - self.epoch;
        self.gcra.take(&quota, 1, now)?;
        self.last_item = Some(now);
        Ok(1 + (1..items_max).take_while(|_| self.gcra.take(&quota, 1, now).is_ok()).count())
    }
}

pub(crate) struct RateLimiting<T> {
    pub(crate) limit: RateLimit,
    pub(crate) next: Box<dyn Step<T>>,
}

impl<T: Item> Step<T> for RateLimiting<T> {
    fn push<'a>(&'a mut self, element: Element<T>, stage: &'a mut StageContext) -> Push<'a> {
        let Element::Items(mut batch) = element else { return self.next.push(element, stage) };
        Push::waiting(async move {
            while !batch.is_empty() {
                let allowed = self.limit.acquire(batch.len()).await;
                self.next.push(Element::Items(batch.split_front(allowed)), stage).await;
            }
        })
    }
}
