//! Compares the circuit with a simple model.
//!
//! The model keeps all calls and searches them each time.

use std::collections::{BTreeMap, BTreeSet};

use super::*;

const WINDOW: u64 = 1_000;
const WAITS: [u64; 3] = [500, 1_000, 2_000];

/// Times are milliseconds.
struct Model {
    trip: TripPolicy,
    recovery: Recovery,
    /// Calls since it was last closed, in order: their times, and whether they failed.
    outcomes: Vec<(u64, bool)>,
    trips: usize,
    opened: Option<u64>,
    half_open: Option<HalfOpen>,
    is_disabled: bool,
    /// Calls admitted since it was last closed.
    ordinary: BTreeSet<u32>,
}

struct HalfOpen {
    /// Running probes, and those of the current round.
    under_way: BTreeSet<u32>,
    waited_for: BTreeSet<u32>,
    succeeded: u32,
    last: u64,
}

impl Model {
    fn new(trip: TripPolicy, recovery: Recovery) -> Self {
        Self {
            trip,
            recovery,
            outcomes: Vec::new(),
            trips: 0,
            opened: None,
            half_open: None,
            is_disabled: false,
            ordinary: BTreeSet::new(),
        }
    }

    fn wait(&self) -> u64 {
        WAITS[(self.trips - 1).min(WAITS.len() - 1)]
    }

    fn close(&mut self) {
        *self = Self { is_disabled: self.is_disabled, ..Self::new(self.trip, self.recovery) };
    }

    fn open(&mut self, now: u64) {
        self.trips += 1;
        (self.opened, self.half_open) = (Some(now), None);
        self.ordinary.clear();
    }

    fn wait_ends(&mut self, now: u64) {
        if self.half_open.is_none() && self.opened.is_some_and(|opened| now >= opened + self.wait()) {
            match self.recovery {
                Recovery::Full => self.close(),
                Recovery::HalfOpen { .. } => {
                    let (under_way, waited_for) = (BTreeSet::new(), BTreeSet::new());
                    self.half_open = Some(HalfOpen { under_way, waited_for, succeeded: 0, last: now });
                }
            }
        }
    }

    fn ask(&mut self, call: u32, now: u64) -> bool {
        if self.is_disabled {
            return false;
        }
        self.wait_ends(now);
        let wait = if self.trips > 0 { self.wait() } else { 0 };
        match (&mut self.half_open, self.recovery) {
            (Some(half_open), Recovery::HalfOpen { permits, .. }) => {
                if !half_open.waited_for.is_empty() && now >= half_open.last + wait {
                    half_open.waited_for.clear();
                    self.trips += 1;
                }
                let is_free = half_open.waited_for.len() < permits as usize;
                if is_free {
                    half_open.waited_for.insert(call);
                    half_open.last = now;
                    half_open.under_way.insert(call);
                }
                is_free
            }
            _ => self.opened.is_none() && self.ordinary.insert(call),
        }
    }

    fn settle(&mut self, call: u32, outcome: Outcome, now: u64) {
        if let Some(half_open) = &mut self.half_open {
            if half_open.under_way.remove(&call) {
                let is_waited_for = half_open.waited_for.remove(&call);
                if outcome == Outcome::Success || (is_waited_for && outcome == Outcome::Failure) {
                    self.count(outcome == Outcome::Failure, now);
                }
            }
        } else if self.ordinary.remove(&call) && outcome != Outcome::Ignored {
            self.count(outcome == Outcome::Failure, now);
        }
    }

    fn count(&mut self, has_failed: bool, now: u64) {
        match (&mut self.half_open, self.recovery) {
            (Some(_), _) if has_failed => self.open(now),
            (Some(half_open), Recovery::HalfOpen { successes, .. }) => {
                half_open.succeeded += 1;
                if half_open.succeeded >= successes {
                    self.close();
                }
            }
            _ if self.opened.is_some() => {}
            _ => {
                self.outcomes.push((now, has_failed));
                if self.trips_now(now) {
                    self.open(now);
                }
            }
        }
    }

