//! The clients' connections, all polled by one thread.

mod connection;
mod frame;
mod message;
mod reading;

use std::{
    io,
    time::{Duration, Instant},
};

use mio::{Events, Interest, Poll, Token, event::Event};

pub(crate) use self::{
    connection::Ended,
    message::{Message, string_end},
};
use self::{
    connection::{Connection, Purpose, State},
    frame::Opcode,
};
use crate::{response::Response, target::Target};

/// Size of the shared read buffer. Incomplete frames are kept by their connection.
const SCRATCH_BYTES: usize = 256 << 10;

/// A client whose server does not read sends no more pushes and pongs from this size on.
const UNSENT_BYTES_MAX: usize = 1 << 20;

const INTEREST: Interest = Interest::READABLE.add(Interest::WRITABLE);

const EVENTS_MAX: usize = 1_024;

/// A poll that takes this long has found no input at first.
const IDLE_POLL: Duration = Duration::from_micros(500);

/// Interval of each client's heartbeats. Servers close connections after a minute of silence.
pub(crate) const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(25);

const HEARTBEAT: &[u8] = br#"[null,"hb","phoenix","heartbeat",{}]"#;

/// A part of a workload, which handles the events of the connections.
pub(crate) trait Phase {
    /// Called with the response to [`Net::get`], or to [`Net::load`], whose connection has ended then.
    fn loaded(&mut self, _net: &mut Net, _id: usize, _response: &Response, _now: Instant) {}

    /// Called when a client's socket has opened.
    fn opened(&mut self, net: &mut Net, id: usize, now: Instant);

    /// Called for each message to a client. `now` is when its bytes were read.
    fn message(&mut self, net: &mut Net, id: usize, message: &Message<'_>, now: Instant);

    /// Called when a client's connection ended, unless the generator cut it.
    fn ended(&mut self, net: &mut Net, id: usize, how: Ended, now: Instant);

    /// Does what is due, and returns when the next work is due; `None` ends the phase.
    fn tick(&mut self, net: &mut Net, now: Instant) -> Option<Instant>;
}

/// All connections, indexed by client.
#[derive(Debug)]
pub(crate) struct Net {
    poll: Poll,
    events: Events,
    /// The clients take the servers in turn.
    targets: Vec<Target>,
    connections: Vec<Option<Connection>>,
    /// Distinguishes the events of a client's connection from those of its earlier ones.
    generations: Vec<u32>,
    scratch: Vec<u8>,
    outgoing: Vec<u8>,
    /// Failed writes, whose connections end in the next turn.
    broken: Vec<(usize, Ended)>,
    heartbeat_interval: Duration,
    /// A connection ends if it has awaited the reply to a heartbeat for this time when the next one is due.
    heartbeat_timeout: Duration,
    heartbeat_next: usize,
    heartbeat_at: Instant,
    /// The input of the current turn has arrived after this time.
    input_since: Instant,
    /// The last time at which a poll has returned all connections with input.
    caught_up_at: Instant,
    frames: u64,
    bytes: u64,
}

impl Net {
    pub(crate) fn new(target: &Target) -> io::Result<Net> {
        Ok(Net {
            poll: Poll::new()?,
            events: Events::with_capacity(EVENTS_MAX),
            targets: vec![target.clone()],
            connections: Vec::new(),
            generations: Vec::new(),
            scratch: vec![0; SCRATCH_BYTES],
            outgoing: Vec::new(),
            broken: Vec::new(),
            heartbeat_interval: HEARTBEAT_INTERVAL,
            heartbeat_timeout: Duration::MAX,
            heartbeat_next: 0,
            heartbeat_at: Instant::now() + HEARTBEAT_INTERVAL,
            input_since: Instant::now(),
            caught_up_at: Instant::now(),
            frames: 0,
            bytes: 0,
        })
    }

    /// Makes room for a known number of clients, each of which sends a heartbeat in each interval.
    pub(crate) fn with_clients(
        mut self,
        clients: usize,
        heartbeat_interval: Duration,
        heartbeat_timeout: Duration,
    ) -> Net {
        self.connections.resize_with(clients, || None);
        self.generations.resize(clients, 0);
        Net { heartbeat_interval, heartbeat_timeout, heartbeat_at: Instant::now(), ..self }
    }

