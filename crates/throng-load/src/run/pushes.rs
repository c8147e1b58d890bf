//! The pushes of a run, from their due time until their reply and their deliveries have arrived or timed out
//! (J29, J30).

use std::{
    collections::VecDeque,
    fmt::Write,
    process,
    time::{Instant, SystemTime, UNIX_EPOCH},
};

use memchr::memmem::Finder;

use super::{Run, TIMEOUT, clients::State, reasons, topics::Receipts};
use crate::{
    net::{Message, Net},
    scenario::PushKind,
};

/// The open pushes, in the order of their due times. Their ids are consecutive.
pub(super) struct Pushes<'a> {
    open: VecDeque<Push<'a>>,
    first_id: u64,
    /// Finds the stamps of this process. A stamp is this text, the id and an `x`, which no server escapes.
    stamps: Finder<'static>,
    stamp: String,
    text: String,
}

struct Push<'a> {
    kind: &'a PushKind,
    client: usize,
    due: Instant,
    progress: Progress,
    receipts: Option<Box<Receipts>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    /// It waits for its client's first join.
    Held,
    AwaitsReply,
    Accepted,
    Failed,
}

impl<'a> Pushes<'a> {
    pub(super) fn new() -> Pushes<'a> {
        Pushes {
            open: VecDeque::new(),
            // So the ids of a later run are higher.
            first_id: SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_micros() as u64,
            stamps: Finder::new(&format!("stamp{}x", process::id())).into_owned(),
            stamp: String::new(),
            text: String::new(),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    pub(super) fn next_id(&self) -> u64 {
        self.first_id + self.open.len() as u64
    }

    pub(super) fn have_ended_before(&self, id: u64) -> bool {
        self.first_id >= id
    }

    fn index(&self, digits: &[u8]) -> Option<usize> {
        let id: u64 = str::from_utf8(digits).ok()?.parse().ok()?;
        usize::try_from(id.checked_sub(self.first_id)?).ok().filter(|index| *index < self.open.len())
    }
}

impl<'a> Run<'a> {
    pub(super) fn push(
        &mut self,
        net: &mut Net,
        client: usize,
        kind: &'a PushKind,
        due: Instant,
        now: Instant,
    ) {
        self.figures
            .count(due, |counts| (counts.attempts, counts.pushes) = (counts.attempts + 1, counts.pushes + 1));
        let id = self.pushes.next_id();
        self.pushes.open.push_back(Push { kind, client, due, progress: Progress::Held, receipts: None });
        match &mut self.clients[client].held {
            Some(held) => held.push(id),
            None => self.send(net, id, now),
        }
    }