    fn trips_now(&self, now: u64) -> bool {
        let failures = |outcomes: &[(u64, bool)]| outcomes.iter().filter(|(_, failed)| *failed).count();
        let all = &self.outcomes;
        match self.trip {
            TripPolicy::Count { max, .. } => {
                let first = all.partition_point(|&(at, _)| at + WINDOW <= now);
                all.last().is_some_and(|last| last.1) && failures(&all[first..]) > max as usize
            }
            // The window is never exceeded.
            TripPolicy::Rate { ratio, min_calls, .. } => {
                all.len() >= min_calls as usize && failures(all) as f64 >= ratio * all.len() as f64
            }
            TripPolicy::Consecutive(max) => {
                all.iter().rev().take_while(|(_, failed)| *failed).count() >= max as usize
            }
        }
    }
}

#[test]
fn o9_it_agrees_with_a_model_over_a_million_events() {
    let events = if cfg!(miri) { 300 } else { 1_000_000 };
    let trips = [
        TripPolicy::Count { max: 4, window: Duration::from_millis(WINDOW) },
        TripPolicy::Rate { ratio: 0.4, min_calls: 10, window: Duration::from_secs(1_000_000_000) },
        TripPolicy::Consecutive(3),
    ];
    let recoveries = [
        Recovery::Full,
        Recovery::HalfOpen { permits: 1, successes: 1 },
        Recovery::HalfOpen { permits: 3, successes: 5 },
    ];
    let pairs: Vec<_> =
        trips.into_iter().flat_map(|trip| recoveries.map(|recovery| (trip, recovery))).collect();
    let seed = std::env::var("THRONG_FIRST_SEED").map_or(1, |seed| seed.parse().unwrap());
    println!("THRONG_FIRST_SEED={seed}");
    let mut rng = Rng::from_seed(seed);
    for (trip, recovery) in &pairs {
        let met = agree(*trip, *recovery, events / pairs.len() + 1, &mut rng);
        assert!(
            cfg!(miri) || met.len() == if *recovery == Recovery::Full { 3 } else { 4 },
            "only {met:?} with {trip:?}"
        );
    }
}

/// Runs `events` random events and returns the states that occurred.
fn agree(trip: TripPolicy, recovery: Recovery, events: usize, rng: &mut Rng) -> BTreeSet<&'static str> {
    let [min, .., max] = WAITS.map(Duration::from_millis);
    let rules = BreakerRules { trip, recovery, open_for: Backoff { min, max, jitter: 0.0 }, injected: 0.0 };
    let (mut circuit, mut model) = (Circuit::new(rules, Rng::from_seed(1)), Model::new(trip, recovery));
    let (start, mut now, mut calls) = (Instant::now(), 0, 0);
    let (mut under_way, mut met) = (BTreeMap::new(), BTreeSet::new());
    for event in 0..events {
        let mut below = |limit: u32| (rng.next_f64() * f64::from(limit)) as u32;
        now += u64::from(if below(50) == 0 { below(3_000) } else { below(20) });
        let at = start + Duration::from_millis(now);
        match below(1_000) {
            0..500 => {
                calls += 1;
                let (asked, expected) = (circuit.admit(at), model.ask(calls, now));
                assert_eq!(asked.is_ok(), expected, "event {event} at {now} ms: {circuit:?}");
                under_way.extend(asked.ok().map(|admitted| (calls, admitted)));
            }
            500..980 => {
                // Some calls never report an outcome.
                let Some(call) = under_way.keys().nth(below(4) as usize).copied() else { continue };
                let Some(admitted) = under_way.remove(&call) else { continue };
                let outcome = match below(10) {
                    0..3 => Outcome::Failure,
                    3..9 => Outcome::Success,
                    _ => Outcome::Ignored,
                };
                circuit.settle(admitted, outcome, at);
                model.settle(call, outcome, now);
            }
            980..990 => {
                circuit.fail(at);
                model.wait_ends(now);
                model.count(true, now);
            }
            990..993 => {
                circuit.close();
                model.close();
            }
            993..995 => {
                circuit.disable();
                model.is_disabled = true;
            }
            _ => {
                circuit.enable();
                if std::mem::take(&mut model.is_disabled) {
                    model.close();
                }
            }
        }
        met.insert(match circuit.state(at) {
            BreakerState::Closed => "closed",
            BreakerState::Open(_) => "open",
            BreakerState::HalfOpen => "half-open",
            BreakerState::Disabled => "disabled",
        });
    }
    met
}
