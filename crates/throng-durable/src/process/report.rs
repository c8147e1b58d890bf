//! The log lines and telemetry events of durable processes.

use std::sync::atomic::Ordering::Relaxed;

use throng_codec::key::text;
use throng_runtime::{
    __private::warn_limited,
    Exit,
    telemetry::events::{DURABLE_CHANGED, DURABLE_DELIVERED, DURABLE_DELIVERY_FAILED, DURABLE_LOST},
};

use super::namespace::Namespace;
use crate::format::MessageKey;

impl Namespace {
    pub(crate) fn report_change(&self, key: &str, change: &'static str) {
        tracing::debug!(
            target: "throng_durable::process",
            name = &*self.name,
            key = text(key),
            change,
            "a durable process has changed",
        );
        DURABLE_CHANGED.emit([], [&self.name, &text(key), &change]);
    }

    pub(super) fn report_eviction(&self, key: &str) {
        self.statistics.evicted.fetch_add(1, Relaxed);
        self.report_change(key, "passivated");
    }

    pub(crate) fn report_lost(&self, key: &str, messages: usize, reason: &Exit) {
        if messages == 0 {
            return;
        }
        self.statistics.lost.fetch_add(messages, Relaxed);
        let detail = format_args!("{messages} message(s) for {}: {reason}", self.label(key));
        warn_limited(
            &self.name,
            "changes from casts or other one-way messages to a durable process may be lost",
            &detail,
        );
        DURABLE_LOST.emit([messages as f64], [&self.name, &text(key), reason]);
    }

    pub(crate) fn report_incompatible(&self, cause: &str) {
        self.statistics.incompatible.fetch_add(1, Relaxed);
        let message = "a message or a reply does not match this program; see \"Change a type\" in the guide";
        warn_limited(&self.name, message, &cause);
    }

    pub(super) fn report_ended_tasks(&self, key: &str, tasks: usize, reason: &Exit) {
        if tasks > 0 {
            let detail = format_args!("{tasks} task(s) of {}: {reason}", self.label(key));
            warn_limited(
                &self.name,
                "a durable process is stopped, which ends its unfinished tasks",
                &detail,
            );
        }
    }

    pub(crate) fn report_delivered(&self, message: &MessageKey, name: &str) {
        self.statistics.delivered.fetch_add(1, Relaxed);
        let late = self.now().since(message.due).as_secs_f64();
        DURABLE_DELIVERED.emit([late], [&self.name, &text(&message.key), &name]);
    }

    pub(crate) fn report_delivery_failed(
        &self,
        message: &MessageKey,
        name: &str,
        attempts: u32,
        reason: &str,
    ) {
        let label = self.label(&message.key);
        let id = message.id;
        let detail = format_args!("{name} for {label}, id {id}, attempt {attempts}: {reason}");
        warn_limited(&self.name, "a durable message failed, and will be delivered again", &detail);
        DURABLE_DELIVERY_FAILED.emit([attempts.into()], [&self.name, &text(&message.key), &name, &reason]);
    }
}
