//! The calls and their replies, and their comparison with the journals at the end. Pure.

use std::{
    collections::BTreeMap,
    time::{Duration, SystemTime},
};

use throng_test_support::Rng;

use super::journal::{Append, Cause, Entry, Receipt};

/// Most calls go to the newest keys, so several callers share each of them.
const BUSY_KEYS: usize = 16;
/// One more key is used after this many calls, which keeps the journals short.
const CALLS_PER_KEY: usize = 16;

#[derive(Default)]
pub(super) struct Ledger {
    /// Each call with all its replies, by id.
    calls: Vec<(Append, Vec<Receipt>)>,
}

/// What did not happen exactly once, or not in time. The number is the id of a call.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Violation {
    Lost(Cause, usize),
    Repeated(Cause, usize),
    /// A journal has an entry that no call asked for.
    Invented(Cause, usize),
    /// The replies to a call differ, or name another position than that of its entry.
    WrongReply(usize),
    EarlyTimer(usize),
}

/// The positions and times of the entries with one key, cause and id.
type Found = BTreeMap<(usize, Cause, usize), Vec<(usize, SystemTime)>>;

impl Ledger {
    /// A new call, or a repeat: of any earlier call, or of one that may still be in flight.
    pub(super) fn next_call(&mut self, rng: &mut Rng) -> Append {
        let (id, keys) = (self.calls.len(), self.keys());
        if id > 0 && rng.chance(20) {
            let among = rng.one_of([id, id.min(32)]);
            return self.calls[id - 1 - rng.below(among)].0;
        }
        let among = rng.one_of([BUSY_KEYS, BUSY_KEYS, BUSY_KEYS, keys]);
        let key = keys - 1 - rng.below(among);
        let millis_max = rng.one_of([0, 100, 1_500]);
        let timer_after = rng.chance(40).then(|| Duration::from_millis(rng.below(millis_max)));
        let post_to = rng.chance(30).then(|| (key + rng.between(1, keys - 1)) % keys);
        let call = Append { id, key, timer_after, post_to };
        self.calls.push((call, Vec::new()));
        call
    }

    pub(super) fn acknowledge(&mut self, id: usize, receipt: Receipt) {
        self.calls[id].1.push(receipt);
    }

    pub(super) fn is_acknowledged(&self, id: usize) -> bool {
        !self.calls[id].1.is_empty()
    }

    /// All keys are below this number.
    pub(super) fn keys(&self) -> usize {
        BUSY_KEYS + self.calls.len() / CALLS_PER_KEY
    }

    /// All calls have to be acknowledged by now.
    pub(super) fn violations(&self, journals: &[Vec<Entry>]) -> Vec<Violation> {
        let (mut found, mut violations) = (index(journals), Vec::new());
        for (call, receipts) in &self.calls {
            violations.extend(check(call, receipts, &mut found));
        }
        violations.extend(found.into_keys().map(|(_, cause, id)| Violation::Invented(cause, id)));
        violations
    }

    /// When the timers were due.
    pub(super) fn due_times(&self, journals: &[Vec<Entry>]) -> Vec<SystemTime> {
        let calls = journals.iter().flatten().filter(|entry| entry.0 == Cause::Call);
        calls.filter_map(|&Entry(_, id, time)| Some(time + self.calls[id].0.timer_after?)).collect()
    }
}

fn index(journals: &[Vec<Entry>]) -> Found {
    let mut found = Found::new();
    for (key, journal) in journals.iter().enumerate() {
        for (position, &Entry(cause, id, time)) in journal.iter().enumerate() {
            found.entry((key, cause, id)).or_default().push((position, time));
        }
    }
    found
}

/// Takes the entries of one call out of `found`, and returns its first violation.
fn check(call: &Append, receipts: &[Receipt], found: &mut Found) -> Option<Violation> {
    let mut take_one = |key, cause| match found.remove(&(key, cause, call.id)).as_deref() {
        Some(&[entry]) => Ok(entry),
        Some(_) => Err(Violation::Repeated(cause, call.id)),
        None => Err(Violation::Lost(cause, call.id)),
    };
    let own = take_one(call.key, Cause::Call);
    let timer = call.timer_after.map(|after| Ok((after, take_one(call.key, Cause::Timer)?.1))).transpose();
    let post = call.post_to.map(|key| take_one(key, Cause::Post)).transpose();
    match (own, timer, post) {
        (Err(violation), ..) | (_, Err(violation), _) | (.., Err(violation)) => Some(violation),
        (Ok((position, _)), ..) if receipts.iter().any(|got| *got != Receipt { position, ..receipts[0] }) => {
            Some(Violation::WrongReply(call.id))
        }
        (Ok((_, set)), Ok(Some((after, fired))), _) if fired < set + after => {
            Some(Violation::EarlyTimer(call.id))
        }
        _ => None,
    }
}

#[test]
fn the_ledger_notices_each_kind_of_violation() {
    use self::{Cause::*, Violation::*};

    let call = Append { id: 0, key: 0, timer_after: Some(Duration::from_secs(5)), post_to: Some(1) };
    let entry = |cause, second| Entry(cause, 0, SystemTime::UNIX_EPOCH + Duration::from_secs(second));
    let (own, timer, post) = (entry(Call, 1), entry(Timer, 6), entry(Post, 1));
    let cases = [
        (vec![own, timer], vec![post], 0, None),
        (vec![timer], vec![post], 0, Some(Lost(Call, 0))),
        (vec![own], vec![post], 0, Some(Lost(Timer, 0))),
        (vec![own, timer], vec![], 0, Some(Lost(Post, 0))),
        (vec![own, own, timer], vec![post], 0, Some(Repeated(Call, 0))),
        (vec![own, timer, timer], vec![post], 0, Some(Repeated(Timer, 0))),
        (vec![own, timer], vec![post, post], 0, Some(Repeated(Post, 0))),
        (vec![own, timer, post], vec![post], 0, Some(Invented(Post, 0))),
        (vec![own, entry(Timer, 5)], vec![post], 0, Some(EarlyTimer(0))),
        (vec![timer, own], vec![post], 0, Some(WrongReply(0))),
        (vec![own, timer], vec![post], 1, Some(WrongReply(0))),
    ];
    for (first, second, run_of_repeat, expected) in cases {
        let receipts = [0, run_of_repeat].map(|run| Receipt { position: 0, run });
        let ledger = Ledger { calls: vec![(call, receipts.into())] };
        assert_eq!(ledger.violations(&[first, second]), Vec::from_iter(expected));
    }
}
