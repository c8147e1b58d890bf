//! `joins`: the rate at which clients can connect and join.

use super::{LoadError, Run};
use crate::{
    workload::arrivals::{Arrivals, JoinRequest},
    workload::report::{Meter, round},
};

pub(super) const DETAILS: &str = "\
Each client connects, upgrades and joins a room of its own. With `rate` 0, a new client starts whenever fewer than
`window` are joining, and `joins_per_second` is the server's capacity. With a rate, clients start when they are due, and
`join_ms` is the time from then to the reply. `server_us_per_join` is the server's processor time (--pid).";

pub(super) fn run(run: &mut Run<'_>) -> Result<(), LoadError> {
    let (total, window) = (run.plan.count("connections"), run.plan.count("window"));
    let join_request = |id| Some(JoinRequest { topic: format!("room:{id}"), payload: "{}".to_owned() });
    let meter = Meter::start(run.server.as_ref())?;
    let crowd = match run.plan.number("rate") {
        0.0 => Arrivals::new(0..total, window, join_request),
        rate => Arrivals::at_rate(0..total, rate, join_request),
    };
    let arrived = crowd.arrive(&mut run.net)?;
    let usage = meter.stop()?;
    run.report.figure("joins_per_second", round(total as f64 / arrived.took.as_secs_f64()));
    run.report.figure("server_us_per_join", usage.server_micros_per(total as u64));
    run.report.latency("join_ms", &arrived.joins);
    run.report.generator(&usage, &arrived.behind);
    Ok(())
}
