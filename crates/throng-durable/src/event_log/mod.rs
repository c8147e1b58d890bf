//! The stored events without their types: their feeds, and how far each projector has read them.

mod layout;
mod news;
mod partition;
pub(crate) mod projectors;

pub(crate) use self::{
    layout::has_events_in_one_feed,
    news::{News, POLL_INTERVAL, WrittenFeeds},
    partition::{Partition, all_feeds},
    projectors::{Found, PartitionRecord, read, read_all, read_partitions, replacement},
};
