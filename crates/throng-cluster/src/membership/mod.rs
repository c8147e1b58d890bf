//! Membership and failure detection: the SWIM protocol, by `foca` (pure).
//!
//! Clock, network and random numbers are arguments.

mod codec;
mod member;

use std::{fmt, iter, num::NonZeroUsize, time::Duration};

use foca::{Config, Foca, Notification, PeriodicParams, Runtime, Timer};
use rand::{SeedableRng, rngs::SmallRng};

use self::codec::MessagePack;
pub(crate) use self::member::Member;
use crate::link::hello;

/// The largest message of the protocol. Links carry any size, so all members of a usual cluster fit into one.
const MESSAGE_BYTES_MAX: usize = 16 << 10;

/// A timer of the protocol.
#[derive(Debug)]
pub(crate) struct MemberTimer {
    /// The number of the [`Foca`] that has set it.
    view: u64,
    timer: Timer<Member>,
}

/// This node's view of the cluster.
pub(crate) struct Membership {
    foca: Foca<Member, MessagePack, SmallRng, foca::NoCustomBroadcast>,
    /// Counts the times that this node has begun again without its earlier view.
    view: u64,
    seed: u64,
    output: Output,
}

/// Output of the protocol: messages, timers and membership changes.
#[derive(Debug, Default)]
pub(crate) struct Output {
    pub(crate) messages: Vec<(Member, Vec<u8>)>,
    /// Timers to give back after a delay.
    pub(crate) timers: Vec<(Duration, MemberTimer)>,
    pub(crate) changes: Vec<Change>,
    /// The view number of the [`Membership`] that produced this output.
    view: u64,
    /// Members whose incarnation has changed. foca does not say whether they are up.
    renamed: Vec<Member>,
}

/// A change of the members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    Up(Member),
    Down(Member),
    /// This node joins again, with a later incarnation.
    Renewed,
}

/// Periods for nodes of one data centre: a silent node is down after 1 to 2.5 s.
fn config() -> Config {
    let often = |milliseconds, members| {
        let num_members = NonZeroUsize::new(members).unwrap_or(NonZeroUsize::MIN);
        Some(PeriodicParams { frequency: Duration::from_millis(milliseconds), num_members })
    };
    Config {
        probe_period: Duration::from_millis(400),
        probe_rtt: Duration::from_millis(120),
        suspect_to_down_after: Duration::from_millis(700),
        max_packet_size: NonZeroUsize::new(MESSAGE_BYTES_MAX).unwrap_or(NonZeroUsize::MIN),
        notify_down_members: true,
        periodic_gossip: often(200, 3),
        periodic_announce: often(5_000, 1),
        // After a partition, the halves that declared each other down find together again.
        periodic_announce_to_down_members: often(1_000, 3),
        ..Config::simple()
    }
}

impl Membership {
    pub(crate) fn new(own: Member, seed: u64) -> Membership {
        let foca = Foca::new(own, config(), SmallRng::seed_from_u64(seed), MessagePack);
        Membership { foca, view: 0, seed, output: Output::default() }
    }

    /// This node, with its current incarnation.
    pub(crate) fn own(&self) -> &Member {
        self.foca.identity()
    }

    /// A link shows that this member is up. Asks it for the other members.
    pub(crate) fn linked(&mut self, member: Member) {
        if self.foca.num_members() == 0 {
            // What it knew when it lost all others must not spread.
            self.reset_view(self.own().clone());
        }
        self.apply(foca::Member::alive(member.clone()));
        let result = self.foca.announce(member, &mut self.output);
        self.check(result);
    }

    /// The member has failed or left.
    pub(crate) fn down(&mut self, member: Member) {
        self.apply(foca::Member::down(member));
    }

    /// Joins again with a later incarnation.
    pub(crate) fn renew(&mut self, incarnation: u64) {
        self.reset_view(Member { node: self.own().node.clone(), incarnation });
        self.output.changes.push(Change::Renewed);
    }

    /// Forgets the other members. This node was cut off: if it told the others which nodes it took for failed, these would have to join
    /// again, too.
    fn reset_view(&mut self, own: Member) {
        self.view += 1;
        let random = SmallRng::seed_from_u64(self.seed.wrapping_add(self.view));
        self.foca = Foca::new(own, config(), random, MessagePack);
        self.output.view = self.view;
        self.output.messages.clear();
        self.output.renamed.clear();
    }

    /// Handles a message of this node. One that names another sender is ignored. So is a node that is down here, in the incarnation `dead`
    /// or one before it, and says the same of this one: which of the two joins again is decided when they connect.
    pub(crate) fn receive(&mut self, node: &str, dead: u64, message: &[u8]) {
        let header = hello::decode::<foca::Header<Member>>(message);
        let Some(header) = header.ok().filter(|header| header.src.node == node) else {
            return tracing::warn!(node, "a message of the membership protocol names another sender");
        };
        if header.src.incarnation <= dead && header.message == foca::Message::TurnUndead {
            return;
        }
        let before = self.own().incarnation;
        let result = self.foca.handle_data(message, &mut self.output);
        self.check(result);
        if self.own().incarnation != before {
            self.reset_view(self.own().clone());
        }
    }

    /// Handles a timer that has expired.
    pub(crate) fn expired(&mut self, timer: MemberTimer) {
        if timer.view == self.view {
            let result = self.foca.handle_timer(timer.timer, &mut self.output);
            self.check(result);
        }
    }

    /// Takes the output since the last call.
    pub(crate) fn take_output(&mut self) -> Output {
        let mut output = std::mem::replace(&mut self.output, Output { view: self.view, ..Output::default() });
        let renamed = std::mem::take(&mut output.renamed);
        let is_up = |member: &Member| self.foca.iter_members().any(|active| active.id() == member);
        output.changes.extend(renamed.into_iter().filter(is_up).map(Change::Up));
        output
    }

    fn apply(&mut self, member: foca::Member<Member>) {
        let result = self.foca.apply_many(iter::once(member), true, &mut self.output);
        self.check(result);
    }

    fn check(&self, result: Result<(), foca::Error>) {
        if let Err(error) = result {
            tracing::debug!(node = self.own().node, %error, "a message of the membership protocol was ignored");
        }
    }
}

impl Runtime<Member> for &mut Output {
    fn notify(&mut self, notification: Notification<'_, Member>) {
        match notification {
            Notification::MemberUp(member) => self.changes.push(Change::Up(member.clone())),
            Notification::MemberDown(member) => self.changes.push(Change::Down(member.clone())),
            Notification::Rejoin(_) => self.changes.push(Change::Renewed),
            Notification::Rename(_, member) => self.renamed.push(member.clone()),
            _ => {}
        }
    }

    fn send_to(&mut self, to: Member, message: &[u8]) {
        self.messages.push((to, message.to_vec()));
    }

    fn submit_after(&mut self, timer: Timer<Member>, after: Duration) {
        self.timers.push((after, MemberTimer { view: self.view, timer }));
    }
}

impl fmt::Debug for Membership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Membership").field("own", self.own()).finish_non_exhaustive()
    }
}
