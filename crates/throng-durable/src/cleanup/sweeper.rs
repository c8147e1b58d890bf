//! The sweeper: removes expired replies, and the records of deleted processes once their calls have expired.
//!
//! On several nodes, the scanner's host reads the expiries and removes the replies. It offers a record to the
//! owner of its key: only that node knows whether the process runs, and a conflict would lose the process's
//! casts. Without a scanner, each host reads the expiries, and the first by name removes the replies.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures_util::future::join_all;
use throng_runtime::__private::warn_limited;
use tokio::time::{sleep, timeout};

use super::expiry_clock::ExpiryClock;
use crate::{
    distribution::{Host, Offer},
    format::{
        self, Blob, EXPIRY, Expiry, ExpiryKey, PROCESSES, REPLIES, Record, name_prefix, process_key,
        reply_key,
    },
    process::Namespace,
    store::{CommitLane, Entry, KeyRange, Revision, StoreError, Transaction},
    time::Timestamp,
};

const INTERVAL: Duration = Duration::from_secs(60);
const START_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A page shares one sync. It has to be large, so that removing keeps up with the calls that add entries.
const PAGE_ENTRIES: usize = 8_192;
/// How long the sweeper waits for the owners of the records of a page. The next sweep finds what is left.
const OFFER_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) async fn run(namespace: Arc<Namespace>) {
    while namespace.host().is_some_and(|host| !host.is_settled()) {
        sleep(START_POLL_INTERVAL).await;
    }
    let period = namespace.settings.read().options.keep_replies_for;
    let mut clock = ExpiryClock::new(period.saturating_add(INTERVAL));
    loop {
        let now = clock.read(namespace.store.clock().awake(), namespace.now());
        if let Err(error) = sweep(&namespace, now).await {
            report_failure(&namespace, &error);
        }
        sleep(INTERVAL).await;
    }
}

/// Sweeps the expiries with these keys and revisions, which another host has read.
pub(crate) async fn sweep_offered(namespace: &Arc<Namespace>, expiries: Vec<(Blob, u64)>) {
    let to_entry = |(key, revision): (Blob, u64)| Entry {
        key: key.to_vec(),
        value: Vec::new(),
        revision: Revision(revision),
    };
    let page = Vec::from_iter(expiries.into_iter().map(to_entry));
    if let Err(error) = remove_all(namespace, &page, namespace.now()).await {
        report_failure(namespace, &error);
    }
}

fn report_failure(namespace: &Namespace, error: &StoreError) {
    warn_limited(&namespace.name, "failed to remove expired replies from the store; retrying later", error);
}

async fn sweep(namespace: &Arc<Namespace>, now: Timestamp) -> Result<(), StoreError> {
    let is_follower = |host: Host<'_>| !host.is_scanner() && host.scanner().is_some();
    if namespace.host().is_some_and(|host| !host.is_active() || is_follower(host)) {
        return Ok(());
    }
    let prefix = name_prefix(&namespace.name);
    let end = KeyRange::prefix([&prefix[..], &now.0.to_be_bytes()].concat()).end;
    let mut range = KeyRange { end, ..KeyRange::prefix(prefix) };
    loop {
        let page = namespace.store.available_shards().scan(&EXPIRY, range.clone(), PAGE_ENTRIES).await?;
        let Some(last) = page.last() else { return Ok(()) };
        range = range.after(last.key.clone());
        // One unreadable record must not keep the entries of other keys.
        if let Err(error) = remove_all(namespace, &page, now).await {
            report_failure(namespace, &error);
        }
        if let Some(host) = namespace.host().filter(|host| host.is_scanner()) {
            offer_records(host, &page).await;
        }
    }
}

async fn offer_records(host: Host<'_>, page: &[Entry]) {
    let mut shares = BTreeMap::<Arc<str>, Vec<(Blob, u64)>>::new();
    for entry in page {
        if let Ok(ExpiryKey { key, of: Expiry::Record, .. }) = ExpiryKey::decode(&entry.key)
            && !host.delivers_to(key)
            && let Some(owner) = host.owner(key, 0)
        {
            shares.entry(owner).or_default().push((entry.key.clone().into(), entry.revision.0));
        }
    }
    let offers = shares
        .into_iter()
        .map(|(owner, expiries)| async move { host.request_offers(&owner, expiries, Offer::Expiries).await });
    let _ = timeout(OFFER_TIMEOUT, join_all(offers)).await;
}

async fn remove_all(namespace: &Arc<Namespace>, page: &[Entry], now: Timestamp) -> Result<(), StoreError> {
    let outcomes = join_all(page.iter().map(|entry| remove(namespace, entry, now))).await;
    // After a conflict, another program has swept the entry, or the next sweep finds it again.
    outcomes.into_iter().filter(|outcome| *outcome != Err(StoreError::Conflict)).collect()
}

async fn remove(namespace: &Arc<Namespace>, entry: &Entry, now: Timestamp) -> Result<(), StoreError> {
    let expiry = ExpiryKey::decode(&entry.key)?;
    let key = entry.key.clone();
    let transaction =
        Transaction::new().require(&EXPIRY, key.clone(), Some(entry.revision)).remove(&EXPIRY, key);
    match expiry.of {
        _ if expiry == ExpiryKey::CANARY || expiry.time > now => Ok(()),
        Expiry::Record if namespace.host().is_some_and(|host| !host.delivers_to(expiry.key)) => Ok(()),
        Expiry::Reply { .. }
            if namespace.host().is_some_and(|host| !host.is_scanner() && !host.is_first()) =>
        {
            Ok(())
        }
        Expiry::Record => remove_record(namespace, expiry, transaction, now).await,
        Expiry::Reply { idempotency_key } => {
            let reply = reply_key(&namespace.name, expiry.key, idempotency_key);
            namespace
                .store
                .commit_in_lane(CommitLane::Maintenance, transaction.remove(&REPLIES, reply))
                .await
                .map(drop)
        }
    }
}

async fn remove_record(
    namespace: &Namespace,
    expiry: ExpiryKey<'_>,
    mut transaction: Transaction,
    now: Timestamp,
) -> Result<(), StoreError> {
    let key = process_key(&namespace.name, expiry.key);
    let mut _reservation = None;
    if let Some(entry) = namespace.store.get(&PROCESSES, &key).await? {
        let record: Record = format::decode(&entry.value)?;
        // Otherwise the process has written a later expiry, or has a state again.
        if record.has_only_calls() && record.calls.expires().is_none_or(|expires| expires <= now) {
            // A running process would end with a conflict. The next sweep finds the entry again.
            let Some(reservation) = namespace.directory.reserve(expiry.key) else { return Ok(()) };
            _reservation = Some(reservation);
            transaction =
                transaction.require(&PROCESSES, key.clone(), Some(entry.revision)).remove(&PROCESSES, key);
        }
    }
    namespace.store.commit_in_lane(CommitLane::Maintenance, transaction).await.map(drop)
}
