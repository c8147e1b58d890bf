//! `fanout` and `rooms`: messages to all members of a room.

use std::time::{Duration, Instant};

use super::{LoadError, Run};
use crate::{
    histogram::Histogram,
    net::{Ended, Message, Net, Phase},
    workload::arrivals::{Arrivals, JoinRequest},
    workload::report::{Meter, round},
    workload::stamp::{Clock, Stamp},
    workload::steady::Steady,
};

pub(super) const FANOUT_DETAILS: &str = "\
All clients join one room. The first `senders` of them take turns to push `new_msg`, and every client gets each message.
`server_s_per_million` is the server's processor time for a million deliveries (--pid), including the pushes and their
replies. `delivery_ms` counts from the time at which a message was due. Messages that are missing ten seconds after the
last one was due are lost. Messages that arrive twice, or out of their sender's order, are `disordered`, and count as
lost too. With `burst` 1, the server has to write each message to each client separately; larger bursts let it batch.";

pub(super) const ROOMS_DETAILS: &str = "\
Clients join rooms of `room` members. Each client pushes `new_msg` at its rate, and every member of its room gets the
message, including the sender. The figures are those of `fanout`.";

/// Time after the last due time in which messages may still arrive.
pub(super) const GRACE: Duration = Duration::from_secs(10);

pub(super) fn fanout(run: &mut Run<'_>) -> Result<(), LoadError> {
    let (members, senders) = (run.plan.count("connections"), run.plan.count("senders"));
    let rate = run.plan.number("rate");
    let kind = if run.plan.number("patient") > 0.0 { "patient" } else { "room" };
    let traffic = Traffic { kind, members, room: members, senders: senders.min(members), rate };
    speak(run, traffic)
}

pub(super) fn rooms(run: &mut Run<'_>) -> Result<(), LoadError> {
    let (members, room) = (run.plan.count("connections"), run.plan.count("room"));
    // Full rooms only, so that every message has the same number of receivers.
    let members = (members / room).max(1) * room;
    let rate = run.plan.number("rate") * members as f64;
    speak(run, Traffic { kind: "room", members, room, senders: room, rate })
}

/// Rooms of equal size, in each of which the first members send messages.
#[derive(Clone, Copy, Debug)]
pub(super) struct Traffic {
    /// The prefix of the rooms' topics.
    pub(super) kind: &'static str,
    pub(super) members: usize,
    pub(super) room: usize,
    pub(super) senders: usize,
    /// Messages per second of all senders together.
    pub(super) rate: f64,
}

impl Traffic {
    pub(super) fn topic(&self, id: usize) -> String {
        format!("{}:{}", self.kind, id / self.room)
    }

    /// The client that sends this message.
    pub(super) fn sender(&self, number: u64) -> usize {
        let rooms = self.members / self.room;
        let turn = (number % (rooms * self.senders) as u64) as usize;
        turn % rooms * self.room + turn / rooms
    }
}

fn speak(run: &mut Run<'_>, traffic: Traffic) -> Result<(), LoadError> {
    let join_request = |id| Some(JoinRequest { topic: traffic.topic(id), payload: "{}".to_owned() });
    Arrivals::new(0..traffic.members, run.plan.count("window"), join_request).arrive(&mut run.net)?;
    let burst = run.plan.number("burst").max(1.0) as u64;
    let total = (traffic.rate * run.plan.number("seconds")).max(1.0) as u64;
    let meter = Meter::start(run.server.as_ref())?;
    let mut phase = DeliveryPhase::new(traffic, total, burst, run.body());
    run.net.run(&mut phase)?;
    let usage = meter.stop()?;
    run.report.figure("server_s_per_million", usage.server_micros_per(phase.received));
    run.report.figure("deliveries_per_second", round(phase.received as f64 / usage.wall.as_secs_f64()));
    phase.tell(&mut run.report);
    run.report.generator(&usage, phase.schedule.behind());
    Ok(())
}

