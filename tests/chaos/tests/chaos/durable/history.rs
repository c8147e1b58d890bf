//! The ledger of all operations with their answers, and its comparison with the journals at the end (pure).

use std::{collections::BTreeMap, fmt, time::Duration};

use throng_chaos::durable::{Append, Entry, FollowUp, JournalCall, JournalKey, JournalReply};

use super::{counts::Counts, fleet::CallResult};
use crate::schedule::{NodeId, name};

/// Numbers the operations. That of a write is also the id of the write.
pub(super) type OperationId = usize;

/// The entries of each journal.
pub(super) type Contents = [Vec<Entry>];

#[derive(Default)]
pub(super) struct History {
    pub(super) operations: Vec<ClientOperation>,
    /// Orders beginnings and answers. An operation is stamped before it is sent, and after its answer has
    /// arrived.
    stamps: i64,
}

/// A read or a write, with all its repeats.
pub(super) struct ClientOperation {
    pub(super) key: JournalKey,
    pub(super) call: JournalCall,
    pub(super) stamp: i64,
    /// The first reply, with its stamp.
    pub(super) reply: Option<(i64, JournalReply)>,
    began: Duration,
    answers: Vec<(Duration, NodeId, CallResult)>,
}

impl History {
    pub(super) fn begin(&mut self, key: JournalKey, call: JournalCall, began: Duration) -> OperationId {
        self.stamps += 1;
        self.operations.push(ClientOperation {
            key,
            call,
            stamp: self.stamps,
            reply: None,
            began,
            answers: Vec::new(),
        });
        self.operations.len() - 1
    }

    pub(super) fn record(&mut self, id: OperationId, node: NodeId, result: CallResult, now: Duration) {
        self.stamps += 1;
        let operation = &mut self.operations[id];
        if let Ok(reply) = &result {
            operation.reply.get_or_insert((self.stamps, reply.clone()));
        }
        operation.answers.push((now, node, result));
    }

    pub(super) fn next_id(&self) -> OperationId {
        self.operations.len()
    }

    /// Whether this number of the first operations have an answer.
    pub(super) fn are_answered(&self, count: usize) -> bool {
        self.operations[..count].iter().all(|operation| !operation.answers.is_empty())
    }

    /// Whether a read, a repeat, a write with a timer and a write with a post have been acknowledged.
    pub(super) fn has_each_kind(&self) -> bool {
        let answered = || self.operations.iter().filter(|operation| operation.reply.is_some());
        let writes = answered().filter(|write| matches!(write.reply, Some((_, JournalReply::Appended(_)))));
        let follow_ups = Vec::from_iter(writes.filter_map(ClientOperation::follow_up));
        answered().any(|operation| matches!(operation.call, JournalCall::Read))
            && answered().any(|operation| operation.acknowledged_repeats() > 0)
            && follow_ups.iter().any(|(_, entry)| matches!(entry, Entry::Timer(_)))
            && follow_ups.iter().any(|(_, entry)| matches!(entry, Entry::Post(_)))
    }

    pub(super) fn call_of(&self, id: OperationId) -> (JournalKey, JournalCall) {
        (self.operations[id].key, self.operations[id].call)
    }

    /// The timers and posted messages whose writes are in the journals, and that have not arrived.
    pub(super) fn undelivered(&self, journals: &Contents) -> Vec<(JournalKey, Entry)> {
        let present = occurrences(journals);
        let applied = self.operations.iter().filter(|operation| operation.is_in(&present));
        applied.filter_map(ClientOperation::follow_up).filter(|due| !present.contains_key(due)).collect()
    }

    /// The violations, by their kind.
    pub(super) fn audit(&self, journals: &Contents) -> BTreeMap<&'static str, Vec<String>> {
        let (present, mut violations) = (occurrences(journals), BTreeMap::<_, Vec<_>>::new());
        for operation in &self.operations {
            if let Some(kind) = operation.violation(operation.is_in(&present)) {
                violations.entry(kind).or_default().push(operation.to_string());
            }
        }
        for (&(key, entry), count) in &present {
            let (Entry::Call(write) | Entry::Timer(write) | Entry::Post(write)) = entry;
            let cause = self.operations.get(write).filter(|cause| {
                cause.is_in(&present) && [cause.entry(), cause.follow_up()].contains(&Some((key, entry)))
            });
            let (kind, cause) = match cause {
                None => ("entries have no cause", String::new()),
                Some(cause) if *count > 1 => ("entries are doubled", cause.to_string()),
                Some(_) => continue,
            };
            violations.entry(kind).or_default().push(format!("{entry:?} in journal {key}: {cause}"));
        }
        for (key, entry) in self.undelivered(journals) {
            violations
                .entry("durable messages are lost")
                .or_default()
                .push(format!("{entry:?} in journal {key}"));
        }
        violations
    }

    pub(super) fn count(&self, journals: &Contents, counts: &mut Counts) {
        let present = occurrences(journals);
        for operation in &self.operations {
            let (group, name) = match (&operation.reply, operation.call) {
                (Some(_), JournalCall::Read) => ("acknowledged", "reads"),
                (Some((_, JournalReply::Appended(_))), _) => ("acknowledged", "writes"),
                (Some(_), _) => ("acknowledged", "declined writes"),
                (None, JournalCall::Read) => ("failed", "reads"),
                (None, _) if !operation.is_in_doubt() => ("failed", "writes as not applied"),
                (None, _) if operation.is_in(&present) => ("failed", "writes in doubt that took effect"),
                (None, _) => ("failed", "writes in doubt without effect"),
            };
            counts.add(group, name, 1);
            counts.add("acknowledged", "repeats", operation.acknowledged_repeats());
        }
        for (_, entry) in present.keys() {
            counts.add("delivered", "timers", usize::from(matches!(entry, Entry::Timer(_))));
            counts.add("delivered", "posts", usize::from(matches!(entry, Entry::Post(_))));
        }
    }
}

