//! The stack of a process, and those of the processes whose replies it waits for.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};
use throng_runtime::{
    __private::stacks::{self, Callee},
    ProcessId, ProcessInfo, ProcessStatus, Target,
};

use super::{NO_LINES, NamedProcess, StackFrame, off_thread};
use crate::{Observer, search::find_labelled};

/// A longer chain of calls is cut.
const CHAIN_MAX: usize = 20;

const NOTHING_CAPTURED: &str = "No stack was captured: it awaits a future that keeps no waker, such as \
    `std::future::pending()`, or the program's file is stripped or was replaced.";

/// A process, and those whose replies it waits for, directly or through others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CallChain {
    /// The processes. The first is the one that was asked for.
    pub processes: Vec<ProcessStack>,
    /// Processes of which each waits for the next, and the last for the first. It is empty without a cycle.
    pub cycle: Vec<NamedProcess>,
    /// What is missing, and why.
    pub notes: Vec<String>,
}

/// Where a process is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ProcessStack {
    /// The process.
    pub process: NamedProcess,
    /// What it does, as words that follow its name: `computes`.
    pub activity: String,
    /// The type of the message that it handles.
    pub message: Option<String>,
    /// The stack of its thread, or one for each future that it awaits. The innermost frame is first.
    pub stacks: Vec<Vec<StackFrame>>,
    /// Why it has no stack.
    pub note: Option<String>,
    /// The receivers of the calls that it awaits.
    pub callees: Vec<String>,
    /// The number of its waiting messages.
    pub queue: usize,
    /// Their types with their numbers, the most frequent first, as far as the mailbox could be read.
    pub messages: Vec<(String, usize)>,
}

/// The stack of a process, and the processes of this node among its callees.
struct Link {
    id: ProcessId,
    stack: ProcessStack,
    callees: Vec<ProcessId>,
}

impl Observer {
    /// Finds where a process waits or computes, and follows its calls. `None` if it has ended, or stands for
    /// a process of another node.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future ends the search.
    pub async fn stack(&self, process: ProcessId) -> Option<CallChain> {
        let mut links = vec![self.link(process).await?];
        let mut next = links[0].callees.clone();
        while links.len() < CHAIN_MAX
            && let Some(callee) = next.pop()
        {
            if links.iter().all(|link| link.id != callee)
                && let Some(link) = self.link(callee).await
            {
                next.extend(&link.callees);
                links.push(link);
            }
        }
        let cycle = self.confirmed_cycle(&links).await.unwrap_or_default();
        let processes = Vec::from_iter(links.into_iter().map(|link| link.stack));

        let mut notes = Vec::new();
        let frames = Vec::from_iter(processes.iter().flat_map(|process| process.stacks.iter().flatten()));
        if !frames.is_empty() && frames.iter().all(|frame| frame.place.is_none()) {
            notes.push(NO_LINES.to_owned());
        }
        if !next.is_empty() {
            notes.push(format!("The calls were followed to {CHAIN_MAX} processes."));
        }
        Some(CallChain { processes, cycle, notes })
    }

    async fn link(&self, id: ProcessId) -> Option<Link> {
        let found = off_thread(move || stacks::stack(id)).await??;
        let info = self.node.process_info(id)?;
        let mut link = Link { id, stack: ProcessStack::new(&info, &found), callees: Vec::new() };
        for callee in &found.callees {
            match self.find_callee(callee).await {
                Some(info) => {
                    link.stack.callees.push(NamedProcess::of(&info).to_string());
                    link.callees.push(info.id);
                }
                None => {
                    link.stack.callees.push(format!("{}, which does not run on this node", callee.target))
                }
            }
        }
        Some(link)
    }

    async fn find_callee(&self, callee: &Callee) -> Option<ProcessInfo> {
        match (callee.process, &callee.target) {
            (Some(id), _) => self.node.process_info(id),
            (None, Target::Name(label)) => find_labelled(&self.node, label).await,
            (None, Target::Process(_)) => None,
        }
    }

    /// The links were seen at different times, so a cycle counts only if a second look finds its calls.
    async fn confirmed_cycle(&self, links: &[Link]) -> Option<Vec<NamedProcess>> {
        let calls = Vec::from_iter(links.iter().map(|link| (link.id, link.callees.as_slice())));
        let cycle = find_cycle(&calls)?;
        let mut named = Vec::new();
        for (caller, callee) in cycle.iter().zip(cycle.iter().cycle().skip(1)) {
            let link = self.link(*caller).await?;
            if !link.callees.contains(callee) {
                return None;
            }
            named.push(link.stack.process);
        }
        Some(named)
    }
}

impl ProcessStack {
    fn new(info: &ProcessInfo, found: &stacks::ProcessStack) -> ProcessStack {
        let activity = match found.status {
            ProcessStatus::Running if found.is_blocked => "blocks its thread",
            ProcessStatus::Running if found.error.is_some() => "runs",
            ProcessStatus::Running => "computes",
            ProcessStatus::Awaiting => "waits in its code",
            _ if info.status == ProcessStatus::Suspended => "is suspended",
            ProcessStatus::Waiting => "waits for a message",
            _ => "waits for a thread",
        };
        let note = match (&found.error, found.status) {
            _ if !found.stacks.is_empty() => None,
            (Some(error), _) => Some(format!("No stack was captured: {error}.")),
            (None, ProcessStatus::Awaiting) => Some(NOTHING_CAPTURED.to_owned()),
            (None, ProcessStatus::Running) => {
                Some("No stack was captured: the program's file is stripped or was replaced.".to_owned())
            }
            (None, ProcessStatus::Runnable) => {
                Some("`throng flame` shows what keeps the threads busy.".to_owned())
            }
            (None, _) => None,
        };
        let mut messages =
            Vec::from_iter(found.messages.iter().map(|(name, count)| (name.to_string(), *count)));
        messages.sort_by_key(|(_, count)| Reverse(*count));
        ProcessStack {
            process: NamedProcess::of(info),
            activity: activity.to_owned(),
            message: found.message.map(str::to_owned),
            stacks: found.stacks.iter().map(|frames| frames.iter().map(StackFrame::of).collect()).collect(),
            note,
            callees: Vec::new(),
            queue: info.queue_len.max(found.messages.values().sum()),
            messages,
        }
    }
}

/// A cycle among callers with their callees.
fn find_cycle<T: Copy + PartialEq>(calls: &[(T, &[T])]) -> Option<Vec<T>> {
    // A caller whose callees all lead out of the list is in no cycle.
    let mut left = calls.to_vec();
    loop {
        let callers = Vec::from_iter(left.iter().map(|(caller, _)| *caller));
        left.retain(|(_, callees)| callees.iter().any(|callee| callers.contains(callee)));
        if left.len() == callers.len() {
            break;
        }
    }
    let mut path = Vec::new();
    let mut current = left.first()?;
    while !path.contains(&current.0) {
        path.push(current.0);
        current = left.iter().find(|(caller, _)| current.1.contains(caller))?;
    }
    Some(path.into_iter().skip_while(|caller| *caller != current.0).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cycle_is_found_behind_other_calls_and_two_ways_to_one_callee_are_none() {
        assert_eq!(find_cycle(&[(1, &[2, 3]), (2, &[9]), (3, &[4]), (4, &[2, 3])]), Some(vec![3, 4]));
        assert_eq!(find_cycle(&[(1, &[1])]), Some(vec![1]));
        assert_eq!(find_cycle(&[(1, &[2, 3]), (2, &[4]), (3, &[4]), (4, &[])]), None);
    }
}
