//! The calls as their callers see them, and the test for linearizability.

/// The most calls in one scenario. The index of a call is also its number.
pub(crate) const CALLS_MAX: usize = 3;

/// A set of calls, with a bit for each.
pub(crate) type CallSet = u8;
/// The state of the process, a counter. It is `None` for a new key, and after `Delete`.
pub(crate) type Counter = Option<u8>;
/// Every operation replies with the count that it found.
pub(crate) type Reply = u8;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Operation {
    Add,
    /// Subtracts one if the count is positive, so only the state decides whether it writes.
    Take,
    /// A method with `&self`.
    Get,
    Delete,
}

impl Operation {
    pub(crate) fn run(self, counter: Counter) -> (Counter, Reply) {
        let count = counter.unwrap_or(0);
        let next = match self {
            Operation::Add => Some(count + 1),
            Operation::Take if count > 0 => Some(count - 1),
            Operation::Take | Operation::Get => counter,
            Operation::Delete => None,
        };
        (next, count)
    }
}

/// The first state of the key, and the calls in the order of their starts. Calls may overlap.
#[derive(Debug)]
pub(crate) struct Scenario {
    pub(crate) counter: Counter,
    pub(crate) operations: Vec<Operation>,
    /// Whether all calls come from one node. Otherwise each has its own node.
    pub(crate) has_one_caller: bool,
}

impl Scenario {
    /// The calls that come from the same node as `call`.
    pub(crate) fn calls_of_caller(&self, call: usize) -> CallSet {
        if self.has_one_caller { (1 << self.operations.len()) - 1 } else { 1 << call }
    }

    /// Whether some order of the calls explains their replies and the stored state.
    ///
    /// A call without a reply may take effect at any time after its start, or never.
    pub(crate) fn is_linearizable(&self, calls: &[Call], stored: Counter) -> bool {
        self.can_continue(calls, 0, self.counter, stored)
    }

    fn can_continue(&self, calls: &[Call], done: CallSet, counter: Counter, stored: Counter) -> bool {
        let can_be_next = |(index, call): (usize, &Call)| {
            if call.status == Status::Unsent || contains(done, index) || call.follows & !done != 0 {
                return false;
            }
            let (next, expected) = self.operations[index].run(counter);
            call.reply().is_none_or(|reply| reply == expected)
                && self.can_continue(calls, done | 1 << index, next, stored)
        };
        (counter == stored && answered(calls) & !done == 0) || calls.iter().enumerate().any(can_be_next)
    }
}

#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
pub(crate) struct Call {
    pub(crate) status: Status,
    /// The calls that had their replies when this call started.
    pub(crate) follows: CallSet,
}

#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
pub(crate) enum Status {
    #[default]
    Unsent,
    Awaited {
        attempt: u8,
    },
    Answered(Reply),
    TimedOut,
}

impl Call {
    pub(crate) fn is_awaited(&self) -> bool {
        matches!(self.status, Status::Awaited { .. })
    }

    pub(crate) fn reply(&self) -> Option<Reply> {
        if let Status::Answered(reply) = self.status { Some(reply) } else { None }
    }
}

pub(crate) fn answered(calls: &[Call]) -> CallSet {
    calls.iter().enumerate().fold(0, |set, (index, call)| set | u8::from(call.reply().is_some()) << index)
}

pub(crate) fn contains(set: CallSet, call: usize) -> bool {
    set & 1 << call != 0
}
