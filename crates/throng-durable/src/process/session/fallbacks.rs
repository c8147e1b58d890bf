//! The [fallbacks](crate::process::changes::Fallback) of the batch in flight.

use super::Session;
use crate::store::{Condition, Write};

impl Session {
    /// The conditions that spare the commit all fallbacks. There are none once the fallbacks are in use.
    pub(in crate::process) fn conditions_of_fallbacks(&mut self) -> Vec<Condition> {
        let unused = self.in_flight.fallbacks().filter(|fallback| !fallback.is_used);
        unused.flat_map(|fallback| fallback.conditions.clone()).collect()
    }

    /// Returns the writes that each further attempt of the commit has to have.
    pub(in crate::process) fn use_fallbacks(&mut self) -> Vec<Write> {
        let mut writes = Vec::new();
        for fallback in self.in_flight.fallbacks() {
            fallback.is_used = true;
            writes.extend(fallback.writes.iter().cloned());
        }
        writes
    }
}