/// Sends messages and receives them as all members.
pub(super) struct DeliveryPhase {
    traffic: Traffic,
    clock: Clock,
    pub(super) schedule: Steady,
    body: String,
    /// The number of each client's next message.
    numbers: Vec<u32>,
    /// For each client and each sender of its room, the number of the next message.
    expected: Vec<u32>,
    pub(super) received: u64,
    disordered: u64,
    refused: u64,
    pub(super) latencies: Histogram,
    pub(super) ended: Vec<(usize, Ended)>,
    until: Instant,
}

impl DeliveryPhase {
    pub(super) fn new(traffic: Traffic, total: u64, burst: u64, body: String) -> DeliveryPhase {
        let clock = Clock::start();
        let start = Instant::now() + Duration::from_millis(100);
        let schedule = Steady::new(start, traffic.rate, burst, total);
        DeliveryPhase {
            clock,
            schedule,
            body,
            numbers: vec![0; traffic.members],
            expected: vec![0; traffic.members * traffic.senders],
            received: 0,
            disordered: 0,
            refused: 0,
            latencies: Histogram::default(),
            ended: Vec::new(),
            until: start + Duration::from_secs_f64(total as f64 / traffic.rate) + GRACE,
            traffic,
        }
    }

    fn wanted(&self) -> u64 {
        self.schedule.taken() * self.traffic.room as u64
    }

    pub(super) fn tell(&self, report: &mut crate::workload::report::Report) {
        report.figure("sent", self.schedule.taken());
        report.figure("delivered", self.received);
        report.figure("disordered", self.disordered);
        report.figure("refused", self.refused);
        report.figure("disconnected", self.ended.len());
        report.lost(self.wanted().saturating_sub(self.received) + self.disordered);
        report.latency("delivery_ms", &self.latencies);
    }

    fn send(&mut self, net: &mut Net, message: u64, due: Instant) {
        let id = self.traffic.sender(message);
        let number = self.numbers[id];
        self.numbers[id] += 1;
        let stamp = Stamp { due: self.clock.micros(due), sender: id as u32, number };
        let (topic, payload) = (self.traffic.topic(id), stamp.payload(&self.body));
        net.send(id, &format!("[\"1\",\"m{number}\",\"{topic}\",\"new_msg\",{payload}]"));
    }
}

impl Phase for DeliveryPhase {
    fn opened(&mut self, _: &mut Net, _: usize, _: Instant) {}

    fn message(&mut self, _: &mut Net, id: usize, message: &Message<'_>, now: Instant) {
        if message.event != b"new_msg" {
            self.refused += u64::from(message.is_reply() && !message.is_ok());
            return;
        }
        let Some(stamp) = Stamp::find(message.payload) else { return };
        let slot = stamp.sender as usize % self.traffic.room;
        let Some(expected) = self.expected.get_mut(id * self.traffic.senders + slot) else { return };
        self.received += 1;
        self.disordered += u64::from(stamp.number != *expected);
        *expected = stamp.number + 1;
        self.latencies.record(self.clock.since(stamp.due, now));
    }

    fn ended(&mut self, _: &mut Net, id: usize, how: Ended, _: Instant) {
        self.ended.push((id, how));
    }

    fn tick(&mut self, net: &mut Net, now: Instant) -> Option<Instant> {
        while let Some((number, due)) = self.schedule.take(now) {
            self.send(net, number, due);
        }
        match self.schedule.next_due() {
            Some(due) => Some(due),
            None if self.received >= self.wanted() || now >= self.until => None,
            None => Some(now + Duration::from_millis(20)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn senders_take_turns_over_all_rooms() {
        let traffic = Traffic { kind: "room", members: 6, room: 3, senders: 2, rate: 1.0 };
        let senders: Vec<usize> = (0..5).map(|number| traffic.sender(number)).collect();
        assert_eq!(senders, [0, 3, 1, 4, 0]);
        assert_eq!(traffic.topic(4), "room:1");
    }
}
