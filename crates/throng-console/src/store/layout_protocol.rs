//! The messages of `throng store grow`, `decommission` and `auto-replace`.

use serde::{Deserialize, Serialize};

use super::{RebalanceInfo, VoterInfo};

#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LayoutRequest {
    Plan(LayoutTarget),
    /// Begins the change whose plan has these steps, or joins it, and watches it.
    Change {
        target: LayoutTarget,
        steps: Vec<String>,
        bytes_per_second_max: Option<u64>,
    },
    Cancel,
    AutoReplace,
    SetAutoReplace {
        seconds: Option<u64>,
    },
}

#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LayoutTarget {
    Grow { spares: usize },
    Decommission { nodes: Vec<String> },
}

#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LayoutReply {
    Plan {
        steps: Vec<String>,
        notes: Vec<String>,
        is_running: bool,
    },
    Progress {
        finished: usize,
        new_voters: Vec<VoterInfo>,
        rebalance: Option<RebalanceInfo>,
        problem: Option<String>,
    },
    Changed {
        target: LayoutTarget,
        steps: usize,
    },
    Cancelled {
        was_running: bool,
    },
    AutoReplace {
        seconds: Option<u64>,
        spares: Vec<String>,
    },
}
