//! Starts the attempts that one queue has assigned to this worker, and reports their ends (H4, H6, H14).

use std::{collections::BTreeMap, pin::pin, sync::Arc};

use futures_util::{StreamExt, future::BoxFuture, stream::FuturesUnordered};
use throng_durable::{__private::LeaseUse, Entry, KeyRange, NamedClaim, Revision, Transaction, Write};
use throng_runtime::{__private::planted, Exit, ProcessId};
use tokio::sync::{OwnedMutexGuard, mpsc};

use super::{isolation, settings::Settings};
use crate::{
    attempt::Attempt,
    format::{ASSIGNMENTS, Assignment, InboxEntry, JobRef, Key, Outcome, Rank, Record, decode},
    reading::{first_page, now},
    session::{Session, Stage},
    wakeups::{Hint, Wakeups},
};

/// A commit of reports takes no further report at this size.
const REPORTS_BYTES_MAX: usize = 1 << 20;

struct Runner<'a> {
    session: &'a Arc<Session>,
    settings: &'a Settings,
    claim: &'a NamedClaim,
    queue: &'a str,
    /// By the numbers of their grants.
    attempts: BTreeMap<u64, Started>,
    exits: FuturesUnordered<BoxFuture<'static, (u64, Exit)>>,
    /// The reports to commit. Each keeps its job's slot taken, so the concurrency limits bound this channel.
    reports: mpsc::UnboundedSender<Unsent>,
}

/// Assignments with their revisions, and a guard that keeps the lease active while their attempts run.
struct Page {
    assignments: Vec<(Assignment, Revision)>,
    lease_use: Option<Arc<LeaseUse>>,
}

struct Started {
    attempt: Arc<Attempt>,
    process: ProcessId,
    is_killed: bool,
}

/// An entry for the inbox, and the lock that its attempt holds until the entry is committed.
struct Unsent {
    write: Write,
    isolation: Option<OwnedMutexGuard<()>>,
}

/// Returns when the worker has stopped, and has told the queue so.
pub(super) async fn run(session: &Arc<Session>, settings: &Settings, claim: &NamedClaim, queue: &str) {
    let (reports, unsent) = mpsc::unbounded_channel();
    let runner = Runner {
        session,
        settings,
        claim,
        queue,
        attempts: BTreeMap::new(),
        exits: FuturesUnordered::new(),
        reports,
    };
    // Reports have the attempts' rank in the store, so no report overtakes a killed attempt's last commit.
    let reports = throng_durable::__private::Rank::Background.scope(send_reports(session, queue, unsent));
    tokio::join!(runner.serve(), reports);
}

