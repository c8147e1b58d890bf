//! The process that exchanges presences with the replicas of a Phoenix.Tracker.

use std::{fmt, mem, sync::Arc, time::SystemTime};

use foldhash::{HashMap, HashSet};
use throng_etf::Term;
use throng_pubsub::__private::{ForeignReplica, OwnPresences};
use throng_runtime::{__private::warn_limited, Ctx, Exit, GenServer, Handled, Handler, Init, Message};

use super::{
    PhoenixPresence,
    messages::{self, Changes, TrackerMessage},
    own_replica::OwnReplica,
};
use crate::phoenix::bridge::{PUBSUB, TRACKER_PREFIX, Worker};

/// A tracker that restarts within this many periods of its first contact may have crashed on a meta.
const EARLY_RESTART_PERIODS: u64 = 10;
/// A transfer that has not arrived is requested again after this many periods.
const TRANSFER_PERIODS: u64 = 4;

/// The process that a [`PhoenixPresence`] is as a child of a supervisor.
pub struct PresenceProcess {
    config: PhoenixPresence,
    own: OwnReplica,
    own_presences: OwnPresences,
    /// The replica on each Elixir node. Dropping a replica hides its presences.
    replicas: HashMap<String, Replica>,
    /// The workers at the last tick.
    workers: Vec<Worker>,
    period: u64,
    /// For how many periods there have been workers, and no replica.
    unanswered_periods: u64,
    logged: HashSet<&'static str>,
}

struct Replica {
    name: Term,
    presences: ForeignReplica,
    /// Its last change, if that is known.
    clock: Option<u64>,
    started_in: u64,
    heard_in: u64,
    next_request: u64,
}

pub(crate) struct FromTracker {
    pub(crate) node: String,
    pub(crate) is_first_shard: bool,
    pub(crate) message: Term,
}

impl Message for FromTracker {
    type Reply = ();
}

struct Tick;

impl Message for Tick {
    type Reply = ();
}

impl GenServer for PresenceProcess {
    type Args = PhoenixPresence;

    async fn init(config: PhoenixPresence, ctx: &mut Ctx<Self>) -> Init<Self> {
        config.bridge.trackers.write().insert(config.tracker.clone(), ctx.me());
        let start_time = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64;
        ctx.continue_with(Tick);
        Ok(PresenceProcess {
            own: OwnReplica::new(config.bridge.erlang.name(), start_time, config.atom_keys.clone()),
            own_presences: OwnPresences::new(&config.presence),
            config,
            replicas: HashMap::default(),
            workers: Vec::new(),
            period: 0,
            unanswered_periods: 0,
            logged: HashSet::default(),
        })
    }

    async fn terminate(&mut self, _: &Exit, _: &mut Ctx<Self>) {
        self.send(None, self.own.goodbye());
    }
}

#[diagnostic::do_not_recommend]
impl Handler<Tick> for PresenceProcess {
    async fn handle(&mut self, _: Tick, ctx: &mut Ctx<Self>) -> Handled<Tick> {
        ctx.send_after(self.config.period, Tick);
        self.period += 1;
        let delta = self
            .own
            .apply(self.own_presences.changes(), || self.config.bridge.erlang.shared.new_virtual_pid());
        // A heartbeat in each period is in time for any `max_silent_periods` of the tracker.
        self.send(None, self.own.heartbeat(delta));
        self.greet_new_workers();
        self.hide_silent_replicas();
        self.check_for_missing_tracker();
        self.request_transfers();
        Ok(())
    }
}

#[diagnostic::do_not_recommend]
impl Handler<FromTracker> for PresenceProcess {
    async fn handle(
        &mut self,
        FromTracker { node, is_first_shard, message }: FromTracker,
        _: &mut Ctx<Self>,
    ) -> Handled<FromTracker> {
        match messages::parse(&message) {
            _ if !is_first_shard => self.log_once(
                &node,
                "the Phoenix tracker has several shards, which is unsupported; set its `pool_size` to 1",
            ),
            None => self.log_once(
                &node,
                "the Phoenix tracker sent an unknown message; phoenix_pubsub 2.0 to 2.2 are supported",
            ),
            Some(TrackerMessage::Update { replica, clock, changes }) => {
                self.update(&node, replica, clock, changes)
            }
            Some(TrackerMessage::TransferRequest { reference }) => {
                self.send(Some(&node), self.own.transfer(reference.clone()))
            }
            Some(TrackerMessage::Goodbye { replica }) => {
                self.replicas.retain(|_, known| known.name != *replica)
            }
        }
        Ok(())
    }
}

impl PresenceProcess {
    /// Counting periods keeps a pause of this node from hiding others.
    fn down_periods(&self) -> u64 {
        2 * self.config.silent_periods_max
    }

