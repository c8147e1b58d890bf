//! Counts what has happened in one seed or in many.

use std::{collections::BTreeMap, fmt};

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Counts(BTreeMap<String, BTreeMap<String, usize>>);

impl Counts {
    pub(super) fn add(&mut self, group: &str, name: impl ToString, count: usize) {
        *self.0.entry(group.to_owned()).or_default().entry(name.to_string()).or_default() += count;
    }

    pub(super) fn merge(&mut self, other: Counts) {
        for (group, counts) in other.0 {
            for (name, count) in counts {
                self.add(&group, name, count);
            }
        }
    }

    pub(super) fn of(&self, group: &str, name: &str) -> usize {
        self.0.get(group).and_then(|counts| counts.get(name)).copied().unwrap_or(0)
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (group, counts) in &self.0 {
            let counts = Vec::from_iter(counts.iter().map(|(name, count)| format!("{count} {name}")));
            writeln!(f, "  {group}: {}", counts.join(", "))?;
        }
        Ok(())
    }
}
