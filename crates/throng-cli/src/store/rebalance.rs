//! `throng store rebalance` and `retire`: starts the moves, and watches them (Z7).

use std::error::Error;

use clap::Args;
use throng_console::{Client, ClientError, Reply, Request, StoreRequest};
use tokio::task::spawn_blocking;

use super::{
    StoreArgs, confirmation::confirm, explain, interrupts::Interrupts, output::Output, run_detached, shards,
};
use crate::sanitize;

const RATE_UNITS: [(&str, f64); 4] = [("gb", 1e9), ("mb", 1e6), ("kb", 1e3), ("b", 1.0)];

const CONTINUES: &str = "This has only stopped the watching: the nodes continue a rebalance that has begun.\n\
    Run the command again to watch it, or `throng store rebalance --cancel` to end it.";
const CANCELLATION_CONTINUES: &str =
    "This has only stopped the watching. Run the command again to wait until the rebalance has ended.";

#[derive(Debug, Args)]
pub(super) struct MoveArgs {
    /// Moves slots with at most this much a second: 500kB, 20MB, 1GB. Default: about 17MB.
    ///
    /// A running rebalance takes the new rate, and keeps its rate without this option.
    #[arg(long, value_name = "BYTES", value_parser = parse_rate)]
    pub(super) rate: Option<u64>,
    /// Lists the moves, and changes nothing.
    #[arg(long)]
    pub(super) dry_run: bool,
    /// Does not ask.
    #[arg(long, short)]
    pub(super) yes: bool,
}

impl MoveArgs {
    pub(super) fn request(&self, retire: Option<String>) -> StoreRequest {
        if self.dry_run {
            return StoreRequest::PlanRebalance { retire };
        }
        StoreRequest::Rebalance { retire, bytes_per_second_max: self.rate }
    }
}

pub(super) fn run(
    mut client: Client,
    args: &StoreArgs,
    moves: &MoveArgs,
    output: &mut Output,
) -> Result<(), Box<dyn Error>> {
    let to_store = |request| Request::Store { store: args.store.clone(), request };
    let mut ask = |request| only_reply(&mut client, &to_store(request)).map_err(explain);
    let request = args.command.request()?;
    // A running rebalance needs no plan, which would fail while a shard is unavailable.
    if let StoreRequest::Rebalance { retire, .. } = &request
        && ask(StoreRequest::RebalanceProgress)? == Reply::Rebalancing(None)
        && let Reply::RebalancePlan(plan) = ask(StoreRequest::PlanRebalance { retire: retire.clone() })?
    {
        output.note(&shards::plan(&plan));
        if plan.ends_rollback && !moves.yes {
            confirm("Move the slots?", "nothing was changed")?;
        }
    }
    let advice = if request == StoreRequest::CancelRebalance { CANCELLATION_CONTINUES } else { CONTINUES };
    run_detached(async {
        let watched = Interrupts::catch()?.run(watch(client, to_store(request), output)).await;
        match watched.map_err(|error| format!("{}\n{advice}", sanitize::error(error)))? {
            Reply::Refused(why) => Err(explain(ClientError::Refused(why)).into()),
            outcome => output.reply(&outcome),
        }
    })
}

pub(super) fn only_reply(client: &mut Client, request: &Request) -> Result<Reply, ClientError> {
    let mut last = client.ask(request)?;
    loop {
        match client.next_reply()? {
            Reply::Done => return Ok(last),
            reply => last = reply,
        }
    }
}

/// Shows the progress, and returns the outcome or the refusal. A thread waits for the replies, so that a
/// signal can end the wait.
async fn watch(mut client: Client, request: Request, output: &mut Output) -> Result<Reply, Box<dyn Error>> {
    let (mut reply, mut client) = spawn_blocking(move || (client.ask(&request), client)).await?;
    let mut known_problem = None;
    loop {
        match reply {
            Ok(Reply::Rebalancing(Some(info))) => {
                if let Some(problem) = info.problem.as_ref().filter(|_| info.problem != known_problem) {
                    output.note(&shards::stall(problem));
                }
                output.progress_with_bar(&shards::bar(&info), &shards::progress(&info));
                known_problem = info.problem;
            }
            Ok(Reply::Progress(_)) => {}
            Err(ClientError::Refused(why)) => return Ok(Reply::Refused(why)),
            outcome => return Ok(outcome?),
        }
        (reply, client) = spawn_blocking(move || (client.next_reply(), client)).await?;
    }
}

/// The unit is required, because `--rate 20` would hardly mean 20 bytes.
fn parse_rate(text: &str) -> Result<u64, &'static str> {
    let text = text.to_ascii_lowercase();
    let text = text.trim_end_matches("/s");
    let in_unit =
        |(unit, bytes): (&str, f64)| Some(text.strip_suffix(unit)?.trim().parse::<f64>().ok()? * bytes);
    match RATE_UNITS.into_iter().find_map(in_unit) {
        Some(bytes) if bytes.is_finite() && bytes >= 1.0 => Ok(bytes as u64),
        _ => Err("expected a positive number with a unit, such as 500kB, 20MB or 1GB"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn z7_a_rate_is_positive_and_has_a_unit() {
        let rates = ["7B", "500kB", "1.5 mb/s", "1GB"].map(parse_rate);
        assert_eq!(rates, [7, 500_000, 1_500_000, 1_000_000_000].map(Ok));
        for wrong in ["20", "0MB", "-1MB", "MB", "infMB", "nanB", "fast"] {
            assert!(parse_rate(wrong).is_err(), "{wrong}");
        }
    }
}
