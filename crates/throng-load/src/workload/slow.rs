//! `slow`: some subscribers do not read.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use super::{
    LoadError, Run,
    delivery::{DeliveryPhase, Traffic},
    idle::IdlePhase,
};
use crate::{
    net::{Ended, Message, Net, Phase},
    workload::arrivals::{Arrivals, JoinRequest},
    workload::report::Meter,
};

pub(super) const DETAILS: &str = "\
All clients join one room, and one of them sends messages, as with `fanout`. The `slow` clients do not read after the
upgrade, and have small receive buffers. The figures are those of the other clients: with good isolation, `delivery_ms`
is the same as without slow clients. `server_peak_bytes` shows whether the server limits its queues (--pid). At the end
the slow clients read what is left, and `slow_ended` counts how their connections ended.";

/// Time for which the slow clients read at the end.
const AFTERWARDS: Duration = Duration::from_secs(3);

pub(super) fn run(run: &mut Run<'_>) -> Result<(), LoadError> {
    let (readers, slow) = (run.plan.count("connections"), run.plan.count("slow"));
    let traffic =
        Traffic { kind: "room", members: readers, room: readers, senders: 1, rate: run.plan.number("rate") };
    let join_request = |_| Some(JoinRequest { topic: traffic.topic(0), payload: "{}".to_owned() });
    Arrivals::new(0..readers + slow, 50, join_request).slow_from(readers).arrive(&mut run.net)?;
    // Gives the slow clients time to join, as they do not read the replies.
    run.net.run(&mut IdlePhase { until: Instant::now() + Duration::from_secs(1), lost: None })?;
    let total = (traffic.rate * run.plan.number("seconds")).max(1.0) as u64;
    let meter = Meter::start(run.server.as_ref())?;
    let mut phase = DeliveryPhase::new(traffic, total, 1, run.body());
    run.net.run(&mut phase)?;
    let usage = meter.stop()?;
    phase.tell(&mut run.report);
    run.report.generator(&usage, phase.schedule.behind());
    let mut after = DrainPhase { until: Instant::now() + AFTERWARDS, ended: BTreeMap::new() };
    for (_, how) in phase.ended {
        after.count(&how);
    }
    (readers..readers + slow).for_each(|id| run.net.wake(id, &mut after));
    run.net.run(&mut after)?;
    run.report.figure("slow_ended", serde_json::json!(after.ended));
    Ok(())
}

/// Lets the slow clients read.
struct DrainPhase {
    until: Instant,
    ended: BTreeMap<String, u64>,
}

impl DrainPhase {
    fn count(&mut self, how: &Ended) {
        *self.ended.entry(format!("{how:?}")).or_default() += 1;
    }
}

impl Phase for DrainPhase {
    fn opened(&mut self, _: &mut Net, _: usize, _: Instant) {}

    fn message(&mut self, _: &mut Net, _: usize, _: &Message<'_>, _: Instant) {}

    fn ended(&mut self, _: &mut Net, _: usize, how: Ended, _: Instant) {
        self.count(&how);
    }

    fn tick(&mut self, _: &mut Net, now: Instant) -> Option<Instant> {
        (now < self.until).then_some(self.until)
    }
}
