//! Keeps the rate windows of a queue and of its keys (H10).

use throng_durable::StoreError;

use super::Dispatcher;
use crate::{
    format::{Expiry, Key, RateWindow, Timestamp, encode},
    queue::Rate,
};

/// Corrected windows are saved only while the commit is below this size. The grants' budget does not count
/// them, so this size has to fit between `GRANTS_BYTES_MAX` and the limit of a transaction.
const CORRECTIONS_BYTES_MAX: usize = 64 << 10;

impl Dispatcher {
    pub(super) fn is_below_rate(&mut self) -> bool {
        let Some(rate) = self.record.limits.rate else { return true };
        self.record.window.advance(rate, self.round.now);
        let Some(until) = self.record.window.full_until(rate) else { return true };
        self.round.wake_by(until);
        false
    }

    /// If a key's window is full, the time at which it may have room.
    pub(super) async fn key_limited_until(&mut self, key: &str) -> Result<Option<Timestamp>, StoreError> {
        let Some(rate) = self.rate_of(key) else { return Ok(None) };
        let Some(mut window) = self.window_of(key).await? else { return Ok(None) };
        let latest = window.0.last().copied();
        window.advance(rate, self.round.now);
        let until = window.full_until(rate);
        // If `advance` has capped future times, they are saved, or each round would cap them to a later time.
        if until.is_some() && window.0.last() != latest.as_ref() && self.bytes() < CORRECTIONS_BYTES_MAX {
            self.save_window(key, &window);
        }
        Ok(until)
    }

    /// Counts a grant in the windows of its key and of the queue.
    pub(super) async fn count_start(&mut self, key: &str) -> Result<(), StoreError> {
        let now = self.round.now;
        if let Some(rate) = self.rate_of(key) {
            let stored = self.window_of(key).await?;
            let mut window = stored.clone().unwrap_or_default();
            window.advance(rate, now);
            if stored.is_none() {
                self.expire_at(now.plus(rate.period).plus(rate.period), &Expiry::Window(key.to_owned()));
            }
            window.add(rate, now);
            self.save_window(key, &window);
        }
        if let Some(rate) = self.record.limits.rate {
            self.record.window.add(rate, now);
        }
        Ok(())
    }

    pub(super) async fn count_late_start(
        &mut self,
        key: &str,
        granted: Timestamp,
        started: Timestamp,
    ) -> Result<(), StoreError> {
        let now = self.round.now;
        if let Some(rate) = self.record.limits.rate {
            self.record.window.postpone(rate, granted, started.min(now));
            self.record.window.advance(rate, now);
        }
        if let Some(rate) = self.rate_of(key)
            && let Some(mut window) = self.window_of(key).await?
        {
            window.postpone(rate, granted, started.min(now));
            window.advance(rate, now);
            self.save_window(key, &window);
        }
        Ok(())
    }

    pub(super) async fn expire_window(&mut self, key: String) -> Result<(), StoreError> {
        let last = self.window_of(&key).await?.and_then(|mut window| window.0.pop());
        let end = last.zip(self.rate_of(&key)).map(|((time, _), rate)| time.plus(rate.period));
        match end.filter(|end| *end > self.round.now) {
            Some(end) => self.expire_at(end, &Expiry::Window(key)),
            None => self.index.remove(Key::windows(&self.queue).text(&key).0),
        }
        Ok(())
    }

    fn rate_of(&self, key: &str) -> Option<Rate> {
        if key.is_empty() { None } else { self.record.limits.rate_per_key }
    }

    async fn window_of(&mut self, key: &str) -> Result<Option<RateWindow>, StoreError> {
        let key = Key::windows(&self.queue).text(key).0;
        Ok(self.index.first(&key, &key).await?.map(|(_, window)| window))
    }

    fn save_window(&mut self, key: &str, window: &RateWindow) {
        self.index.replace(Key::windows(&self.queue).text(key).0, encode(window));
    }
}
