//! The stored form of jobs, version 1.
//!
//! `job` is `queue 0 type 0 id 0`. Numbers and times have eight big-endian bytes, and a [`Uid`] has sixteen.
//! The names of the spaces begin with `throng-jobs.`, and none has a feed.
//!
//! | space | key | value | writer |
//! |---|---|---|---|
//! | `records` | `job` | [`Record`] | dispatcher |
//! | `records` | `job uid` | a [`Request`] that the record does not reflect yet | anyone |
//! | `inbox` | `queue 0` | empty: the queue is paused | operator |
//! | `inbox` | `queue 0 rank uid` | [`InboxEntry`] | anyone |
//! | `index` | `queue 0 state time number` | [`Listed`], for each job without an assignment | dispatcher |
//! | `index` | `queue 0 'L' priority key 0 time number` | [`Listed`], for each ready job | dispatcher |
//! | `index` | `queue 0 'W' key 0` | [`RateWindow`] | dispatcher |
//! | `index` | `queue 0 'X' time number` | [`Expiry`] | dispatcher |
//! | `assignments` | `queue 0 worker number` | [`Assignment`] | dispatcher |
//! | `data` | `job generation section name` | see [`Section`] | both |
//! | `queues` | `queue` | [`QueueRecord`] | dispatcher |
//! | `workers` | `worker claim` | [`Declaration`] | worker |
//! | `schedules` | `name` | [`ScheduleRecord`] | worker, operator |
//! | `controls` | `'l' queue 0 name` | a `Limit`, in place of the declared limit | operator |
//! | `controls` | `'p' schedule` | empty: the schedule is paused | operator |
//!
//! A value is the version as one byte, followed by MessagePack with field names. Later releases add only
//! optional fields and new keys, which release 0.1.3 ignores.

mod keys;
mod queues;
mod record;
mod requests;
mod signals;
mod steps;
mod workers;

use std::sync::LazyLock;

pub(crate) use throng_durable::__private::{Blob, Timestamp, decode, encode};
use throng_durable::Space;

pub use self::{keys::JobRef, steps::StepKind};
pub(crate) use self::{
    keys::{Key, Note, Section, Uid, *},
    queues::*,
    record::{Ending, Footprint, IdRule, Parent, Record, Spec, Status, *},
    requests::{Request, *},
    signals::{is_repeating_value, *},
    steps::{Child, Compensation, Received, StepRecord, *},
    workers::{Template, *},
};

pub(crate) static RECORDS: LazyLock<Space> = LazyLock::new(|| Space::new("throng-jobs.records"));
pub(crate) static INBOX: LazyLock<Space> = LazyLock::new(|| Space::new("throng-jobs.inbox"));
pub(crate) static INDEX: LazyLock<Space> = LazyLock::new(|| Space::new("throng-jobs.index"));
pub(crate) static ASSIGNMENTS: LazyLock<Space> = LazyLock::new(|| Space::new("throng-jobs.assignments"));
pub(crate) static DATA: LazyLock<Space> = LazyLock::new(|| Space::new("throng-jobs.data"));
pub(crate) static QUEUES: LazyLock<Space> = LazyLock::new(|| Space::new("throng-jobs.queues"));
pub(crate) static WORKERS: LazyLock<Space> = LazyLock::new(|| Space::new("throng-jobs.workers"));
pub(crate) static SCHEDULES: LazyLock<Space> = LazyLock::new(|| Space::new("throng-jobs.schedules"));
pub(crate) static CONTROLS: LazyLock<Space> = LazyLock::new(|| Space::new("throng-jobs.controls"));

/// The time of what is never due.
pub(crate) const NEVER: Timestamp = Timestamp(u64::MAX);

/// The time of what is due at once, by any clock.
pub(crate) const AT_ONCE: Timestamp = Timestamp(0);

/// Tells serde to omit a field. This keeps records small, since each change rewrites them.
fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
