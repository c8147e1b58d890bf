//! The life of a client: it connects, joins, reconnects with backoff, and leaves when its stage says so.

use std::{
    io,
    time::{Duration, Instant},
};

use super::{Action, Run, TIMEOUT, reasons};
use crate::{
    net::{Message, Net},
    page::Page,
    response::Response,
    scenario::{CONNECT, JOIN},
};

const FIRST_BACKOFF: Duration = Duration::from_millis(200);
const BACKOFF_MAX: Duration = Duration::from_secs(5);

#[derive(Clone, Default)]
pub(super) struct Client {
    pub(super) state: State,
    /// It changes when the client arrives or leaves, which ends the scheduled pushes and requests.
    pub(super) stay: u32,
    /// It changes with the state, which ends the scheduled timeout or backoff.
    pub(super) step: u32,
    failures: u32,
    /// When it is to leave: the id of the first push whose reply and broadcast it does not await.
    leaves_at_push: u64,
    /// Until its first attempt has ended: the ids of the pushes that were due meanwhile.
    pub(super) held: Option<Vec<u64>>,
    /// The page that a client of a live view has loaded last.
    pub(super) page: Option<Box<Page>>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum State {
    #[default]
    Absent,
    Connecting {
        due: Instant,
    },
    Joining {
        due: Instant,
    },
    Joined,
    BackingOff,
}

impl Run<'_> {
    /// Adds or removes the last client.
    pub(super) fn change_clients(&mut self, net: &mut Net, planned: usize, due: Instant) {
        let client = planned.min(self.count.planned);
        let arrives = planned > self.count.planned;
        self.count.planned = planned;
        self.clients[client].stay += 1;
        self.topics.set_leaving(client, (!arrives).then(Instant::now));
        if !arrives {
            self.clients[client].leaves_at_push = self.pushes.next_id();
            self.leavers.push_back((self.pushes.next_id(), client));
            return self.leave_if_done(net, client);
        }
        self.schedule_client(client, due);
        if self.clients[client].state == State::Absent {
            self.clients[client].held = Some(Vec::new());
            self.connect(net, client, due);
        }
    }

    /// Lets the clients leave whose last awaited push has ended.
    pub(super) fn release_leavers(&mut self, net: &mut Net) {
        while let Some((_, client)) = self.leavers.pop_front_if(|(id, _)| self.pushes.have_ended_before(*id))
        {
            self.leave_if_done(net, client);
        }
    }

    /// A client that is to leave first waits for earlier replies and broadcasts, whose loss would otherwise
    /// go unnoticed.
    fn leave_if_done(&mut self, net: &mut Net, client: usize) {
        let Client { state, leaves_at_push, .. } = self.clients[client];
        let is_done = state == State::BackingOff
            || state == State::Joined && self.pushes.have_ended_before(leaves_at_push);
        if client >= self.count.planned && is_done {
            net.close(client);
            self.enter(client, State::Absent, None);
        }
    }

    /// Ends a backoff, or an attempt that has timed out.
    pub(super) fn end_step(&mut self, net: &mut Net, client: usize, due: Instant) {
        let figure = match self.clients[client].state {
            State::BackingOff if !self.has_ended => return self.connect(net, client, due),
            State::Connecting { .. } => CONNECT,
            State::Joining { .. } => JOIN,
            State::Absent | State::Joined | State::BackingOff => return,
        };
        self.figures.record(figure, due - TIMEOUT, due);
        self.fail(net, client, "no answer within 10 s", due);
    }

    /// Each attempt of a live view's client begins with a page load.
    fn connect(&mut self, net: &mut Net, client: usize, due: Instant) {
        let (kind, variables) = self.scenario.client(client);
        self.figures.count(due, |counts| counts.attempts += 1);
        self.enter(client, State::Connecting { due }, Some(due + TIMEOUT));
        let begun = if kind.is_live {
            net.load(client, &kind.topic.text(variables), &variables.cookies)
        } else {
            self.open_socket(net, client, &variables.cookies)
        };
        self.check_begun(net, client, begun, due);
    }

    pub(super) fn take_page(&mut self, net: &mut Net, client: usize, response: &Response, now: Instant) {
        let (kind, variables) = self.scenario.client(client);
        match Page::read(response, kind.pushes.iter().filter_map(|push| push.click.as_deref())) {
            Ok(page) => self.clients[client].page = Some(Box::new(page)),
            Err(error) => return self.fail(net, client, &error.to_string(), now),
        }
        let begun = self.open_socket(net, client, &response.cookies_after(&variables.cookies));
        self.check_begun(net, client, begun, now);
    }

