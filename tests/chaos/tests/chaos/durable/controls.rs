//! Negative controls: the simulation has to notice each planted fault.
//!
//! Faults that random plans seldom reveal have directed tests instead: those of voters in
//! `throng-raft/tests/raft/simulated`, and a retry that only checks in
//! `throng-test/tests/testing/simulated_cluster/durable`.

use std::time::Duration;

use throng::{Node, durable::Store};
use throng_durable::PlantedFault as DurableFault;
use throng_jobs::PlantedFault as JobFault;
use throng_test_support::backend::TestBackend;

use super::{
    careless_backend::{CarelessBackend, Unconditional},
    plan::{
        FaultKind::{self, *},
        Plan,
    },
    seeds::{ONE_SEED, SeedRun},
};

/// A control fails if none of this number of seeds notices its fault.
pub(super) const SEEDS_MAX: u64 = 30;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Planted {
    Nothing,
    /// The disks report syncs, and save nothing.
    NoSyncs,
    InBackend(Unconditional),
    InDurable(DurableFault),
    InMembers(DurableFault),
    /// The members' back end drops the conditions of repairs.
    InRepairs,
    InJobs(JobFault),
    InShards(DurableFault),
}

pub(super) struct Control {
    pub(super) name: &'static str,
    pub(super) planted: Planted,
    /// The faults of its plans, which are those that can reveal it.
    kinds: &'static [FaultKind],
    /// One of these has to be among the violations.
    symptoms: &'static [&'static str],
}

pub(super) const CONTROLS: &[Control] = &[
    Control {
        name: "no_syncs",
        planted: Planted::NoSyncs,
        kinds: &[KillOfAll],
        symptoms: &["acknowledged writes are lost"],
    },
    Control {
        name: "no_condition",
        planted: Planted::InBackend(Unconditional::Commits),
        kinds: &[Pause],
        symptoms: &["acknowledged writes are lost"],
    },
    Control {
        name: "no_check",
        planted: Planted::InBackend(Unconditional::Checks),
        kinds: &[Pause],
        symptoms: &["is not linearizable"],
    },
    Control {
        name: "no_gate",
        planted: Planted::InDurable(DurableFault::NoGate),
        kinds: &[Kill, Isolation],
        symptoms: &["acknowledged writes are lost"],
    },
    Control {
        name: "no_stored_replies",
        planted: Planted::InDurable(DurableFault::NoStoredReplies),
        kinds: &[Kill],
        symptoms: &["entries are doubled"],
    },
    Control {
        name: "pending_commits_ignored",
        planted: Planted::InDurable(DurableFault::PendingCommitsIgnored),
        kinds: &[SlowDisk],
        symptoms: &["entries are doubled"],
    },
    Control {
        name: "removal_cancels_put",
        planted: Planted::InMembers(DurableFault::RemovalCancelsPut),
        kinds: &[Kill],
        symptoms: &["the items differ from the state"],
    },
    Control {
        name: "repair_overwrites",
        planted: Planted::InRepairs,
        kinds: &[SlowLinks],
        symptoms: &["an index differs from the states"],
    },
];

impl Control {
    /// Only a fault in the members needs their calls.
    pub(super) fn plan(&self, seed: u64) -> Plan {
        let mut plan = Plan::short(seed, self.kinds);
        plan.repair_period = matches!(self.planted, Planted::InMembers(_) | Planted::InRepairs).then_some(1);
        // A stale read needs a process that outlasts its pause, and a majority that replaces it meanwhile.
        if self.planted == Planted::InBackend(Unconditional::Checks) {
            plan.settings.passivate_after = Duration::from_secs(300);
            for (turn, (at, fault)) in (0..).zip(&mut plan.overlapping) {
                *at = Duration::from_secs(1 + 8 * turn);
                fault.time = Duration::from_secs(6);
            }
        }
        plan
    }
}

impl Planted {
    /// The store that the durable processes get.
    pub(super) fn wrap(self, node: &Node, store: &Store) -> Store {
        match self {
            Planted::InBackend(which) => {
                Store::new(node, TestBackend::new(CarelessBackend::new(store, which)))
            }
            _ => store.clone(),
        }
    }

    /// The store that the members get.
    pub(super) fn wrap_for_members(self, node: &Node, store: &Store) -> Store {
        match self {
            Planted::InRepairs => Planted::InBackend(Unconditional::Repairs).wrap(node, store),
            _ => store.clone(),
        }
    }

    pub(super) fn in_durable(self) -> Option<DurableFault> {
        if let Planted::InDurable(fault) = self { Some(fault) } else { None }
    }

    pub(super) fn in_jobs(self) -> Option<JobFault> {
        if let Planted::InJobs(fault) = self { Some(fault) } else { None }
    }

    pub(super) fn in_members(self) -> Option<DurableFault> {
        if let Planted::InMembers(fault) = self { Some(fault) } else { None }
    }
}

#[test]
#[ignore = "needs a minute"]
fn the_simulation_notices_each_planted_fault() {
    for Control { name, symptoms, .. } in CONTROLS {
        let is_noticed = |seed: &u64| {
            let run = SeedRun::new(ONE_SEED, *seed, Some(name));
            symptoms.iter().any(|symptom| run.violations.iter().any(|violation| violation.contains(symptom)))
        };
        let seed =
            (0..SEEDS_MAX).find(is_noticed).unwrap_or_else(|| panic!("{SEEDS_MAX} seeds have missed {name}"));
        println!("seed {seed} has noticed {name}");
    }
}
