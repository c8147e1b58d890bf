//! The options of `throng jobs limit`.

use std::time::Duration;

use clap::Args;
use throng_console::JobsRequest;
use throng_jobs::inspect::Limit;

type Rate = (u32, Duration);

#[derive(Debug, Args)]
#[group(required = true)]
pub(super) struct LimitArgs {
    /// The running attempts of all nodes together.
    #[arg(long, value_name = "N")]
    concurrency: Option<u32>,
    /// The running attempts of each key.
    #[arg(long, value_name = "N")]
    concurrency_per_key: Option<u32>,
    /// The running attempts of each worker.
    #[arg(long, value_name = "N")]
    concurrency_per_node: Option<u32>,
    /// The starts in a period, such as 100/s, 5/10m or 1000/h.
    #[arg(long, value_name = "N/PERIOD", value_parser = rate)]
    rate: Option<Rate>,
    /// The same for each key.
    #[arg(long, value_name = "N/PERIOD", value_parser = rate)]
    rate_per_key: Option<Rate>,
    /// Returns to the limits that the workers declare.
    #[arg(long, conflicts_with_all = ["concurrency", "concurrency_per_key", "concurrency_per_node"])]
    #[arg(conflicts_with_all = ["rate", "rate_per_key"])]
    reset: bool,
}

impl LimitArgs {
    pub(super) fn request(&self, queue: String) -> JobsRequest {
        if self.reset {
            return JobsRequest::ResetLimits(queue);
        }
        let limits = [
            self.concurrency.map(Limit::Concurrency),
            self.concurrency_per_key.map(Limit::ConcurrencyPerKey),
            self.concurrency_per_node.map(Limit::ConcurrencyPerNode),
            self.rate.map(|(starts, period)| Limit::Rate(starts, period)),
            self.rate_per_key.map(|(starts, period)| Limit::RatePerKey(starts, period)),
        ];
        JobsRequest::SetLimits { queue, limits: limits.into_iter().flatten().collect() }
    }
}

fn rate(text: &str) -> Result<Rate, &'static str> {
    parse_rate(&text.replace(' ', "")).ok_or("expected starts and a period, such as 100/s, 5/10m or 1000/h")
}

fn parse_rate(text: &str) -> Option<Rate> {
    let (starts, period) = text.split_once('/')?;
    let (count, unit) = period.split_at(period.find(char::is_alphabetic)?);
    let count: u32 = if count.is_empty() { 1 } else { count.parse().ok()? };
    let unit = match unit {
        "ms" => Duration::from_millis(1),
        "s" | "sec" | "second" => Duration::from_secs(1),
        "m" | "min" | "minute" => Duration::from_secs(60),
        "h" | "hour" => Duration::from_secs(3_600),
        "d" | "day" => Duration::from_secs(86_400),
        _ => return None,
    };
    Some((starts.parse().ok()?, unit * count))
}
