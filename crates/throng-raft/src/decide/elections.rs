//! Decides whether a voter that has just started may help a candidate, or stand itself (U60).
//!
//! Its folder may be an earlier copy, which lacks entries that it has acknowledged. With its vote, a
//! candidate without those entries could win. So at first it leaves the election to a voter with a longer
//! log. This only withholds votes, for a limited time, which Raft tolerates like lost messages.

use std::time::Duration;

use super::View;
use crate::types::LogId;

/// A voter tells a new node its standing within this time.
pub(crate) const HEARING_TIME: Duration = Duration::from_millis(750);

impl View {
    /// `last` is the last entry of the candidate, and `waited` the time since this voter was first asked.
    pub(crate) fn may_support(&self, last: Option<LogId>, waited: Duration) -> bool {
        if self.has_caught_up || waited >= self.outage_wait {
            return true;
        }
        let is_missing = |name: &String| !self.standings.contains_key(name);
        if waited < HEARING_TIME && self.voter_names().iter().any(is_missing) {
            return false;
        }
        let can_lead = |id| self.members.as_ref().is_some_and(|members| members.is_voter(id));
        let mut others =
            self.running().filter(|(name, standing, _)| **name != self.own_name && can_lead(standing.id));
        others.all(|(.., running)| running.last_entry.map(LogId::from) <= last)
    }
}
