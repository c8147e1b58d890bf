//! The processes that a profile or a look at the heap is about.

use throng_runtime::{ProcessId, ProcessInfo};

use crate::{Observer, short_type};

/// Processes that are read to find a kind.
const SEARCHED_MAX: usize = 10_000;

/// The processes that a profile or a look at the heap is about.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Selection {
    /// The whole program, also outside of processes.
    All,
    /// The processes of a type, with or without its path.
    Kind(String),
    /// One process.
    Process(ProcessId),
}

impl Selection {
    /// Takes a process with its type, or `None` for code outside of processes.
    pub(super) fn contains(&self, process: Option<(ProcessId, &str)>) -> bool {
        match self {
            Selection::All => true,
            Selection::Kind(kind) => process.is_some_and(|(_, runs)| is_of_type(runs, kind)),
            Selection::Process(wanted) => process.is_some_and(|(id, _)| id == *wanted),
        }
    }
}

impl Observer {
    /// The kind of process that a text names: a type, or the name of durable processes.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future ends the search.
    pub async fn find_kind(&self, text: &str) -> Option<Selection> {
        let found = self.search(text, SEARCHED_MAX).await;
        if found.iter().any(|info| is_of_type(info.initial_call, text)) {
            return Some(Selection::Kind(text.to_owned()));
        }
        let durable = found.iter().find(|info| has_key_of(info, text))?;
        Some(Selection::Kind(durable.initial_call.to_owned()))
    }
}

fn is_of_type(runs: &str, kind: &str) -> bool {
    runs == kind || super::kind_name(Some(runs)) == kind || short_type(runs).eq_ignore_ascii_case(kind)
}

/// A durable process has the label `name[key]`.
fn has_key_of(info: &ProcessInfo, name: &str) -> bool {
    let key = info.label.as_deref().and_then(|label| label.strip_prefix(name));
    key.is_some_and(|key| key.starts_with('[') && key.ends_with(']'))
}
