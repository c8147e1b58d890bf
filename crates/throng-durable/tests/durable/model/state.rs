//! The state of the model: the store, the processes, and the messages between them.

use crate::model::history::{CALLS_MAX, Call, CallSet, Counter, Status};
use crate::model::record::{Record, Replies};

pub(crate) const PROCESSES: usize = 2;

#[derive(Clone, Debug, Default, Hash, PartialEq)]
pub(crate) struct State {
    /// An index into the model's scenarios.
    pub(crate) scenario: usize,
    pub(crate) stored: Option<Record>,
    pub(crate) processes: [Option<Process>; PROCESSES],
    /// The commits in flight whose processes have ended.
    pub(crate) orphans: Vec<(Revision, Write)>,
    /// The attempts on their way. Each reaches any process at any time, or never.
    pub(crate) requests: Vec<Request>,
    pub(crate) calls: [Call; CALLS_MAX],
    /// The calls whose timeout passed more than a minute ago.
    pub(crate) expired: CallSet,
}

/// The condition of a commit. No number is needed, because a revision never returns (U7).
#[derive(Clone, Copy, Debug, Hash, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Revision {
    Absent,
    Current,
    Outdated,
}

#[derive(Clone, Copy, Debug, Hash, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Request {
    pub(crate) call: u8,
    /// The first attempt has the number 0.
    pub(crate) attempt: u8,
    /// The lowest number that the caller awaited when it sent the request.
    pub(crate) lowest: u8,
}

#[derive(Clone, Copy, Debug, Hash, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Process {
    pub(crate) revision: Revision,
    pub(crate) record: Record,
    /// The calls whose changes wait for the next commit.
    pub(crate) unsent: CallSet,
    /// The replies that wait for the next commit or check.
    pub(crate) held: Replies,
    pub(crate) commit: Option<Commit>,
}

/// A commit in flight. Without a write, it is a check.
#[derive(Clone, Copy, Debug, Hash, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Commit {
    /// The write, until the store has applied it.
    pub(crate) write: Option<Write>,
    pub(crate) held: Replies,
    /// Whether the store's answer is on its way.
    pub(crate) is_applied: bool,
}

#[derive(Clone, Copy, Debug, Hash, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Write {
    pub(crate) record: Record,
    /// The calls whose changes it adds.
    pub(crate) calls: CallSet,
}

impl State {
    pub(crate) fn load(&self) -> Process {
        let (revision, record) = (self.revision(), self.stored.unwrap_or_default());
        Process { revision, record, unsent: 0, held: Replies::default(), commit: None }
    }

    /// Replaces or removes the record, which outdates every known revision.
    pub(crate) fn store(&mut self, record: Option<Record>) {
        self.stored = record;
        let of_processes = self.processes.iter_mut().flatten().map(|process| &mut process.revision);
        for revision in of_processes.chain(self.orphans.iter_mut().map(|(revision, _)| revision)) {
            if *revision == Revision::Current {
                *revision = Revision::Outdated;
            }
        }
    }

    /// Ends a process. The store may still apply its commit.
    pub(crate) fn crash(&mut self, index: usize) {
        if let Some(Process { revision, commit: Some(commit), .. }) = self.processes[index].take() {
            self.orphans.extend(commit.write.map(|write| (revision, write)));
        }
    }

    pub(crate) fn deliver(&mut self, replies: Replies) {
        for (call, reply) in self.calls.iter_mut().zip(replies) {
            if let Some(reply) = reply.filter(|_| call.is_awaited()) {
                call.status = Status::Answered(reply);
            }
        }
    }

    /// Drops the replies to the attempts of a call so far, because its caller no longer listens.
    pub(crate) fn ignore_replies(&mut self, call: usize) {
        for process in self.processes.iter_mut().flatten() {
            process.held[call] = None;
            if let Some(commit) = &mut process.commit {
                commit.held[call] = None;
            }
        }
    }

    /// Gives the same form to states that differ only in the order of their processes or messages.
    pub(crate) fn sort(&mut self) {
        self.processes.sort_unstable();
        self.orphans.sort_unstable();
        self.requests.sort_unstable();
    }

    pub(crate) fn revision(&self) -> Revision {
        if self.stored.is_some() { Revision::Current } else { Revision::Absent }
    }

    pub(crate) fn counter(&self) -> Counter {
        self.stored?.counter
    }

    pub(crate) fn running(&self) -> impl Iterator<Item = &Process> {
        self.processes.iter().flatten()
    }

    /// The calls whose changes are in a process, and in no commit yet.
    pub(crate) fn unsent(&self) -> CallSet {
        self.running().fold(0, |calls, process| calls | process.unsent)
    }

    /// The calls whose changes are in a commit that the store may still apply.
    pub(crate) fn in_flight(&self) -> CallSet {
        let writes = self.running().filter_map(Process::write);
        writes.chain(self.orphans.iter().map(|(_, write)| *write)).fold(0, |calls, write| calls | write.calls)
    }
}

impl Process {
    /// Puts the newest state and the held replies into a commit.
    pub(crate) fn begin_commit(&mut self) {
        let calls = std::mem::take(&mut self.unsent);
        let write = (calls != 0).then_some(Write { record: self.record, calls });
        self.commit = Some(Commit { write, held: std::mem::take(&mut self.held), is_applied: false });
    }

    pub(crate) fn needs_commit(&self) -> bool {
        self.unsent != 0 || self.held != Replies::default()
    }

    pub(crate) fn write(&self) -> Option<Write> {
        self.commit?.write
    }
}
