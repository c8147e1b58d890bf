//! Fills a store as if each key had got one full call.
//!
//! Only the first keys are called. Their entries are then copied for the other keys, in a tenth of the time.

use std::mem;

use futures_util::{StreamExt, TryStreamExt, stream};
use throng_durable::{Durable, Entry, Space, Store, Transaction};
use throng_runtime::Exit;

use super::queries::orders::{Client, NAME, Operation, Order, VALUES, read_all};
use crate::durable::{Failure, callers::Caller};

/// All keys have ten digits, so a copy only replaces those.
pub(super) const FIRST_KEY: u64 = 7_000_000_000;
const DIGITS: usize = 10;
const WRITES_PER_COMMIT: usize = 2_000;

pub(super) async fn run(store: &Store, keys: u64) -> Result<(), Failure> {
    let orders = &Durable::<Order<true>>::new(NAME, store);
    let host = store.node().start(orders).await?;
    orders.query(&Order::<true>::BOARD).count(0).await?;
    let calls = stream::iter(FIRST_KEY..FIRST_KEY + VALUES).map(|key| async move {
        Client { orders: orders.clone(), key, operation: Operation::Full }.call(0).await
    });
    calls.buffer_unordered(64).try_collect::<()>().await?;
    store.node().stop(host.id(), Exit::Shutdown, None).await?;

    for name in ["entries", "expiry", "items", "lists", "processes", "replies"] {
        eprintln!("Storing the {name} of {keys} keys");
        let space = Space::new(format!("throng.{name}"));
        let originals = read_all(store, &space).await?;
        // The copies are written about in the order of their space.
        let group_size = if matches!(name, "entries" | "expiry") { 1 } else { originals.len() };
        let mut transaction = Transaction::new();
        for group in originals.chunks(group_size) {
            for (key, value) in copies(group, keys) {
                transaction = transaction.put(&space, key, value);
                if transaction.writes.len() == WRITES_PER_COMMIT {
                    store.commit(mem::take(&mut transaction)).await?;
                }
            }
        }
        store.commit(transaction).await?;
    }
    Ok(())
}

fn copies(originals: &[Entry], keys: u64) -> impl Iterator<Item = (Vec<u8>, &[u8])> {
    (VALUES..keys).step_by(VALUES as usize).flat_map(move |offset| {
        originals.iter().filter_map(move |entry| Some((shift(&entry.key, offset)?, &*entry.value)))
    })
}

/// Adds to the process's key within the key of an entry.
fn shift(stored: &[u8], offset: u64) -> Option<Vec<u8>> {
    let at = stored.windows(DIGITS).position(|digits| digits.starts_with(b"700000"))?;
    let key: u64 = str::from_utf8(&stored[at..at + DIGITS]).ok()?.parse().ok()?;
    Some([&stored[..at], (key + offset).to_string().as_bytes(), &stored[at + DIGITS..]].concat())
}
