//! Runs a scenario: takes the due actions from the schedule, and the events from the connections.

mod clients;
mod figures;
mod pushes;
mod reasons;
mod requests;
mod topics;

use std::{
    collections::VecDeque,
    io,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    time::{Duration, Instant},
};

pub(crate) use self::figures::{Clients, Counts, Figures, Latency};
pub(crate) use self::reasons::exhaustion;
pub(crate) use self::requests::descriptors;
use self::{clients::Client, pushes::Pushes, requests::Requests, topics::Topics};
use crate::{
    histogram::Histogram,
    net::{Ended, Message, Net, Phase},
    outcome::{Generator, Invalid, Outcome},
    process::Process,
    response::Response,
    scenario::Scenario,
    schedule::Schedule,
};

/// How long a connection, a join, a reply or a delivery may take.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(10);
/// The most scheduled actions between two polls of the connections.
const ACTIONS_PER_TURN: usize = 256;
/// How often timeouts and Ctrl-C are noticed, at least.
const TURN_MAX: Duration = Duration::from_millis(50);
/// A generator that exceeds its permitted delay by this much gives up.
const HOPELESS_DELAY: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Action {
    EndInterval,
    /// The end of the last stage. Open attempts and pushes are still awaited.
    End,
    ChangeClients {
        planned: usize,
    },
    EndStep {
        client: usize,
        step: u32,
    },
    Push {
        client: usize,
        stay: u32,
        index: usize,
    },
    Request {
        client: usize,
        stay: u32,
        index: usize,
    },
    /// The timeout of the request with this due time.
    EndRequest {
        connection: usize,
        due: Instant,
    },
    Report,
}

/// The state of a run, once a second.
pub(crate) struct Progress {
    pub(crate) elapsed: Duration,
    pub(crate) clients: Clients,
    pub(crate) total: Counts,
}

struct Run<'a> {
    scenario: &'a Scenario,
    start: Instant,
    schedule: Schedule<Action>,
    changes: Box<dyn Iterator<Item = (Duration, usize)> + 'a>,
    clients: Vec<Client>,
    count: Clients,
    /// The clients that are connecting or joining.
    attempts: usize,
    /// The clients that are to leave, each after the pushes before an id.
    leavers: VecDeque<(u64, usize)>,
    topics: Topics,
    pushes: Pushes<'a>,
    requests: Requests<'a>,
    figures: Figures,
    input_delay: Histogram,
    has_ended: bool,
    invalid: Option<Invalid>,
    is_interrupted: &'a AtomicBool,
    report: &'a mut dyn FnMut(&Progress),
}

/// Runs until the scenario has ended, or the run has become invalid.
pub(crate) fn run(
    scenario: &Scenario,
    is_interrupted: &AtomicBool,
    report: &mut dyn FnMut(&Progress),
) -> io::Result<Outcome> {
    let clients = scenario.clients.len();
    let duration = scenario.stages.duration();
    let topic = |client| {
        let (kind, variables) = scenario.client(client);
        kind.topic.text(variables)
    };
    let topics = Topics::new((0..clients).map(topic));
    let mut net = Net::new(&scenario.target)?.with_targets(&scenario.other_targets).with_clients(
        clients,
        scenario.heartbeat,
        TIMEOUT,
    );
    let process = Process::own();
    let start = Instant::now();
    let cpu_before = process.cpu().ok();
    let mut run = Run {
        scenario,
        start,
        schedule: Schedule::new(),
        changes: Box::new(scenario.stages.changes()),
        clients: vec![Client::default(); clients],
        count: Clients::default(),
        attempts: 0,
        leavers: VecDeque::new(),
        topics,
        pushes: Pushes::new(),
        requests: Requests::new(clients),
        figures: Figures::new(start, duration, &scenario.latencies),
        input_delay: Histogram::default(),
        has_ended: false,
        invalid: None,
        is_interrupted,
        report,
    };
    run.schedule_change();
    run.schedule.add(start + duration, Action::End);
    run.schedule.add(start + run.figures.interval, Action::EndInterval);
    run.schedule.add(start + Duration::from_secs(1), Action::Report);
    if let Err(error) = net.run(&mut run) {
        run.invalid = Some(Invalid::System(error.to_string()));
    }
    let elapsed = start.elapsed();
    run.figures.finish(run.count);
    let generator = Generator {
        delay: [run.schedule.behind(), &run.input_delay]
            .map(|delays| delays.quantile(0.99))
            .into_iter()
            .flatten()
            .max()
            .unwrap_or_default(),
        cpu_share: process
            .cpu()
            .ok()
            .zip(cpu_before)
            .map(|(after, before)| (after - before).div_duration_f64(elapsed)),
        peak_bytes: process.memory().ok().map(|memory| memory.peak),
    };
    (0..clients).for_each(|client| net.close(client));
    Ok(Outcome::new(scenario, run.figures, elapsed, generator, run.invalid))
}

