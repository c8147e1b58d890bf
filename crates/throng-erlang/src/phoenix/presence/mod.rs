//! Shares presences with a Phoenix.Tracker, as one of its replicas (E30 to E32).
//!
//! Each node speaks only for its own presences. So this node takes from each Elixir replica what that replica
//! has changed itself, and ignores what it says about the others.
//!
//! The presences of Elixir nodes appear in this node's snapshots, but not in its CRDT. Each Throng node gets
//! them from Elixir directly, so no Throng node may pass them on.

mod messages;
mod own_replica;
mod process;

use std::{fmt, sync::Arc, time::Duration};

use throng_pubsub::Presence;
use throng_runtime::{ChildSpec, GenServer, IntoChild};

pub(super) use self::process::FromTracker;
pub use self::process::PresenceProcess;
use super::{PhoenixPubSub, atom_name, bridge::Bridge};

/// Shares a [`Presence`] with a Phoenix.Presence or a Phoenix.Tracker. It is a child of a supervisor, after
/// its [`PhoenixPubSub`].
///
/// Each Throng node needs it. The tracker has to have one shard, which is Phoenix's default.
///
/// ```
/// # use throng::{erlang::{Erlang, PhoenixPubSub}, prelude::*, pubsub::Presence};
/// # async fn example(node: Node, erlang: Erlang, bridge: PhoenixPubSub, presence: Presence) -> Result<(), Box<dyn std::error::Error>> {
/// let shared = bridge.presence("ShopWeb.Presence", &presence).atom_keys(["online_at"]);
/// node.start(Supervisor::rest_for_one("shop").child(&presence).child(&erlang).child(&bridge).child(&shared)).await?;
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct PhoenixPresence {
    bridge: Arc<Bridge>,
    tracker: String,
    presence: Presence,
    period: Duration,
    silent_periods_max: u64,
    atom_keys: Vec<&'static str>,
}

impl PhoenixPubSub {
    /// Shares presences with the Phoenix.Presence of this module, such as `ShopWeb.Presence`.
    pub fn presence(&self, module: &str, presence: &Presence) -> PhoenixPresence {
        PhoenixPresence {
            bridge: self.bridge.clone(),
            tracker: atom_name(module),
            presence: presence.clone(),
            period: Duration::from_millis(1_500),
            silent_periods_max: 10,
            atom_keys: vec!["phx_ref", "phx_ref_prev"],
        }
    }
}

impl PhoenixPresence {
    /// Sends these keys of metas as atoms, at each level. All other keys are strings.
    ///
    /// List each key that Elixir code reads like `meta.id`. A missing key crashes the tracker there.
    #[must_use]
    pub fn atom_keys(mut self, keys: impl IntoIterator<Item = &'static str>) -> Self {
        self.atom_keys.extend(keys);
        self
    }

    /// Sets the `broadcast_period` that the tracker has in Elixir, from 1 ms to an hour. Default: 1.5 s.
    ///
    /// The node sends a heartbeat in each period.
    #[must_use]
    pub fn broadcast_period(self, period: Duration) -> Self {
        PhoenixPresence { period: period.clamp(Duration::from_millis(1), Duration::from_secs(3_600)), ..self }
    }

    /// Sets the `max_silent_periods` that the tracker has in Elixir, at least 1. Default: 10.
    ///
    /// As in Phoenix, the node hides the presences of a replica that is silent for twice as many periods.
    #[must_use]
    pub fn max_silent_periods(self, periods: u32) -> Self {
        PhoenixPresence { silent_periods_max: periods.max(1).into(), ..self }
    }
}

impl IntoChild for &PhoenixPresence {
    type Server = PresenceProcess;

    fn into_child(self) -> ChildSpec<PresenceProcess> {
        PresenceProcess::child(self.clone()).id(format!("phoenix {}", self.tracker))
    }
}

impl fmt::Debug for PhoenixPresence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("PhoenixPresence").field(&self.tracker).finish()
    }
}