    /// Adds further servers.
    pub(crate) fn with_targets(mut self, targets: &[Target]) -> Net {
        self.targets.extend_from_slice(targets);
        self
    }

    /// Runs a phase to its end.
    pub(crate) fn run(&mut self, phase: &mut impl Phase) -> io::Result<()> {
        while let Some(until) = phase.tick(self, Instant::now()) {
            self.turn(until, phase)?;
        }
        Ok(())
    }

    /// Opens a client's connection.
    pub(crate) fn connect(&mut self, id: usize) -> io::Result<()> {
        self.connect_with(id, &[], None, &[])
    }

    /// Opens the connection of a client that has parameters, a token or cookies of its own.
    pub(crate) fn connect_with(
        &mut self,
        id: usize,
        params: &[(&str, String)],
        token: Option<&str>,
        cookies: &[String],
    ) -> io::Result<()> {
        self.begin(id, connection::request(self.target(id), params, token, cookies), Purpose::Socket)
    }

    /// Opens the connection of a client that does not read after the upgrade.
    pub(crate) fn connect_slow(&mut self, id: usize) -> io::Result<()> {
        self.begin(id, connection::request(self.target(id), &[], None, &[]), Purpose::SlowSocket)
    }

    /// Requests a page for a client that has no connection.
    pub(crate) fn load(&mut self, id: usize, path: &str, cookies: &[String]) -> io::Result<()> {
        self.begin(id, connection::get_request(self.target(id), path, "text/html", cookies), Purpose::Page)
    }

    /// Sends a request on a connection that awaits no response, or else on a new one. It stays open.
    pub(crate) fn get(&mut self, id: usize, path: &str, cookies: &[String]) -> io::Result<()> {
        let request = connection::get_request(self.target(id), path, "*/*", cookies);
        let Some(Some(connection)) = self.connections.get_mut(id) else {
            return self.begin(id, request, Purpose::Requests);
        };
        if let Err(error) = connection.write(&request) {
            self.broken.push((id, lost(&error)));
        }
        Ok(())
    }

    pub(crate) fn is_connected(&self, id: usize) -> bool {
        matches!(self.connections.get(id), Some(Some(_)))
    }

    /// Sends a text message from a client.
    pub(crate) fn send(&mut self, id: usize, text: &str) {
        self.write(id, Opcode::Text, text.as_bytes());
    }

    /// Resets a client's connection, as after a network failure.
    pub(crate) fn cut(&mut self, id: usize) {
        if let Some(connection) = self.take(id) {
            self.generations[id] = self.generations[id].wrapping_add(1);
            connection.cut();
        }
    }

    /// Closes a client's connection, as a browser does when its page is closed.
    pub(crate) fn close(&mut self, id: usize) {
        self.write(id, Opcode::Close, &1000_u16.to_be_bytes());
        if self.take(id).is_some() {
            self.generations[id] = self.generations[id].wrapping_add(1);
        }
    }

    /// Whether a client's unsent output exceeds [`UNSENT_BYTES_MAX`].
    pub(crate) fn is_congested(&self, id: usize) -> bool {
        matches!(self.connections.get(id), Some(Some(connection)) if connection.pending.len() > UNSENT_BYTES_MAX)
    }

    /// The longest time for which a message that is read now may have waited for the generator.
    pub(crate) fn input_delay(&self, now: Instant) -> Duration {
        now.saturating_duration_since(self.input_since)
    }

    /// Makes a slow client read from now on.
    pub(crate) fn wake(&mut self, id: usize, phase: &mut impl Phase) {
        if let Some(Some(connection)) = self.connections.get_mut(id) {
            connection.paused = false;
            if let Err(how) = self.readable(id, false, phase) {
                self.end(id, how, phase);
            }
        }
    }

    /// The number of frames and bytes received.
    pub(crate) fn received(&self) -> (u64, u64) {
        (self.frames, self.bytes)
    }

    fn target(&self, id: usize) -> &Target {
        &self.targets[id % self.targets.len()]
    }

    fn begin(&mut self, id: usize, request: Vec<u8>, purpose: Purpose) -> io::Result<()> {
        if self.connections.len() <= id {
            self.connections.resize_with(id + 1, || None);
            self.generations.resize(id + 1, 0);
        }
        self.generations[id] = self.generations[id].wrapping_add(1);
        let mut connection = Connection::begin(self.target(id), id, request, purpose)?;
        self.poll.registry().register(&mut connection.stream, token(id, self.generations[id]), INTEREST)?;
        self.connections[id] = Some(connection);
        Ok(())
    }