    /// Sends a push that is held, or fails it.
    pub(super) fn send(&mut self, net: &mut Net, id: u64, now: Instant) {
        let Some(index) = id.checked_sub(self.pushes.first_id).map(|index| index as usize) else { return };
        let Pushes { open, stamps, stamp, text, .. } = &mut self.pushes;
        let Push { kind, client, .. } = open[index];
        if self.clients[client].state != State::Joined {
            return self.fail_push(index, "the client is not connected");
        }
        if net.is_congested(client) {
            return self.fail_push(index, "the server does not read the connection");
        }
        let page = self.clients[client].page.as_deref();
        let topic = page.map_or(self.topics.name(client), |page| &page.topic);
        stamp.clear();
        text.clear();
        // Writing to a string cannot fail.
        let _ = write!(stamp, "{}{id}x", String::from_utf8_lossy(stamps.needle()));
        let _ = write!(text, r#"["1","{id}{}",{},{},"#, reference_suffix(kind), topic, kind.event);
        match page.zip(kind.click.as_ref()) {
            Some((page, element)) => text.push_str(page.click_payload(element)),
            None => kind.payload.write(text, self.scenario.client(client).1, (id, stamp)),
        }
        text.push(']');
        net.send(client, text);
        let receipts = |reaches_sender| Box::new(self.topics.new_receipts(client, reaches_sender, now));
        open[index].receipts = kind.broadcast.as_ref().map(|broadcast| receipts(broadcast.reaches_sender));
        open[index].progress = if kind.reply.is_some() { Progress::AwaitsReply } else { Progress::Accepted };
    }

    pub(super) fn take_reply(&mut self, client: usize, message: &Message<'_>, now: Instant) {
        let mut parts = message.reference.splitn(2, |byte| *byte == b'.');
        let (id, name) = (parts.next().unwrap_or_default(), parts.next());
        let index = self.pushes.index(id).filter(|index| self.pushes.open[*index].client == client);
        let is_refused = self.clients[client].page.is_some() && message.is_refused_by_view();
        let is_ok = message.is_ok() && !is_refused;
        let refusal = || reasons::refusal(self.scenario, client, message);
        let Some(index) = index else {
            let mut kinds = self.scenario.client(client).0.pushes.iter();
            if let Some(kind) = kinds.find(|kind| Some(kind.name.as_bytes()) == name).filter(|_| !is_ok) {
                self.figures.error(now, format!("{}: {}", kind.name, refusal()));
            }
            return;
        };
        let push = &mut self.pushes.open[index];
        match (push.progress, push.kind.reply, is_ok) {
            (Progress::AwaitsReply, Some(figure), true) => {
                self.figures.record(figure, push.due, now);
                push.progress = Progress::Accepted;
            }
            (Progress::AwaitsReply, _, false) | (Progress::Accepted, None, false) => {
                self.fail_push(index, &refusal())
            }
            _ => {}
        }
    }

    pub(super) fn take_event(&mut self, client: usize, message: &Message<'_>, now: Instant) {
        let mut rest = message.payload;
        while let Some(at) = self.pushes.stamps.find(rest) {
            rest = &rest[at + self.pushes.stamps.needle().len()..];
            let digits = rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
            let Some(index) = self.pushes.index(&rest[..digits]) else { continue };
            let Push { kind, due, receipts, .. } = &mut self.pushes.open[index];
            if let (Some(broadcast), Some(receipts)) = (&kind.broadcast, receipts)
                && broadcast.event.as_bytes() == message.event
                && self.topics.receive(receipts, client)
            {
                self.figures.record(broadcast.delivery, *due, now);
                self.figures.count(*due, |counts| counts.deliveries += 1);
            }
        }
    }

    /// Removes the oldest pushes that are complete or have timed out.
    pub(super) fn expire_pushes(&mut self, now: Instant) {
        while let Some(Push { kind, due, progress, receipts, .. }) = self.pushes.open.front() {
            let (kind, due, progress) = (*kind, *due, *progress);
            // Counting the members takes long, so during the run it waits for the timeout.
            let is_delivered = |receipts: &Receipts| {
                receipts.is_complete() || self.has_ended && self.topics.missing(receipts) == 0
            };
            let is_complete = match (progress, receipts) {
                (Progress::Held | Progress::AwaitsReply, _) => false,
                (Progress::Accepted, Some(receipts)) => is_delivered(receipts),
                (Progress::Accepted | Progress::Failed, _) => true,
            };
            if !is_complete && now < due + TIMEOUT {
                return;
            }
            let lost = receipts
                .as_deref()
                .filter(|_| !is_complete)
                .map_or(0, |receipts| self.topics.missing(receipts));
            self.figures.count(due, |counts| counts.lost += lost as u64);
            if matches!(progress, Progress::Held | Progress::AwaitsReply) {
                if let Some(figure) = kind.reply {
                    self.figures.record(figure, due, due + TIMEOUT);
                }
                self.fail_push(0, "no reply within 10 s");
            }
            self.pushes.open.pop_front();
            self.pushes.first_id += 1;
        }
    }

    fn fail_push(&mut self, index: usize, cause: &str) {
        let Push { kind, due, .. } = self.pushes.open[index];
        self.figures.error(due, format!("{}: {cause}", kind.name));
        self.pushes.open[index].progress = Progress::Failed;
    }
}

/// A server that does not reply to a push may still refuse it, when the push is no longer open. So its
/// reference has its name.
fn reference_suffix(kind: &PushKind) -> String {
    if kind.reply.is_some() { String::new() } else { format!(".{}", kind.name) }
}
