//! The HTTP requests of a run. All clients share a pool of connections, as they do behind a proxy (J43).

use std::{collections::VecDeque, time::Instant};

use super::{Action, Run, TIMEOUT, reasons};
use crate::{
    net::Net,
    response::Response,
    scenario::{RequestKind, Scenario},
};

/// The most requests that await their response. A further request fails.
const CONNECTIONS_MAX: usize = 500;
/// The pool begins with this many connections, so that each node of a server gets requests.
const CONNECTIONS_MIN: usize = 12;

pub(super) struct Requests<'a> {
    /// The id of the first connection. The lower ids are those of the clients.
    first_id: usize,
    /// The open request of each connection.
    open: Vec<Option<Request<'a>>>,
    /// The ids of the connections without a request. They take turns.
    idle: VecDeque<usize>,
}

#[derive(Clone, Copy)]
struct Request<'a> {
    kind: &'a RequestKind,
    client: usize,
    due: Instant,
    /// Whether its connection has served an earlier request.
    reuses_connection: bool,
}

/// The most connections that a scenario opens.
pub(crate) fn descriptors(scenario: &Scenario) -> usize {
    let has_requests = scenario.kinds.iter().any(|kind| !kind.requests.is_empty());
    scenario.clients.len() + if has_requests { CONNECTIONS_MAX } else { 0 }
}

impl<'a> Requests<'a> {
    pub(super) fn new(first_id: usize) -> Requests<'a> {
        let idle = (first_id..first_id + CONNECTIONS_MIN).collect();
        Requests { first_id, open: vec![None; CONNECTIONS_MIN], idle }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.idle.len() == self.open.len()
    }

    fn take_idle(&mut self) -> Option<usize> {
        if self.idle.is_empty() && self.open.len() < CONNECTIONS_MAX {
            self.idle.push_back(self.first_id + self.open.len());
            self.open.push(None);
        }
        self.idle.pop_front()
    }

    fn on(&mut self, connection: usize) -> &mut Option<Request<'a>> {
        &mut self.open[connection - self.first_id]
    }

    fn end(&mut self, connection: usize) -> Option<Request<'a>> {
        let request = self.on(connection).take()?;
        self.idle.push_back(connection);
        Some(request)
    }
}

impl<'a> Run<'a> {
    pub(super) fn request(&mut self, net: &mut Net, client: usize, kind: &'a RequestKind, due: Instant) {
        self.figures.count(due, |counts| counts.attempts += 1);
        let Some(connection) = self.requests.take_idle() else {
            let reason = format!("{}: {CONNECTIONS_MAX} earlier requests have no response yet", kind.name);
            return self.figures.error(due, reason);
        };
        self.schedule.add(due + TIMEOUT, Action::EndRequest { connection, due });
        self.send_request(net, connection, Request { kind, client, due, reuses_connection: false });
    }

    pub(super) fn take_response(&mut self, connection: usize, response: &Response, now: Instant) {
        if !(200..300).contains(&response.status) {
            return self.fail_request(connection, &format!("HTTP status {}", response.status));
        }
        if let Some(request) = self.requests.end(connection) {
            self.figures.record(request.kind.response, request.due, now);
        }
    }

    /// A server may close an idle connection just as a request is sent, so that request is sent again.
    pub(super) fn lose_connection(&mut self, net: &mut Net, connection: usize, cause: &str) {
        match *self.requests.on(connection) {
            Some(request) if request.reuses_connection => self.send_request(net, connection, request),
            _ => self.fail_request(connection, cause),
        }
    }

    pub(super) fn expire_request(&mut self, net: &mut Net, connection: usize, due: Instant) {
        let Some(request) = self.requests.on(connection).filter(|request| request.due == due) else { return };
        self.figures.record(request.kind.response, due, due + TIMEOUT);
        net.cut(connection);
        self.fail_request(connection, "no response within 10 s");
    }

    fn send_request(&mut self, net: &mut Net, connection: usize, request: Request<'a>) {
        let reuses_connection = net.is_connected(connection);
        *self.requests.on(connection) = Some(Request { reuses_connection, ..request });
        let (_, variables) = self.scenario.client(request.client);
        if let Err(error) = net.get(connection, &request.kind.path.text(variables), &variables.cookies) {
            match reasons::exhaustion(&error, descriptors(self.scenario)) {
                Some(invalid) => self.invalid = Some(invalid),
                None => self.fail_request(connection, &error.to_string()),
            }
        }
    }

    fn fail_request(&mut self, connection: usize, cause: &str) {
        if let Some(request) = self.requests.end(connection) {
            self.figures.error(request.due, format!("{}: {cause}", request.kind.name));
        }
    }
}
