//! The results as one line of JSON. Later releases may add fields.

use std::time::Duration;

use serde_json::{Map, Value, json};

use super::QUANTILES;
use crate::{outcome::Outcome, run::Latency, search::Capacity};

const FORMAT: u32 = 1;

pub(crate) fn line(outcome: &Outcome) -> String {
    format!("{}\n", figures(outcome))
}

/// The result of a search, with the figures of one of its runs.
pub(crate) fn limit(outcome: &Outcome, limit: Capacity) -> String {
    let mut figures = figures(outcome);
    figures["limit"] = json!({ "clients": limit.clients, "exact": limit.is_exact });
    format!("{figures}\n")
}

fn figures(outcome: &Outcome) -> Value {
    let Outcome { figures, generator, .. } = outcome;
    let checks = outcome.checks.iter().map(
        |check| json!({ "threshold": check.threshold, "found": check.found, "passed": check.has_passed }),
    );
    json!({
        "format": FORMAT,
        "verdict": outcome.verdict().word(),
        "invalid": outcome.invalid.as_ref().map(ToString::to_string),
        "url": outcome.url,
        "seconds": millis(outcome.elapsed) / 1e3,
        "clients": { "planned": outcome.planned_clients, "joined_max": figures.joined_max },
        "attempts": figures.total.attempts,
        "pushes": figures.total.pushes,
        "errors": figures.total.errors,
        "error_reasons": figures.reasons,
        "deliveries": figures.total.deliveries,
        "lost": figures.total.lost,
        "latency_ms": Map::from_iter(figures.latencies.iter().map(latency)),
        "thresholds": Vec::from_iter(checks),
        "generator": { "delay_ms": millis(generator.delay), "cpu_share": generator.cpu_share, "peak_bytes": generator.peak_bytes },
    })
}

fn latency(Latency { name, total, .. }: &Latency) -> (String, Value) {
    let quantiles =
        QUANTILES.map(|(name, share)| (name.to_owned(), total.quantile(share).map(millis).into()));
    (
        name.clone(),
        Value::Object(quantiles.into_iter().chain([("samples".to_owned(), total.count().into())]).collect()),
    )
}

fn millis(duration: Duration) -> f64 {
    duration.as_micros() as f64 / 1e3
}
