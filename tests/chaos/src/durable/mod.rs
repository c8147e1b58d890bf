//! The application of the chaos test of durable processes: journals on a replicated store.
//!
//! It runs in the program `durable-chaos-node` and in a simulated cluster.

mod application;
mod journal;
mod protocol;

pub use self::{
    application::{JournalSettings, Journals, report_voter_changes},
    journal::Journal,
    protocol::{
        Append, CallFailure, CallId, Digest, Entry, FollowUp, JournalCall, JournalEvent, JournalKey,
        JournalReply, JournalRequest, NodeStatus,
    },
};
