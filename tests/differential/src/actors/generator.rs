//! Generates the turns of processes (pure).

use std::collections::HashSet;

use throng_test_support::Rng;

use super::{Act, ActorSpec, Actors, NAMES, Turn};
use crate::reason::Reason;

pub(super) fn generate<const NODES: usize>(rng: &mut Rng) -> Actors<NODES> {
    let names = NAMES.iter().take(rng.between(2, 5)).enumerate();
    let actors: Vec<ActorSpec> =
        names.map(|(nth, name)| ActorSpec { name, traps: rng.chance(50), node: nth % NODES }).collect();
    let mut writer =
        Generator { rng, actors: &actors, numbers: 0, monitors: Vec::new(), new_monitors: Vec::new() };
    let mut turns: Vec<Turn> = (0..writer.rng.between(6, 18)).map(|_| writer.turn()).collect();
    for turn in turns.iter_mut() {
        remove_races(turn, &actors);
    }
    Actors { turns, actors }
}

/// Removes acts whose result depends on how soon another node replies to a link with a process that has
/// ended, and those that would flush an exit signal whose id the actor does not know.
fn remove_races(turn: &mut Turn, actors: &[ActorSpec]) {
    let find = |name| actors.iter().find(|actor| actor.name == name);
    let Some(actor) = find(turn.actor) else { return };
    let is_remote = |peer| find(peer).is_some_and(|peer| peer.node != actor.node);
    let (mut linked, mut ended) = (HashSet::new(), HashSet::new());
    turn.acts.retain_mut(|act| match *act {
        // The reply ends a process that does not trap exits.
        _ if !actor.traps && !linked.is_empty() => false,
        Act::Link(peer) if is_remote(peer) => linked.insert(peer),
        Act::Unlink(peer) | Act::UnlinkFlush(peer) if ended.contains(peer) && is_remote(peer) => false,
        Act::Unlink(peer) | Act::UnlinkFlush(peer) if is_remote(peer) => {
            *act = if linked.remove(peer) { Act::UnlinkFlush(peer) } else { Act::Unlink(peer) };
            true
        }
        Act::End(peer, _) => {
            ended.insert(peer);
            true
        }
        _ => true,
    });
}

struct Generator<'a> {
    rng: &'a mut Rng,
    actors: &'a [ActorSpec],
    numbers: usize,
    /// Owner, target and number of the monitors from earlier turns. Later acts use only these, because on the
    /// BEAM the message of a new monitor on a dead process can arrive at any time.
    monitors: Vec<(&'static str, &'static str, usize)>,
    /// The monitors of this turn.
    new_monitors: Vec<(&'static str, &'static str, usize)>,
}

impl Generator<'_> {
    fn turn(&mut self) -> Turn {
        let at = self.rng.below(self.actors.len());
        let actor = self.actors[at];
        self.monitors.append(&mut self.new_monitors);
        let mut acts = Vec::new();
        for _ in 0..self.rng.between(1, 5) {
            let peer = self.peer();
            acts.push(self.quiet_act(actor.name, peer));
        }
        match self.rng.below(100) {
            0..30 => acts.extend(self.ending(actor)),
            30..55 => {
                let (peer, reason) = (self.peer(), self.reason());
                acts.push(Act::Exit(peer, reason));
            }
            55..63 => acts.push(Act::Stop(self.reason())),
            63..66 => acts.push(Act::Panic),
            _ => {}
        }
        Turn { actor: actor.name, acts }
    }

    /// Has another process stop, and continues with acts on it, when its last messages are in the mailbox.
    ///
    /// For an actor that does not trap exits it is the last act, because the exit signal may end it at any
    /// time. The following acts are only on the process that has ended, as others may be about to end.
    fn ending(&mut self, actor: ActorSpec) -> Vec<Act> {
        let peer = self.peer();
        if peer == actor.name {
            return Vec::new();
        }
        let mut acts = vec![Act::End(peer, self.reason())];
        if actor.traps {
            for _ in 0..self.rng.below(4) {
                acts.push(self.quiet_act(actor.name, peer));
            }
        }
        acts
    }

    /// An act that ends no process.
    fn quiet_act(&mut self, actor: &'static str, peer: &'static str) -> Act {
        match self.rng.below(100) {
            0..28 => Act::Link(peer),
            28..38 => Act::Unlink(peer),
            38..48 => Act::UnlinkFlush(peer),
            // On the BEAM, a process cannot monitor itself.
            48..68 if peer != actor => {
                self.numbers += 1;
                self.new_monitors.push((actor, peer, self.numbers));
                Act::Monitor(peer, self.numbers)
            }
            68..84 => {
                let known =
                    self.monitors.iter().filter(|(owner, target, _)| (*owner, *target) == (actor, peer));
                let own: Vec<usize> = known.map(|(_, _, number)| *number).collect();
                match self.rng.pick(&own).copied() {
                    Some(number) if self.rng.chance(50) => Act::Demonitor(number),
                    Some(number) => Act::DemonitorFlush(number),
                    None => Act::Link(peer),
                }
            }
            _ => {
                self.numbers += 1;
                Act::Send(peer, self.numbers)
            }
        }
    }

    fn peer(&mut self) -> &'static str {
        let at = self.rng.below(self.actors.len());
        self.actors[at].name
    }

    fn reason(&mut self) -> Reason {
        use Reason::{Boom, Kill, Normal, Shutdown, ShutdownWith};
        self.rng.one_of([Normal, Normal, Shutdown, ShutdownWith, Boom, Boom, Kill])
    }
}
