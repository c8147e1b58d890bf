//! Signals between processes, and what an exit signal does to its receiver (pure).

use crate::{exit::Exit, pid::ProcessId};

/// A signal: sent through the same queue as messages (P1, P2).
#[derive(Debug)]
pub(crate) enum Signal {
    Exit(ExitSignal),
    /// A request to run `terminate` and end, whether or not the process traps exits.
    Shutdown(Exit),
    /// The runtime ends the process immediately, whether or not it traps exits.
    End(Exit),
    /// A tool asks where the process waits. The process' code does not see it.
    #[cfg(feature = "stacks")]
    Probe(crate::observe::stacks::probe::ProbeRequest),
}

/// An exit signal.
#[derive(Clone, Debug)]
pub(crate) struct ExitSignal {
    pub(crate) from: Option<ProcessId>,
    pub(crate) reason: Exit,
    pub(crate) by_link: bool,
}

/// The receiver's properties that decide about an exit signal.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Receiver {
    pub(crate) id: ProcessId,
    pub(crate) parent: Option<ProcessId>,
    pub(crate) trapping: bool,
}

/// The effect of an exit signal on its receiver.
#[derive(Debug)]
pub(crate) enum ExitAction {
    Ignore,
    /// End immediately with this reason, without `terminate`.
    EndNow(Exit),
    /// Deliver it as an `Exited` message, in order with the other messages.
    Deliver,
    /// The parent of a process that traps exits has ended: run `terminate` and end with its reason, after the
    /// queued messages (G17).
    Terminate(Exit),
}

/// Applies P14 to P18 and G17.
pub(crate) fn decide(signal: &ExitSignal, to: Receiver) -> ExitAction {
    let ExitSignal { from, reason, by_link } = signal;
    let own = *from == Some(to.id);
    match reason {
        Exit::Kill if !by_link => ExitAction::EndNow(Exit::Killed),
        reason if to.trapping && from.is_some() && *from == to.parent => {
            ExitAction::Terminate(reason.clone())
        }
        _ if to.trapping => ExitAction::Deliver,
        reason if own || reason.kills_linked() => ExitAction::EndNow(reason.clone()),
        _ => ExitAction::Ignore,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ME: ProcessId = ProcessId::new(1, 1);
    const PEER: ProcessId = ProcessId::new(2, 1);
    const PARENT: ProcessId = ProcessId::new(3, 1);

    fn verdict(from: ProcessId, reason: Exit, by_link: bool, trapping: bool) -> String {
        let signal = ExitSignal { from: Some(from), reason, by_link };
        format!("{:?}", decide(&signal, Receiver { id: ME, parent: Some(PARENT), trapping }))
    }

    #[test]
    fn p14_a_link_kills_a_peer_that_does_not_trap_for_all_but_normal() {
        assert_eq!(verdict(PEER, Exit::Normal, true, false), "Ignore");
        assert_eq!(verdict(PEER, Exit::Shutdown, true, false), "EndNow(Shutdown)");
        assert_eq!(verdict(PEER, Exit::Timeout, true, false), "EndNow(Timeout)");
    }

    #[test]
    fn p14_a_kill_over_a_link_is_an_ordinary_reason() {
        assert_eq!(verdict(PEER, Exit::Kill, true, false), "EndNow(Kill)");
        assert_eq!(verdict(PEER, Exit::Kill, true, true), "Deliver");
    }

    #[test]
    fn p14_a_trapping_peer_gets_a_message_for_every_reason() {
        for reason in [Exit::Normal, Exit::Shutdown, Exit::Killed] {
            assert_eq!(verdict(PEER, reason, true, true), "Deliver");
        }
    }

    #[test]
    fn p16_a_kill_request_cannot_be_trapped_and_is_seen_as_killed() {
        assert_eq!(verdict(PEER, Exit::Kill, false, true), "EndNow(Killed)");
        assert_eq!(verdict(PEER, Exit::Kill, false, false), "EndNow(Killed)");
    }

    #[test]
    fn p17_a_normal_request_is_ignored_unless_it_is_ones_own() {
        assert_eq!(verdict(PEER, Exit::Normal, false, false), "Ignore");
        assert_eq!(verdict(ME, Exit::Normal, false, false), "EndNow(Normal)");
        assert_eq!(verdict(PEER, Exit::Normal, false, true), "Deliver");
    }

    #[test]
    fn g17_a_trapping_process_follows_its_parent() {
        assert_eq!(verdict(PARENT, Exit::Normal, true, true), "Terminate(Normal)");
        assert_eq!(verdict(PARENT, Exit::Killed, true, true), "Terminate(Killed)");
        assert_eq!(verdict(PARENT, Exit::Killed, true, false), "EndNow(Killed)");
        // OTP does not distinguish a link from a request here, and a server should not have to.
        assert_eq!(verdict(PARENT, Exit::Normal, false, true), "Terminate(Normal)");
    }
}