impl Run<'_> {
    fn schedule_change(&mut self) {
        if let Some((at, planned)) = self.changes.next() {
            self.schedule.add(self.start + at, Action::ChangeClients { planned });
        }
    }

    /// Starts a client's pushes and requests. The golden ratio spreads any number of clients evenly over an
    /// interval.
    fn schedule_client(&mut self, client: usize, start: Instant) {
        const GOLDEN_RATIO: f64 = 0.618_033_988_749_895;
        let stay = self.clients[client].stay;
        let (kind, _) = self.scenario.client(client);
        let pushes = kind.pushes.iter().enumerate();
        let pushes = pushes.map(|(index, push)| (push.every, Action::Push { client, stay, index }));
        let requests = kind.requests.iter().enumerate();
        let requests =
            requests.map(|(index, request)| (request.every, Action::Request { client, stay, index }));
        for (number, (every, action)) in (1..).zip(pushes.chain(requests)) {
            let share = (client as f64 * GOLDEN_RATIO + f64::from(number) * std::f64::consts::SQRT_2).fract();
            self.schedule_after(start, every.mul_f64(share), action);
        }
    }

    /// The interval passes at the pace of the stages.
    fn schedule_after(&mut self, time: Instant, interval: Duration, action: Action) {
        self.schedule.add(self.start + self.scenario.stages.after(time - self.start, interval), action);
    }

    fn act(&mut self, net: &mut Net, action: Action, due: Instant, now: Instant) {
        match action {
            Action::EndInterval => {
                self.figures.end_interval(self.count);
                self.schedule.add(due + self.figures.interval, action);
            }
            Action::End => self.has_ended = true,
            Action::ChangeClients { planned } if !self.has_ended || planned < self.count.planned => {
                self.change_clients(net, planned, due);
                self.schedule_change();
            }
            Action::EndStep { client, step } if self.clients[client].step == step => {
                self.end_step(net, client, due)
            }
            Action::Push { client, stay, index } if !self.has_ended && self.clients[client].stay == stay => {
                let kind = &self.scenario.client(client).0.pushes[index];
                self.push(net, client, kind, due, now);
                self.schedule_after(due, kind.every, action);
            }
            Action::Request { client, stay, index }
                if !self.has_ended && self.clients[client].stay == stay =>
            {
                let kind = &self.scenario.client(client).0.requests[index];
                self.request(net, client, kind, due);
                self.schedule_after(due, kind.every, action);
            }
            Action::EndRequest { connection, due } => self.expire_request(net, connection, due),
            Action::Report => {
                (self.report)(&Progress {
                    elapsed: due - self.start,
                    clients: self.count,
                    total: self.figures.total,
                });
                self.schedule.add(due + Duration::from_secs(1), action);
            }
            Action::ChangeClients { .. }
            | Action::EndStep { .. }
            | Action::Push { .. }
            | Action::Request { .. } => {}
        }
    }
}

impl Phase for Run<'_> {
    fn loaded(&mut self, net: &mut Net, id: usize, response: &Response, now: Instant) {
        if id < self.clients.len() {
            self.take_page(net, id, response, now);
        } else {
            self.take_response(id, response, now);
        }
    }

    fn opened(&mut self, net: &mut Net, client: usize, now: Instant) {
        self.join(net, client, now);
    }

    fn message(&mut self, net: &mut Net, client: usize, message: &Message<'_>, now: Instant) {
        self.input_delay.record(net.input_delay(now));
        match (message.event, message.reference) {
            (b"phx_reply", b"1") => self.take_join_reply(net, client, message, now),
            (b"phx_reply", _) => self.take_reply(client, message, now),
            (b"phx_error", _) => self.fail(net, client, "the channel has crashed", now),
            (b"phx_close", _) => self.fail(net, client, "the server has closed the channel", now),
            _ => self.take_event(client, message, now),
        }
    }

    fn ended(&mut self, net: &mut Net, id: usize, how: Ended, now: Instant) {
        if id < self.clients.len() {
            self.fail(net, id, &reasons::end(&how), now);
        } else {
            self.lose_connection(net, id, &reasons::end(&how));
        }
    }

    fn tick(&mut self, net: &mut Net, now: Instant) -> Option<Instant> {
        self.expire_pushes(now);
        self.release_leavers(net);
        for _ in 0..ACTIONS_PER_TURN {
            let now = Instant::now();
            let Some((action, due)) = self.schedule.take(now) else { break };
            if now - due > self.scenario.generator_delay_max + HOPELESS_DELAY {
                self.invalid =
                    Some(Invalid::Saturated { delay: now - due, limit: self.scenario.generator_delay_max });
                break;
            }
            self.act(net, action, due, now);
        }
        if self.is_interrupted.load(Relaxed) {
            self.invalid = Some(Invalid::Interrupted);
        }
        let is_idle = self.attempts == 0 && self.pushes.is_empty() && self.requests.is_empty();
        let is_done = self.invalid.is_some() || self.has_ended && is_idle;
        self.schedule.next_due().filter(|_| !is_done).map(|due| due.min(now + TURN_MAX))
    }
}
