//! `idle`: the memory of an idle connection.

use std::time::Instant;

use super::{LoadError, Run};
use crate::{
    net::{Ended, Message, Net, Phase},
    workload::arrivals::{Arrivals, JoinRequest},
};

pub(super) const DETAILS: &str = "\
Ten clients connect and join, so that the server has allocated what it needs only once. Then its resident memory is
read, and the other clients connect, each with one channel in a room of its own. After `seconds` of rest, the growth of
the memory divided by their number is `bytes_per_connection`. It needs --pid.";

/// Clients that connect before the first reading.
const FIRST: usize = 10;

pub(super) fn run(run: &mut Run<'_>) -> Result<(), LoadError> {
    let total = run.plan.count("connections") + FIRST;
    let window = run.plan.count("window");
    let join_request = |id| Some(JoinRequest { topic: format!("room:{id}"), payload: "{}".to_owned() });
    Arrivals::new(0..FIRST, window, join_request).arrive(&mut run.net)?;
    rest(run)?;
    let resident = |run: &Run<'_>| run.server.as_ref().map(|server| server.memory()).transpose();
    let before = resident(run)?;
    Arrivals::new(FIRST..total, window, join_request).arrive(&mut run.net)?;
    rest(run)?;
    if let (Some(before), Some(after)) = (before, resident(run)?) {
        let grown = after.resident.saturating_sub(before.resident);
        run.report.figure("bytes_per_connection", grown / (total - FIRST) as u64);
    }
    Ok(())
}

fn rest(run: &mut Run<'_>) -> Result<(), LoadError> {
    let mut rest = IdlePhase { until: Instant::now() + run.duration("seconds"), lost: None };
    run.net.run(&mut rest)?;
    rest.lost.map_or(Ok(()), |how| Err(LoadError::Ended(format!("{how:?}"))))
}

/// Waits until a time.
pub(super) struct IdlePhase {
    pub(super) until: Instant,
    pub(super) lost: Option<Ended>,
}

impl Phase for IdlePhase {
    fn opened(&mut self, _: &mut Net, _: usize, _: Instant) {}

    fn message(&mut self, _: &mut Net, _: usize, _: &Message<'_>, _: Instant) {}

    fn ended(&mut self, _: &mut Net, _: usize, how: Ended, _: Instant) {
        self.lost = Some(how);
    }

    fn tick(&mut self, _: &mut Net, now: Instant) -> Option<Instant> {
        (now < self.until && self.lost.is_none()).then_some(self.until)
    }
}