impl ClientOperation {
    /// The entry that it adds, unless it reads.
    pub(super) fn entry(&self) -> Option<(JournalKey, Entry)> {
        Some((self.key, Entry::Call(self.append()?.write)))
    }

    pub(super) fn follow_up(&self) -> Option<(JournalKey, Entry)> {
        let Append { write, follow_up, .. } = self.append()?;
        Some(match follow_up? {
            FollowUp::Timer(_) => (self.key, Entry::Timer(write)),
            FollowUp::Post(to) => (to, Entry::Post(write)),
        })
    }

    fn violation(&self, is_applied: bool) -> Option<&'static str> {
        let mut replies = self.answers.iter().filter_map(|(.., result)| result.as_ref().ok());
        match &self.reply {
            Some((_, first)) if replies.any(|reply| reply != first) => Some("repeats have got another reply"),
            Some((_, JournalReply::Appended(_))) => (!is_applied).then_some("acknowledged writes are lost"),
            Some(_) => is_applied.then_some("declined writes took effect"),
            None => {
                (is_applied && !self.is_in_doubt()).then_some("writes that failed as not applied took effect")
            }
        }
    }

    fn acknowledged_repeats(&self) -> usize {
        self.answers.iter().skip(1).filter(|(.., result)| result.is_ok()).count()
    }

    fn is_in(&self, present: &BTreeMap<(JournalKey, Entry), usize>) -> bool {
        self.entry().is_some_and(|entry| present.contains_key(&entry))
    }

    fn is_in_doubt(&self) -> bool {
        self.answers.iter().any(|(.., result)| result.as_ref().is_err_and(|failure| failure.is_in_doubt))
    }

    fn append(&self) -> Option<Append> {
        match self.call {
            JournalCall::Append(append) | JournalCall::AppendOnce(append) => Some(append),
            JournalCall::Read | JournalCall::ReadAll => None,
        }
    }
}

impl fmt::Display for ClientOperation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "at {:.3?}, {:?} of journal {}", self.began, self.call, self.key)?;
        self.answers
            .iter()
            .try_for_each(|(at, node, result)| write!(f, "; at {at:.3?} {} {result:?}", name(*node)))
    }
}

fn occurrences(journals: &Contents) -> BTreeMap<(JournalKey, Entry), usize> {
    let mut counts = BTreeMap::new();
    for (key, entries) in journals.iter().enumerate() {
        for entry in entries.iter() {
            *counts.entry((key, *entry)).or_default() += 1;
        }
    }
    counts
}

#[test]
fn the_ledger_names_each_violation() {
    use throng_chaos::durable::{CallFailure, Digest};

    let (call, timer) = (Entry::Call(0), Entry::Timer(0));
    let failed = |is_in_doubt| Err(CallFailure { is_in_doubt, text: String::new() });
    let appended = |entries| Ok(JournalReply::Appended(Digest::of(entries)));
    let (first, second) = ([call], [call, call]);
    let cases: [(&[CallResult], &[Entry], &[&str]); 10] = [
        (&[appended(&first)], &[call, timer], &[]),
        (&[failed(true), failed(false)], &[call, timer], &[]),
        (&[failed(true)], &[], &[]),
        (&[appended(&first)], &[], &["acknowledged writes are lost"]),
        (&[appended(&first)], &[call], &["durable messages are lost"]),
        (&[appended(&first)], &[call, timer, timer], &["entries are doubled"]),
        (&[failed(true)], &[timer], &["entries have no cause"]),
        (&[failed(false)], &[call, timer], &["writes that failed as not applied took effect"]),
        (&[Ok(JournalReply::Unchanged(Digest::default()))], &[call, timer], &["declined writes took effect"]),
        (&[appended(&first), appended(&second)], &[call, timer], &["repeats have got another reply"]),
    ];
    for (answers, entries, expected) in cases {
        let append =
            Append { write: 0, is_conditional: true, follow_up: Some(FollowUp::Timer(Duration::ZERO)) };
        let mut history = History::default();
        history.begin(0, JournalCall::AppendOnce(append), Duration::ZERO);
        for answer in answers.iter() {
            history.record(0, 0, answer.clone(), Duration::ZERO);
        }
        assert_eq!(Vec::from_iter(history.audit(&[entries.to_vec()]).into_keys()), expected, "{entries:?}");
    }
}
