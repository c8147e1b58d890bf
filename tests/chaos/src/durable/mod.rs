//! The application of the chaos test of durable processes: journals, members and a bank, on a replicated
//! store or PostgreSQL.
//!
//! It runs in the program `durable-chaos-node` and in a simulated cluster.

mod application;
mod bank;
mod combined;
mod comparison;
pub mod jobs;
mod journal;
pub mod looks;
mod member;
mod protocol;
mod queries;
pub mod shards;
mod spikes;

pub use self::{
    application::{JournalSettings, Journals, report_voter_changes},
    bank::{BankEvent, BankSettings},
    combined::CombinedNode,
    journal::Journal,
    member::{Change, Edit, Member, MemberKey, Profile},
    protocol::{
        Append, CallFailure, CallId, Digest, Entry, FollowUp, JournalCall, JournalEvent, JournalKey,
        JournalReply, JournalRequest, NodeStatus,
    },
    queries::{IndexName, QueryCall, QueryReply},
    spikes::{SPIKE_CALLS_MAX, SpikeCall, SpikeOutcome, SpikeTarget, Spikes},
};
