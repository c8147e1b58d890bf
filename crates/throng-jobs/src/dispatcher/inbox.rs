//! Consumes a page of the inbox.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;
use throng_durable::{Entry, KeyRange, StoreError};

use super::{Dispatcher, records::decode_or_skip, round::INBOX_BYTES_MAX};
use crate::{
    format::{INBOX, InboxEntry, JobRef, Key, RECORDS, Rank, Report},
    reading::{CONCURRENT_READS, first_page, now},
};

/// The stored record of a job and its first requests, and whether it may have more.
type JobPage = (Vec<Entry>, bool);

impl Dispatcher {
    pub(super) async fn consume_inbox(&mut self) -> Result<(), StoreError> {
        let prefix = Key::queue(&self.queue).0;
        let (page, has_more) = first_page(&self.store, &INBOX, KeyRange::prefix(&*prefix)).await?;
        self.round.now = now(&self.store);
        self.round.is_paused = page.first().is_some_and(|entry| entry.key == prefix);
        let entries = &page[usize::from(self.round.is_paused)..];
        let consumed = self.consume(entries).await?;
        // The first entry that is left. After a full page, its last entry stands for the unread entries.
        let rest = match entries.get(consumed) {
            None if has_more => entries.last(),
            unconsumed => unconsumed,
        };
        self.round.has_backlog = rest.is_some();
        self.round.has_more |= rest.is_some();
        self.round.has_all_reports = rest.is_none_or(|next| next.key >= Rank::Other.prefix(&self.queue).0);
        Ok(())
    }

    /// Applies inbox entries in order until an entry does not fit the round. Returns the number consumed.
    async fn consume(&mut self, entries: &[Entry]) -> Result<usize, StoreError> {
        let mut consumed = 0;
        let mut visited = BTreeSet::new();
        while consumed < entries.len() && self.has_room(INBOX_BYTES_MAX) {
            let entries = &entries[consumed..entries.len().min(consumed + self.read_ahead())];
            let decoded: Vec<Option<InboxEntry>> = entries.iter().map(decode_or_skip).collect();
            let mut pages = self.read_pages(&decoded, &mut visited).await?;
            for (entry, decoded) in entries.iter().zip(decoded) {
                let is_consumed = match decoded {
                    _ if !self.has_room(INBOX_BYTES_MAX) => false,
                    Some(InboxEntry::Visit(job)) => self.visit(&job, pages.remove(&job)).await?,
                    Some(InboxEntry::Report(report)) => self.accept(report).await.map(|()| true)?,
                    Some(InboxEntry::Left(worker)) => self.take_back(worker).await?,
                    None => true,
                };
                if !is_consumed {
                    return Ok(consumed);
                }
                self.round.remove(&INBOX, &*entry.key);
                consumed += 1;
            }
        }
        Ok(consumed)
    }

    /// How many jobs probably fit into this round. The next round would read further jobs again.
    fn read_ahead(&self) -> usize {
        let room = INBOX_BYTES_MAX - self.bytes();
        room.div_ceil(self.visit_bytes.max(1)).min(CONCURRENT_READS)
    }

    /// Reads the record and the requests of each job to visit. A job is read only once in a round, because
    /// that read covers all its inbox entries.
    async fn read_pages(
        &mut self,
        entries: &[Option<InboxEntry>],
        visited: &mut BTreeSet<JobRef>,
    ) -> Result<BTreeMap<JobRef, JobPage>, StoreError> {
        let mut jobs = Vec::new();
        for entry in entries {
            if let Some(InboxEntry::Visit(job)) = entry
                && visited.insert(job.clone())
            {
                jobs.push(job.clone());
            }
        }
        let pages = try_join_all(jobs.iter().map(|job| self.read_page(job))).await?;
        let bytes: usize = pages.iter().flat_map(|(entries, _)| entries).map(Entry::bytes).sum();
        self.visit_bytes = bytes.checked_div(pages.len()).unwrap_or(self.visit_bytes);
        Ok(jobs.into_iter().zip(pages).collect())
    }

    async fn read_page(&self, job: &JobRef) -> Result<JobPage, StoreError> {
        let all = KeyRange::prefix(job.record());
        let (mut entries, has_more) = first_page(&self.store, &RECORDS, all.clone()).await?;
        // A record with a large result fills a page by itself.
        let (true, [only]) = (has_more, &entries[..]) else { return Ok((entries, has_more)) };
        let (requests, has_more) = first_page(&self.store, &RECORDS, all.after(&*only.key)).await?;
        entries.extend(requests);
        Ok((entries, has_more))
    }

    /// Applies a job's requests, and continues its closing. Returns whether its inbox entry can be removed.
    async fn visit(&mut self, job: &JobRef, page: Option<JobPage>) -> Result<bool, StoreError> {
        let Some((entries, has_more)) = page else { return Ok(true) };
        let stored = entries.first().filter(|entry| entry.key == job.record().0);
        let requests = &entries[usize::from(stored.is_some())..];
        let mut record = match (self.round.records.get(job), stored.map(decode_or_skip)) {
            (Some(changed), _) => changed.clone(),
            // The stored record cannot be decoded.
            (None, Some(None)) => return Ok(true),
            (None, stored) => stored.flatten(),
        };
        let mut has_applied = false;
        for entry in requests {
            if !self.has_room(INBOX_BYTES_MAX) {
                return Ok(false);
            }
            let Some(request) = decode_or_skip(entry) else { continue };
            let is_circular = record.is_some() && self.is_circular(job, &request).await?;
            self.change(job, &mut record, |transition, record| {
                transition.is_circular = is_circular;
                transition.request(record, request);
            })
            .await?;
            self.round.remove(&RECORDS, &*entry.key);
            has_applied = true;
        }
        if has_more && has_applied {
            return Ok(false);
        }
        if let Some(record) = record {
            self.close(job, record).await?;
        }
        Ok(true)
    }

    async fn accept(&mut self, report: Report) -> Result<(), StoreError> {
        let job = report.job.clone();
        let Some(record) = self.running.get(&job).cloned() else { return Ok(()) };
        let Some(grant) = record.grant().filter(|grant| report.is_of(grant)) else { return Ok(()) };
        self.count_late_start(&record.spec.key, grant.at, report.started_at).await?;
        self.update(&job, record, |transition, record| transition.report(record, report)).await
    }
}