impl Runner<'_> {
    async fn serve(mut self) {
        let (sender, mut assignments) = mpsc::channel(1);
        let mut reading = pin!(read_assignments(self.session, self.claim, self.queue, sender));
        let mut stages = self.session.stage.subscribe();
        while *stages.borrow() < Stage::Declared || !self.attempts.is_empty() {
            tokio::select! {
                biased;
                Some((number, exit)) = self.exits.next() => self.end(number, &exit),
                _ = stages.changed() => self.stop_attempts(),
                Some(page) = assignments.recv() => self.accept(page),
                () = &mut reading => unreachable!("it reads until it is dropped"),
            }
        }
        self.send(&InboxEntry::Left(self.session.id), Rank::Left, None);
    }

    fn accept(&mut self, page: Page) {
        for (assignment, revision) in page.assignments {
            match assignment {
                Assignment::Run { job, record } => self.start(job, *record, revision, page.lease_use.clone()),
                Assignment::Notice { grant, is_cancelled } => match self.attempts.get_mut(&grant) {
                    Some(started) if is_cancelled => started.kill(),
                    Some(started) => started.attempt.notice.notify_one(),
                    None => {}
                },
            }
        }
    }

    fn start(&mut self, job: JobRef, record: Record, revision: Revision, lease_use: Option<Arc<LeaseUse>>) {
        let may_linger = self.has_spare_slots();
        let attempt = Arc::new(Attempt { may_linger, ..Attempt::new(self.session, job, record, revision) });
        let number = attempt.grant.number;
        if planted!(self.session.fault, RestartsStaleAssignment) && self.attempts.contains_key(&number) {
            return;
        }
        // A node that wakes from a pause may read an assignment before it notices that its lease is lost.
        if self.session.is_stopping() || !self.claim.is_valid() {
            return self.send(&InboxEntry::Report(attempt.report(Outcome::Returned)), Rank::Report, None);
        }
        let job_type = &self.settings.types[&attempt.job.name];
        let mut run = (job_type.run)(attempt.clone());
        if attempt.grant.is_isolated {
            run = Box::pin(isolation::run(attempt.clone(), run));
        }
        let work = attempt.clone().perform(run);
        let (process, exit) = self.claim.spawn(format!("job {}", attempt.job), work);
        let blocking_calls = attempt.blocking_calls.clone();
        let mut stage = self.session.stage.subscribe();
        self.exits.push(Box::pin(async move {
            let _lease_use = lease_use;
            let exit = exit.await;
            // The report frees the slot, and blocking code cannot be killed (H9).
            tokio::select! {
                biased;
                () = blocking_calls.closed() => {}
                _ = stage.wait_for(|stage| *stage >= Stage::Killing) => {}
            }
            (number, exit)
        }));
        let earlier = self.attempts.insert(number, Started { attempt, process, is_killed: false });
        assert!(earlier.is_none(), "an assignment is read once");
    }

    /// Whether half of this node's slots stay free after one more start, and no other limit counts attempts.
    fn has_spare_slots(&self) -> bool {
        let limits = self.settings.queues.get(self.queue).copied().unwrap_or_default();
        self.attempts.len() < limits.concurrency_per_node as usize / 2
            && !self.session.membership.latest.borrow().limits_concurrency(self.queue)
    }

    fn end(&mut self, number: u64, exit: &Exit) {
        let Started { attempt, is_killed, .. } = self.attempts.remove(&number).expect("an attempt ends once");
        let outcome = match attempt.take_outcome() {
            Some(outcome) => outcome,
            None if is_killed => Outcome::Returned,
            None => attempt.failure(&exit.to_string().into(), None),
        };
        attempt.log(&outcome);
        self.send(
            &InboxEntry::Report(attempt.report(outcome)),
            Rank::Report,
            attempt.isolation.lock().take(),
        );
    }

    fn stop_attempts(&mut self) {
        if *self.session.stage.borrow() >= Stage::Killing {
            for started in self.attempts.values_mut() {
                started.kill();
            }
        }
    }

    fn send(&self, entry: &InboxEntry, rank: Rank, isolation: Option<OwnedMutexGuard<()>>) {
        let write = entry.write(self.queue, rank, now(&self.session.store));
        self.reports.send(Unsent { write, isolation }).expect("reports are received until the runner ends");
    }
}

impl Started {
    fn kill(&mut self) {
        self.is_killed = true;
        self.attempt.session.store.node().exit(self.process, Exit::Kill);
    }
}

async fn read_assignments(session: &Session, claim: &NamedClaim, queue: &str, pages: mpsc::Sender<Page>) {
    let mut wakeups = Wakeups::new(&session.store, &Hint::Assigned(queue.to_owned(), session.id));
    let mut unread = KeyRange::prefix(Key::assignments(queue, session.id));
    loop {
        let read = || async {
            let (mut entries, has_more) = first_page(&session.store, &ASSIGNMENTS, unread.clone()).await?;
            let decode = |entry: &Entry| decode(&entry.value).map(|assignment| (assignment, entry.revision));
            let page = entries.iter().map(decode).collect::<Result<Vec<_>, _>>()?;
            Ok((page, entries.pop(), has_more))
        };
        let (assignments, last, has_more) = session.retry(read).await;
        if let Some(last) = last {
            if !planted!(session.fault, RestartsStaleAssignment) {
                unread = unread.after(last.key);
            }
            let page = Page { assignments, lease_use: claim.begin_use().await.map(Arc::new) };
            pages.send(page).await.expect("the runner owns this future and the receiver");
        }
        if !has_more {
            wakeups.next().await;
        }
    }
}

/// Commits reports in batches. They need no condition, because the dispatcher ignores stale reports.
async fn send_reports(session: &Session, queue: &str, mut reports: mpsc::UnboundedReceiver<Unsent>) {
    let size = |write: &Write| write.key.len() + write.value.as_ref().map_or(0, Vec::len);
    while let Some(first) = reports.recv().await {
        let mut bytes = size(&first.write);
        let mut locks = Vec::from_iter(first.isolation);
        let mut transaction = Transaction { writes: vec![first.write], ..Transaction::new() };
        while bytes < REPORTS_BYTES_MAX
            && let Ok(next) = reports.try_recv()
        {
            bytes += size(&next.write);
            transaction.writes.push(next.write);
            locks.extend(next.isolation);
        }
        session.retry(|| session.store.commit_from_reserve(transaction.clone())).await;
        drop(locks);
        Hint::Inbox(queue.to_owned()).send(&session.store);
    }
}