    fn open_socket(&self, net: &mut Net, client: usize, cookies: &[String]) -> io::Result<()> {
        let (kind, variables) = self.scenario.client(client);
        let mut params: Vec<_> =
            kind.params.iter().map(|(name, value)| (name.as_str(), value.text(variables))).collect();
        params.extend(self.clients[client].page.as_deref().map(Page::socket_param));
        let token = kind.token.as_ref().map(|token| token.text(variables));
        net.connect_with(client, &params, token.as_deref(), cookies)
    }

    fn check_begun(&mut self, net: &mut Net, client: usize, begun: io::Result<()>, due: Instant) {
        if let Err(error) = begun {
            match reasons::exhaustion(&error, self.clients.len()) {
                Some(invalid) => self.invalid = Some(invalid),
                None => self.fail(net, client, &error.to_string(), due),
            }
        }
    }

    pub(super) fn join(&mut self, net: &mut Net, client: usize, now: Instant) {
        let State::Connecting { due } = self.clients[client].state else { return };
        self.figures.record(CONNECT, due, now);
        self.figures.count(now, |counts| counts.attempts += 1);
        self.enter(client, State::Joining { due: now }, Some(now + TIMEOUT));
        let (kind, variables) = self.scenario.client(client);
        let (topic, payload) = match &self.clients[client].page {
            Some(page) => {
                let url = self.scenario.target.page_url(&kind.topic.text(variables));
                (page.topic.as_str(), page.join_payload(url.as_str()))
            }
            None => (self.topics.name(client), kind.join_params.text(variables)),
        };
        net.send(client, &format!(r#"["1","1",{topic},"phx_join",{payload}]"#));
    }

    pub(super) fn take_join_reply(
        &mut self,
        net: &mut Net,
        client: usize,
        reply: &Message<'_>,
        now: Instant,
    ) {
        let State::Joining { due } = self.clients[client].state else { return };
        if !reply.is_ok() {
            return self.fail(net, client, &reasons::refusal(self.scenario, client, reply), now);
        }
        self.figures.record(JOIN, due, now);
        self.enter(client, State::Joined, None);
        self.topics.set_joined(client, Some(now));
        self.clients[client].failures = 0;
        self.send_held(net, client, now);
    }

    /// Counts an error, ends the connection, and plans the next one.
    pub(super) fn fail(&mut self, net: &mut Net, client: usize, cause: &str, now: Instant) {
        let (subject, at) = match self.clients[client].state {
            State::Connecting { due } => ("connect", due),
            State::Joining { due } => ("join", due),
            State::Joined => {
                self.figures.count(now, |counts| counts.attempts += 1);
                ("connection lost", now)
            }
            State::Absent | State::BackingOff => return,
        };
        self.figures.error(at, format!("{subject}: {cause}"));
        net.cut(client);
        let failures = &mut self.clients[client].failures;
        // Clients that fail together come back at different times.
        let jitter = 0.5 + (client * 37 % 100) as f64 / 200.0;
        let backoff = (FIRST_BACKOFF * (1 << *failures)).min(BACKOFF_MAX).mul_f64(jitter);
        *failures = (*failures + 1).min(8);
        self.enter(client, State::BackingOff, Some(now + backoff));
        self.send_held(net, client, now);
    }

    fn send_held(&mut self, net: &mut Net, client: usize, now: Instant) {
        self.clients[client].held.take().into_iter().flatten().for_each(|id| self.send(net, id, now));
        self.leave_if_done(net, client);
    }

    fn enter(&mut self, client: usize, state: State, until: Option<Instant>) {
        let is_attempt =
            |state| usize::from(matches!(state, State::Connecting { .. } | State::Joining { .. }));
        let Client { state: old, step, .. } = &mut self.clients[client];
        self.attempts = self.attempts + is_attempt(state) - is_attempt(*old);
        self.count.joined =
            self.count.joined + usize::from(state == State::Joined) - usize::from(*old == State::Joined);
        // A client that joins only after the load has ended was not held under it.
        if !self.has_ended {
            self.figures.joined_max = self.figures.joined_max.max(self.count.joined);
        }
        (*old, *step) = (state, step.wrapping_add(1));
        self.topics.set_joined(client, None);
        if let Some(until) = until {
            self.schedule.add(until, Action::EndStep { client, step: *step });
        }
    }
}