    fn hide_silent_replicas(&mut self) {
        let periods = self.down_periods();
        for (node, _) in self.replicas.extract_if(|_, replica| self.period - replica.heard_in > periods) {
            if self.workers.iter().any(|worker| worker.connection.node.as_str() == node) {
                let detail = format!(
                    "{} has sent nothing for {periods} periods of {:?}; if it has another `max_silent_periods` or \
                     `broadcast_period`, set the same on `PhoenixPresence`",
                    self.config.tracker, self.config.period
                );
                warn_limited(&node, "hiding the presences of a connected Elixir node", &detail);
            }
        }
    }

    /// Without this, a first heartbeat of the tracker could take its `max_silent_periods`.
    fn greet_new_workers(&mut self) {
        let earlier = mem::replace(&mut self.workers, self.config.bridge.current_workers());
        for worker in &self.workers {
            if !earlier
                .iter()
                .any(|known| Arc::ptr_eq(&known.connection, &worker.connection) && known.pid == worker.pid)
            {
                self.send(Some(worker.connection.node.as_str()), self.own.heartbeat(None));
                self.request_transfer(worker.connection.node.as_str(), None);
            }
        }
    }

    fn check_for_missing_tracker(&mut self) {
        let asked = self.workers.first().filter(|_| self.replicas.is_empty()).cloned();
        self.unanswered_periods = if asked.is_some() { self.unanswered_periods + 1 } else { 0 };
        if let Some(worker) = asked
            && self.unanswered_periods > self.down_periods()
        {
            self.log_once(
                worker.connection.node.as_str(),
                "no Phoenix tracker of this name replies; check the tracker's name and its `pubsub_server`",
            );
        }
    }

    fn update(&mut self, node: &str, name: &Term, clock: Option<u64>, changes: Changes<'_>) {
        if self.replicas.get(node).is_some_and(|known| {
            known.name != *name && self.period - known.started_in <= EARLY_RESTART_PERIODS
        }) {
            self.log_once(
                node,
                "the Phoenix tracker restarted soon after its first contact with this node; if it reads atom \
                 keys from presence metas, list them in `atom_keys`",
            );
        }
        let known = self.replicas.remove(node).filter(|known| known.name == *name);
        let mut replica = known.unwrap_or_else(|| {
            // A tracker that has just started does not know this replica.
            self.send(Some(node), self.own.heartbeat(None));
            Replica {
                name: name.clone(),
                presences: ForeignReplica::new(&self.config.presence),
                clock,
                started_in: self.period,
                heard_in: 0,
                next_request: 0,
            }
        });
        let entries = changes.presences.into_iter().filter_map(|(clock, presence)| {
            let entry = messages::entry_of(presence)
                .inspect_err(|cause| warn_limited(node, "a presence from an Erlang node was ignored", cause));
            Some((clock, entry.ok()?))
        });
        replica.presences.merge(&changes.seen, entries.collect());
        (replica.clock, replica.heard_in) = (clock, self.period);
        self.replicas.insert(node.to_owned(), replica);
        self.request_transfers();
    }

    /// Asks each replica of which this node may lack a change.
    fn request_transfers(&mut self) {
        let mut lacking = Vec::new();
        for (node, replica) in &mut self.replicas {
            if replica.clock.is_none_or(|clock| replica.presences.contiguous_clock() < clock)
                && self.period >= replica.next_request
            {
                replica.next_request = self.period + TRANSFER_PERIODS;
                lacking.push((node.clone(), replica.name.clone()));
            }
        }
        for (node, name) in lacking.iter() {
            self.request_transfer(node, Some(name));
        }
    }

    fn request_transfer(&self, node: &str, replica: Option<&Term>) {
        self.send(
            Some(node),
            self.own.transfer_request(self.config.bridge.erlang.shared.new_reference(), replica),
        );
    }

    /// Sends a message to the tracker on one node, or on all nodes.
    fn send(&self, node: Option<&str>, message: Term) {
        let topic = format!("{TRACKER_PREFIX}{}_shard0", self.config.tracker);
        self.config.bridge.send(&topic, message, |worker| {
            node.is_none_or(|node| worker.connection.node.as_str() == node).then_some(PUBSUB)
        });
    }

    fn log_once(&mut self, node: &str, cause: &'static str) {
        if self.logged.insert(cause) {
            tracing::error!(
                node,
                tracker = self.config.tracker,
                cause,
                "presences are not fully synchronized with Phoenix"
            );
        }
    }
}

impl fmt::Debug for PresenceProcess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("PresenceProcess").field(&self.config.tracker).finish()
    }
}
