//! A process on Throng that performs actions, and logs the messages that it receives.

use std::collections::{HashMap, HashSet};

use serde::{Deserialize, Serialize};
use throng_cluster::{AcceptedMessages, RemoteMessage, RemoteServer};
use throng_runtime::{
    Ctx, Down, Exit, Exited, GenServer, Handled, Handler, Init, Message, MonitorRef, Pid, ProcessId,
};

use super::{Act, ActorSpec, runner::ActorTable};
use crate::{
    peer::Peer,
    reason::{Reason, reason},
};

#[derive(Debug)]
pub(super) struct Actor {
    table: ActorTable,
    spec: ActorSpec,
    /// The ids of the processes that it has linked.
    linked: HashMap<&'static str, ProcessId>,
    monitors: HashMap<usize, MonitorRef>,
    /// Targets of its monitors whose message is outstanding, by number.
    outstanding: HashMap<usize, &'static str>,
    /// Actors of whose end it was notified.
    ended: HashSet<&'static str>,
}

impl GenServer for Actor {
    type Args = (ActorTable, ActorSpec);

    async fn init((table, spec): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        if spec.traps {
            ctx.trap_exits();
        }
        let (linked, monitors, outstanding, ended) = Default::default();
        Ok(Self { table, spec, linked, monitors, outstanding, ended })
    }
}

impl RemoteServer for Actor {
    const NAME: &'static str = "actor";

    fn accept(messages: &mut AcceptedMessages<Self>) {
        messages.add::<Finish>().add::<Word>();
    }
}

impl Actor {
    async fn act(&mut self, act: Act, ctx: &mut Ctx<Self>) -> Result<(), Exit> {
        match act {
            Act::Link(peer) => {
                let linked = self.peer(peer).link(ctx);
                self.note(format_args!("link {peer}: {}", linked.map_or("noproc", |_| "ok")));
                self.linked.extend(linked.map(|id| (peer, id)));
            }
            Act::Unlink(peer) => self.peer(peer).unlink(ctx),
            Act::UnlinkFlush(name) => {
                let peer = self.peer(name);
                peer.unlink(ctx);
                // The exit signals of another node have the id of the link.
                let id = if let Peer::Local(pid) = peer { Some(pid.id()) } else { self.linked.remove(name) };
                if let Some(id) = id {
                    ctx.unlink_flush(id);
                }
            }
            Act::Monitor(peer, number) => {
                self.monitors.insert(number, self.peer(peer).monitor(ctx));
                self.outstanding.insert(number, peer);
            }
            Act::Demonitor(number) => self.demonitor(number, |monitor| ctx.demonitor(monitor), false),
            Act::DemonitorFlush(number) => {
                self.demonitor(number, |monitor| ctx.demonitor_flush(monitor), true)
            }
            Act::Send(peer, number) => {
                self.peer(peer).cast(Word { from: self.spec.name.to_owned(), number });
            }
            // Its links and monitors are notified before its callers.
            Act::End(peer, reason) => drop(self.peer(peer).call(Finish(reason), None).await),
            Act::Exit(peer, reason) => match self.peer(peer) {
                Peer::Local(pid) => ctx.exit(pid, reason.exit()),
                Peer::Remote(pid) => pid.exit(reason.exit()),
            },
            Act::Stop(reason) => return Err(reason.exit()),
            Act::Panic => panic!("as the scenario says"),
        }
        Ok(())
    }

    fn demonitor(&mut self, number: usize, demonitor: impl FnOnce(MonitorRef) -> bool, flushes: bool) {
        let Some(monitor) = self.monitors.get(&number).copied() else {
            return self.note(format_args!("demonitor {number}: never set"));
        };
        let was_active = demonitor(monitor);
        if was_active || flushes {
            self.outstanding.remove(&number);
        }
        self.note(format_args!("demonitor {number}: {was_active}"));
    }

    fn peer(&self, name: &str) -> Peer<Self> {
        self.table.peer(name, self.spec.node)
    }

    fn note(&self, what: std::fmt::Arguments<'_>) {
        self.table.journal.note(format_args!("{} {what}", self.spec.name));
    }
}

/// Performs a turn.
pub(super) struct RunTurn(pub(super) Vec<Act>);

impl Message for RunTurn {
    type Reply = ();
}

impl Handler<RunTurn> for Actor {
    async fn handle(&mut self, RunTurn(acts): RunTurn, ctx: &mut Ctx<Self>) -> Handled<RunTurn> {
        for act in acts {
            self.act(act, ctx).await?;
        }
        Ok(())
    }
}

/// Returns the targets of outstanding monitors, after all earlier messages were handled.
pub(super) struct Outstanding;

impl Message for Outstanding {
    type Reply = Vec<&'static str>;
}

impl Handler<Outstanding> for Actor {
    async fn handle(&mut self, _: Outstanding, _: &mut Ctx<Self>) -> Handled<Outstanding> {
        Ok(self.outstanding.values().copied().collect())
    }
}

#[derive(Debug, Deserialize, Serialize)]
pub(super) struct Finish(pub(super) Reason);

impl Message for Finish {
    type Reply = ();
}

impl RemoteMessage for Finish {
    const NAME: &'static str = "finish";
}

impl Handler<Finish> for Actor {
    async fn handle(&mut self, Finish(reason): Finish, _: &mut Ctx<Self>) -> Handled<Finish> {
        Err(reason.exit().into())
    }
}

#[derive(Debug, Deserialize, Serialize)]
pub(super) struct Word {
    from: String,
    number: usize,
}

impl Message for Word {
    type Reply = ();
}

impl RemoteMessage for Word {
    const NAME: &'static str = "word";
}

impl Handler<Word> for Actor {
    async fn handle(&mut self, Word { from, number }: Word, _: &mut Ctx<Self>) -> Handled<Word> {
        let late = if self.ended.contains(&*from) { ", after its end" } else { "" };
        self.note(format_args!("< {from}: message {number}{late}"));
        Ok(())
    }
}

impl Handler<Exited> for Actor {
    async fn handle(&mut self, exited: Exited, _: &mut Ctx<Self>) -> Handled<Exited> {
        let from = self.table.name(exited.pid);
        // An exit signal does not mean that its sender has ended.
        self.note(format_args!("< {from}: exited {}", reason(&exited.reason)));
        Ok(())
    }
}

impl Handler<Down> for Actor {
    async fn handle(&mut self, down: Down, _: &mut Ctx<Self>) -> Handled<Down> {
        let number =
            self.monitors.iter().find(|(_, monitor)| **monitor == down.monitor).map_or(0, |(it, _)| *it);
        let from = self.outstanding.remove(&number).unwrap_or("unknown");
        self.note(format_args!("< {from}: down {number} {}", reason(&down.reason)));
        self.ended.insert(from);
        Ok(())
    }
}

/// The address of an actor.
pub(super) type ActorPid = Pid<Actor>;
