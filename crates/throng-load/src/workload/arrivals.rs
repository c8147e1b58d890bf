//! Connects clients and joins their topics, a limited number at a time or at a rate.

use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

use crate::{
    histogram::Histogram,
    net::{Ended, Message, Net, Phase},
    workload::LoadError,
    workload::steady::Steady,
};

/// Time for all clients to join.
const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(180);

/// Delay before a client retries a join that an overloaded server refused, as in phoenix.js.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The reference of a client's join, which is its join reference too.
pub(crate) const JOIN_REF: &str = "1";

/// A topic and the payload of the join.
#[derive(Clone, Debug)]
pub(crate) struct JoinRequest {
    pub(crate) topic: String,
    pub(crate) payload: String,
}

/// The phase in which clients connect and join.
pub(crate) struct Arrivals<S> {
    join_request: S,
    pace: Pace,
    next: usize,
    end: usize,
    /// Clients from this number on never read.
    slow_from: usize,
    /// When each client that is still joining began.
    began: Vec<Option<Instant>>,
    /// Clients that will retry their join, with the time.
    retries: VecDeque<(Instant, usize)>,
    joining: usize,
    arrived: usize,
    failed: usize,
    first_failure: Option<String>,
    joins: Histogram,
    started: Instant,
    last: Instant,
}

/// When the next client starts.
enum Pace {
    /// When fewer than this many are joining.
    Window(usize),
    /// At its due time.
    Schedule(Steady),
}

/// The figures of a completed phase.
#[derive(Debug)]
pub(crate) struct ArrivalStats {
    pub(crate) took: Duration,
    /// Time from the start, or the due time, of a connection to the reply to its join.
    pub(crate) joins: Histogram,
    pub(crate) behind: Histogram,
}

impl<S: Fn(usize) -> Option<JoinRequest>> Arrivals<S> {
    /// Connects these clients, at most `window` at a time. `join_request` returns each client's join, if any.
    pub(crate) fn new(clients: std::ops::Range<usize>, window: usize, join_request: S) -> Arrivals<S> {
        Arrivals::of(clients, Pace::Window(window.max(1)), join_request)
    }

    /// Connects these clients at a rate, without waiting for earlier ones.
    pub(crate) fn at_rate(clients: std::ops::Range<usize>, rate: f64, join_request: S) -> Arrivals<S> {
        let total = clients.len() as u64;
        Arrivals::of(clients, Pace::Schedule(Steady::new(Instant::now(), rate, 1, total)), join_request)
    }

    fn of(clients: std::ops::Range<usize>, pace: Pace, join_request: S) -> Arrivals<S> {
        let now = Instant::now();
        Arrivals {
            join_request,
            pace,
            next: clients.start,
            end: clients.end,
            slow_from: usize::MAX,
            began: vec![None; clients.end],
            retries: VecDeque::new(),
            joining: 0,
            arrived: 0,
            failed: 0,
            first_failure: None,
            joins: Histogram::default(),
            started: now,
            last: now,
        }
    }

    pub(crate) fn slow_from(mut self, id: usize) -> Self {
        self.slow_from = id;
        self
    }

    /// Runs until all clients have joined.
    ///
    /// # Errors
    ///
    /// A client could not join.
    pub(crate) fn arrive(mut self, net: &mut Net) -> Result<ArrivalStats, LoadError> {
        net.run(&mut self)?;
        let behind = match &self.pace {
            Pace::Window(_) => Histogram::default(),
            Pace::Schedule(schedule) => schedule.behind().clone(),
        };
        match self.first_failure {
            Some(first) => Err(LoadError::Arrival { failed: self.failed, first }),
            None => Ok(ArrivalStats { took: self.last - self.started, joins: self.joins, behind }),
        }
    }

    fn start_client(&mut self, net: &mut Net, due: Instant) {
        let id = self.next;
        self.next += 1;
        self.joining += 1;
        self.began[id] = Some(due);
        let begun = if id >= self.slow_from { net.connect_slow(id) } else { net.connect(id) };
        if let Err(error) = begun {
            self.fail(id, format!("cannot connect: {error}"));
        }
    }

    fn arrive_one(&mut self, id: usize, now: Instant) {
        if let Some(began) = self.began[id].take() {
            self.joining -= 1;
            self.arrived += 1;
            self.last = now;
            self.joins.record(now.saturating_duration_since(began));
        }
    }

    fn fail(&mut self, id: usize, why: String) {
        if let Some(began) = self.began.get_mut(id) {
            self.joining -= usize::from(began.take().is_some());
        }
        self.failed += 1;
        self.first_failure.get_or_insert(why);
    }
}

impl<S: Fn(usize) -> Option<JoinRequest>> Phase for Arrivals<S> {
    fn opened(&mut self, net: &mut Net, id: usize, now: Instant) {
        match (self.join_request)(id) {
            Some(join_request) => net.send(id, &join(&join_request)),
            None => self.arrive_one(id, now),
        }
        if id >= self.slow_from {
            self.arrive_one(id, now);
        }
    }

    fn message(&mut self, _: &mut Net, id: usize, message: &Message<'_>, now: Instant) {
        if !message.is_reply() || message.reference != JOIN_REF.as_bytes() || self.began.get(id).is_none() {
            return;
        }
        if message.is_ok() {
            self.arrive_one(id, now);
        } else if memchr::memmem::find(message.payload, b"\"overloaded\"").is_some() {
            self.retries.push_back((now + RETRY_DELAY, id));
        } else {
            self.fail(id, format!("join refused: {}", String::from_utf8_lossy(message.payload)));
        }
    }

    fn ended(&mut self, _: &mut Net, id: usize, how: Ended, _: Instant) {
        self.fail(id, format!("{how:?}"));
    }

    fn tick(&mut self, net: &mut Net, now: Instant) -> Option<Instant> {
        while let Some((_, id)) = self.retries.pop_front_if(|(due, _)| *due <= now) {
            self.opened(net, id, now);
        }
        if self.failed == 0 {
            match &mut self.pace {
                Pace::Window(window) => {
                    let free = window.saturating_sub(self.joining).min(self.end - self.next);
                    (0..free).for_each(|_| self.start_client(net, now));
                }
                Pace::Schedule(schedule) => {
                    let due: Vec<Instant> =
                        std::iter::from_fn(|| schedule.take(now).map(|(_, due)| due)).collect();
                    for due in due {
                        self.start_client(net, due);
                    }
                }
            }
        }
        let all_in = self.next == self.end && self.joining == 0;
        if all_in || self.failed > 0 {
            return None;
        }
        if now >= self.started + ARRIVAL_TIMEOUT {
            self.fail(
                usize::MAX,
                format!(
                    "{} clients timed out while connecting or joining, after {ARRIVAL_TIMEOUT:?}",
                    self.joining
                ),
            );
            return None;
        }
        let next_due = match &self.pace {
            Pace::Window(_) => None,
            Pace::Schedule(schedule) => schedule.next_due(),
        };
        let retries = self.retries.front().map_or(now + RETRY_DELAY, |(due, _)| *due);
        Some(next_due.map_or(retries, |due| due.min(retries)))
    }
}

/// The join as a message.
pub(crate) fn join(JoinRequest { topic, payload }: &JoinRequest) -> String {
    format!("[\"{JOIN_REF}\",\"{JOIN_REF}\",\"{topic}\",\"phx_join\",{payload}]")
}
