//! Why a projector has stopped, and what helps.

use crate::format::StoredStop;

/// Where and why a [`Projector`](super::Projector) has stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProjectionStop {
    /// The position of the event that fails, unless the cause is no event.
    pub position: Option<u64>,
    /// The event and its last error, in at most 1,000 bytes.
    pub reason: String,
    remedy: Remedy,
}

/// What helps besides a correction of the cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Remedy {
    Skip,
    /// A program that knows the event tries it by itself.
    Deploy,
    Nothing,
}

impl ProjectionStop {
    /// The commands with which an operator continues the projector of this name.
    pub fn advice(&self, name: &str) -> String {
        match (self.position, self.remedy) {
            (Some(_), Remedy::Deploy) => format!(
                "deploy a program that can decode the event, which continues by itself, or run `throng store \
                 resume {name}` after the deploy"
            ),
            (Some(_), Remedy::Nothing) => format!("fix the cause and run `throng store resume {name}`"),
            (Some(position), Remedy::Skip) => format!(
                "fix the cause and run `throng store resume {name}`, or skip the event with `throng store \
                 skip {name} {position}`"
            ),
            (None, _) => format!(
                "run `throng store rebuild {name}`, or undo the cause and run `throng store resume {name}`"
            ),
        }
    }
}

impl From<StoredStop> for ProjectionStop {
    fn from(StoredStop { position, reason, is_undecodable, is_general }: StoredStop) -> ProjectionStop {
        let remedy = match (is_undecodable, is_general) {
            (true, _) => Remedy::Deploy,
            (false, true) => Remedy::Nothing,
            (false, false) => Remedy::Skip,
        };
        ProjectionStop { position, reason, remedy }
    }
}
