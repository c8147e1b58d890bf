//! Reads the journal of an attempt, and then the signals and replies that arrive.

use std::collections::VecDeque;

use futures_util::future::try_join_all;
use throng_durable::{__private::is_full_page, Entry, KeyRange, StoreError};

use super::{
    cache,
    inbound::{Backlog, Inbound},
    journal::Journal,
    storage::Batch,
};
use crate::{
    attempt::Attempt,
    format::{DATA, Footprint, Note, Received, Section, Timestamp, backlog_name, decode},
    lookup::{Arrivals, Lookup},
    reading::{CONCURRENT_READS, scan},
};

/// The values of one backlog that are read at once. A run may continue as new after each value.
const BACKLOG_PAGE_VALUES: usize = 16;

/// Collects entries. It stops after an unreadable entry or beyond twice the limits of a job, and the job is
/// then blocked.
struct Reader<'a> {
    attempt: &'a Attempt,
    journal: Journal,
}

/// Reads the journal, and commits what a `retry` has reset. Returns `None` if the assignment is lost.
pub(super) async fn read_journal(attempt: &Attempt) -> Option<Box<Journal>> {
    if attempt.record.footprint == Footprint::Nothing {
        return Some(Box::default());
    }
    let arrivals = Arrivals::of(&attempt.record);
    if let Some(mut journal) = cache::take(attempt) {
        let after = journal.received.last_arrival;
        journal.received.merge(attempt.session.retry(|| read_arrivals(attempt, after, arrivals)).await);
        return Some(journal);
    }
    loop {
        let read = || Reader::new(attempt, arrivals.last).read_sections(Section::Compensations);
        let mut journal = attempt.session.retry(read).await;
        let Some(batch) = Batch::take(attempt, &mut journal) else { return Some(Box::new(journal)) };
        batch.commit(attempt).await?;
    }
}

/// Reads the signals and the replies that have arrived after a number, and the backlogs of these signals.
pub(super) async fn read_received(attempt: &Attempt, after: u64, repeating: Vec<String>) -> Inbound {
    let Attempt { session, job, .. } = attempt;
    let began = attempt.now();
    // The dispatcher moves a signal from the requests to the data, so the requests are read first.
    let found = session.retry(|| Lookup::read(&session.store, job)).await;
    let mut received = session.retry(|| read_arrivals(attempt, after, found.arrivals)).await;
    for signal in repeating {
        let backlog = session.retry(|| read_backlog(attempt, &signal, received.last_arrival)).await;
        received.backlogs.insert(signal, backlog);
    }
    let before_requests = found.signals.values().map(|at| Timestamp(at.0.saturating_sub(1)));
    received.complete_until = before_requests.fold(began, Timestamp::min);
    received
}

async fn read_arrivals(attempt: &Attempt, after: u64, arrivals: Arrivals) -> Result<Inbound, StoreError> {
    let reader = Reader::new(attempt, arrivals.last.max(after));
    let journal = match arrivals.noted_after {
        _ if arrivals.last <= after => reader.journal,
        Some(noted_after) if noted_after <= after => reader.read_noted(after).await?,
        _ => reader.read_sections(Section::Steps).await?,
    };
    Ok(journal.received)
}

async fn read_backlog(attempt: &Attempt, signal: &str, last_arrival: u64) -> Result<Backlog, StoreError> {
    let key = |number| {
        attempt.job.entry(
            attempt.record.backlog_generation(),
            Section::Signals,
            &backlog_name(signal, number),
        )
    };
    let range = KeyRange::prefix([]).after(key(0)).before(key(last_arrival + 1));
    let entries = attempt.session.store.scan(&DATA, range, BACKLOG_PAGE_VALUES).await?;
    let mut values = VecDeque::new();
    for entry in &entries {
        let value: Received = decode(&entry.value)?;
        values.push_back((backlog_name(signal, value.number), value));
    }
    Ok(Backlog { values, may_have_more: is_full_page(&entries, BACKLOG_PAGE_VALUES) })
}

impl<'a> Reader<'a> {
    /// It leaves out later arrivals, so that the workflow sees none without all earlier arrivals.
    fn new(attempt: &'a Attempt, last_arrival: u64) -> Reader<'a> {
        let mut journal = Journal::default();
        journal.received.last_arrival = last_arrival;
        Reader { attempt, journal }
    }

    /// Reads the job's sections from `Replies` up to, but not including, `end`.
    async fn read_sections(mut self, end: Section) -> Result<Journal, StoreError> {
        let Attempt { session, job, record, .. } = self.attempt;
        let start_of = |section| job.entry(record.generation, section, "");
        let range = KeyRange::prefix([]).after(start_of(Section::Replies)).before(start_of(end));
        let mut pages = scan(&session.store, &DATA, range);
        while self.journal.problem().is_none()
            && let Some(page) = pages.next_page().await?
        {
            self.add(page);
        }
        Ok(self.journal)
    }

    /// Reads the entries that the notes after this number point to.
    async fn read_noted(mut self, after: u64) -> Result<Journal, StoreError> {
        let Attempt { session, job, record, .. } = self.attempt;
        let note = |number| job.note(record.generation, Note::Arrival(number));
        let range =
            KeyRange::prefix([]).after(note(after)).before(note(self.journal.received.last_arrival + 1));
        let mut keys = Vec::new();
        for entry in scan(&session.store, &DATA, range).read_all().await? {
            let (section, name): (u8, String) = decode(&entry.value)?;
            keys.push(job.data(record.generation).byte(section).end(&name));
        }
        for keys in keys.chunks(CONCURRENT_READS) {
            if self.journal.problem().is_some() {
                break;
            }
            let entries = try_join_all(keys.iter().map(|key| session.store.get(&DATA, key))).await?;
            self.add(entries.into_iter().flatten());
        }
        Ok(self.journal)
    }

    fn add(&mut self, entries: impl IntoIterator<Item = Entry>) {
        let Attempt { job, record, .. } = self.attempt;
        let section_start = job.data(record.generation).0.len();
        for Entry { key, value, revision } in entries {
            let name = String::from_utf8_lossy(&key[section_start + 1..]);
            let added = match Section::of_byte(key[section_start]) {
                Some(Section::Steps) => {
                    decode(&value).map(|step| self.journal.load(record, name.to_string(), step, revision))
                }
                Some(section) => decode(&value).map(|value| self.add_received(section, &name, value)),
                None => Ok(()),
            };
            if let Err(error) = added {
                self.journal.received.damage =
                    Some(format!("the record of {name:?} cannot be decoded: {error}"));
            }
        }
    }

    fn add_received(&mut self, section: Section, name: &str, value: Received) {
        if value.number <= self.journal.received.last_arrival {
            self.journal.received.add(section, name.to_owned(), value);
        }
    }
}