    fn take(&mut self, id: usize) -> Option<Connection> {
        let mut connection = self.connections.get_mut(id)?.take()?;
        // The client's next connection is not to blame.
        self.broken.retain(|(broken, _)| *broken != id);
        // If this fails, closing the socket deregisters it.
        let _ = self.poll.registry().deregister(&mut connection.stream);
        Some(connection)
    }

    fn write(&mut self, id: usize, opcode: Opcode, payload: &[u8]) {
        let Some(Some(connection)) = self.connections.get_mut(id) else { return };
        if connection.state != State::Open {
            return;
        }
        self.outgoing.clear();
        frame::masked(opcode, payload, &mut self.outgoing);
        if let Err(error) = connection.write(&self.outgoing) {
            self.broken.push((id, lost(&error)));
        }
    }

    /// Waits for events until a time, and handles them.
    fn turn(&mut self, until: Instant, phase: &mut impl Phase) -> io::Result<()> {
        self.send_heartbeats(Instant::now());
        let now = Instant::now();
        let until = until.min(self.heartbeat_at);
        let mut events = std::mem::replace(&mut self.events, Events::with_capacity(1));
        let polled = self.poll.poll(&mut events, Some(until.saturating_duration_since(now)));
        let returned = Instant::now();
        self.input_since = if returned - now > IDLE_POLL { returned } else { self.caught_up_at };
        if events.iter().count() < EVENTS_MAX {
            self.caught_up_at = returned;
        }
        match polled {
            Err(error) if error.kind() != io::ErrorKind::Interrupted => return Err(error),
            Err(_) => {}
            Ok(()) => events.iter().for_each(|event| self.happen(event, phase)),
        }
        self.events = events;
        for (id, how) in std::mem::take(&mut self.broken) {
            self.end(id, how, phase);
        }
        Ok(())
    }

    fn happen(&mut self, event: &Event, phase: &mut impl Phase) {
        let (id, generation) = (event.token().0 & 0xffff_ffff, (event.token().0 >> 32) as u32);
        if self.generations[id] != generation {
            return;
        }
        if event.is_writable()
            && let Err(how) = self.writable(id)
        {
            return self.end(id, how, phase);
        }
        if (event.is_readable() || event.is_read_closed())
            && let Err(how) = self.readable(id, event.is_read_closed(), phase)
        {
            self.end(id, how, phase);
        }
    }

    fn end(&mut self, id: usize, how: Ended, phase: &mut impl Phase) {
        if self.take(id).is_some() {
            phase.ended(self, id, how, Instant::now());
        }
    }

    fn writable(&mut self, id: usize) -> Result<(), Ended> {
        let Some(connection) = &mut self.connections[id] else { return Ok(()) };
        if connection.state != State::Connecting {
            return connection.flush().map_err(|error| lost(&error));
        }
        if let Some(error) = connection.stream.take_error().map_err(|error| lost(&error))? {
            return Err(lost(&error));
        }
        connection.state = State::Upgrading;
        connection.flush().map_err(|error| lost(&error))
    }

    /// Sends the heartbeats that are due, spread over the interval.
    fn send_heartbeats(&mut self, now: Instant) {
        while now >= self.heartbeat_at {
            let id = self.heartbeat_next;
            let count = self.connections.len().max(1);
            if let Some(Some(connection @ Connection { state: State::Open, .. })) =
                self.connections.get_mut(id)
            {
                if now - *connection.heartbeat_sent.get_or_insert(now) < self.heartbeat_timeout {
                    self.write(id, Opcode::Text, HEARTBEAT);
                } else {
                    self.broken.push((id, Ended::Lost("no reply to a heartbeat".to_owned())));
                }
            }
            self.heartbeat_next = (id + 1) % count;
            self.heartbeat_at += self.heartbeat_interval / count as u32;
        }
    }
}

fn token(id: usize, generation: u32) -> Token {
    Token(id | (generation as usize) << 32)
}

fn lost(error: &io::Error) -> Ended {
    Ended::Lost(error.to_string())
}
