//! A scenario: which clients connect when, what they push, and what the run has to achieve (J28).

mod fields;
mod file;
mod lines;
mod parse;
mod stages;
mod template;
mod threshold;

use std::{path::PathBuf, time::Duration};

pub(crate) use self::{
    file::read,
    stages::{CLIENTS_MAX, Stage, Stages},
    template::{Template, Variables},
    threshold::{Limit, Threshold},
};
use crate::target::Target;

/// The indexes of the latencies that each scenario has.
pub(crate) const CONNECT: usize = 0;
pub(crate) const JOIN: usize = 1;

#[derive(Debug)]
pub(crate) struct Scenario {
    pub(crate) target: Target,
    /// Further nodes of the server. The clients take all nodes in turn.
    pub(crate) other_targets: Vec<Target>,
    pub(crate) stages: Stages,
    pub(crate) thresholds: Vec<Threshold>,
    /// The `[[client]]` tables.
    pub(crate) kinds: Vec<ClientKind>,
    /// The names of the latencies.
    pub(crate) latencies: Vec<String>,
    pub(crate) heartbeat: Duration,
    /// The generator's own delay at the 99th percentile, above which the run is invalid.
    pub(crate) generator_delay_max: Duration,
    /// The values of `{env.NAME}`.
    pub(crate) environment: Vec<String>,
    /// As many as the highest stage has.
    pub(crate) clients: Vec<ClientPlan>,
    /// The scenario file and the data file.
    pub(crate) files: Vec<PathBuf>,
}

#[derive(Debug)]
pub(crate) struct ClientKind {
    weight: u64,
    pub(crate) login: Option<Login>,
    pub(crate) params: Vec<(String, Template)>,
    pub(crate) token: Option<Template>,
    pub(crate) is_live: bool,
    /// For a live view, the path of its page.
    pub(crate) topic: Template,
    pub(crate) join_params: Template,
    pub(crate) pushes: Vec<PushKind>,
    pub(crate) requests: Vec<RequestKind>,
}

/// A `POST` to the target before the run, whose response a client uses as `{login}`.
#[derive(Debug)]
pub(crate) struct Login {
    pub(crate) path: String,
    pub(crate) body: Template,
    pub(crate) encoding: LoginEncoding,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LoginEncoding {
    Text,
    Json,
    /// The body is a JSON object, whose fields are sent as a form.
    Form,
}

#[derive(Debug)]
pub(crate) struct PushKind {
    pub(crate) name: String,
    /// As a JSON string.
    pub(crate) event: String,
    pub(crate) payload: Template,
    /// The id of an element of the page, whose click replaces the payload.
    pub(crate) click: Option<String>,
    pub(crate) every: Duration,
    /// The index of the latency of its replies, if the server replies.
    pub(crate) reply: Option<usize>,
    pub(crate) broadcast: Option<Broadcast>,
}

/// A `GET` that a client repeats.
#[derive(Debug)]
pub(crate) struct RequestKind {
    pub(crate) name: String,
    pub(crate) path: Template,
    pub(crate) every: Duration,
    /// The index of the latency of its responses.
    pub(crate) response: usize,
}

#[derive(Debug)]
pub(crate) struct Broadcast {
    pub(crate) event: String,
    /// The index of the latency of its deliveries.
    pub(crate) delivery: usize,
    pub(crate) reaches_sender: bool,
}

#[derive(Debug)]
pub(crate) struct ClientPlan {
    pub(crate) kind: usize,
    pub(crate) variables: Variables,
}

impl ClientKind {
    pub(crate) fn templates(&self) -> impl Iterator<Item = &Template> {
        let params = self.params.iter().map(|(_, value)| value);
        let own = params.chain(&self.token).chain([&self.topic, &self.join_params]);
        own.chain(self.login.iter().map(|login| &login.body))
            .chain(self.pushes.iter().map(|push| &push.payload))
            .chain(self.requests.iter().map(|request| &request.path))
    }
}

impl Scenario {
    pub(crate) fn client(&self, id: usize) -> (&ClientKind, &Variables) {
        (&self.kinds[self.clients[id].kind], &self.clients[id].variables)
    }

    /// Makes text from the server fit for any output: short, printable, and without this client's parameters
    /// and tokens (J33).
    pub(crate) fn quote(&self, id: usize, text: &str) -> String {
        const CHARACTERS_MAX: usize = 100;
        /// Shorter values would hide parts of words.
        const SECRET_BYTES_MIN: usize = 3;
        let (kind, variables) = self.client(id);
        let mut secrets: Vec<_> =
            self.environment.iter().chain(self.target.query_values()).cloned().collect();
        kind.templates()
            .take(kind.params.len() + kind.token.iter().len())
            .for_each(|value| secrets.push(value.text(variables)));
        kind.login.iter().for_each(|login| login.body.collect_texts(variables, &mut secrets));
        kind.join_params.collect_texts(variables, &mut secrets);
        variables.collect_texts(&mut secrets);
        secrets.retain(|secret| secret.len() >= SECRET_BYTES_MIN);
        secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
        let text = secrets.iter().fold(text.to_owned(), |text, secret| text.replace(secret, "…"));
        crate::text::printable(&text.trim().chars().take(CHARACTERS_MAX).collect::<String>())
    }
}

/// The kind of each client. Each first part of the clients has about the shares of the weights.
fn kinds_by_weight(weights: Vec<u64>) -> impl Iterator<Item = usize> {
    let total = weights.iter().sum::<u64>() as i64;
    let mut credits = vec![0; weights.len()];
    std::iter::from_fn(move || {
        credits.iter_mut().zip(&weights).for_each(|(credit, weight)| *credit += *weight as i64);
        let kind = (0..credits.len()).rev().max_by_key(|kind| credits[*kind])?;
        credits[kind] -= total;
        Some(kind)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn j28_kinds_of_clients_share_each_stage_by_weight() {
        assert_eq!(Vec::from_iter(kinds_by_weight(vec![3, 1]).take(8)), [0, 0, 1, 0, 0, 0, 1, 0]);
    }
}
