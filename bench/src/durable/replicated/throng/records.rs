//! The bulk of a large store: numbered records of 256 bytes, whose content follows from their number.

use std::ops::{
    Bound::{Excluded, Included},
    Range,
};

use throng_durable::{KeyRange, Space, Store, Transaction};

use crate::durable::{Failure, counter::STATE_BYTES};

const RECORDS_PER_TRANSACTION: u64 = 2_000;

pub(super) async fn write(store: &Store, numbers: Range<u64>) -> Result<(), Failure> {
    let space = space();
    for first in numbers.clone().step_by(RECORDS_PER_TRANSACTION as usize) {
        let part = first..numbers.end.min(first + RECORDS_PER_TRANSACTION);
        let put = |transaction: Transaction, number| transaction.put(&space, key(number), value(number));
        store.commit(part.fold(Transaction::new(), put)).await?;
    }
    Ok(())
}

/// # Errors
///
/// A record is missing or has changed, or the store fails.
pub(super) async fn verify(store: &Store, mut numbers: Range<u64>) -> Result<(), Failure> {
    while !numbers.is_empty() {
        let range = KeyRange { start: Included(key(numbers.start)), end: Excluded(key(numbers.end)) };
        let page = store.scan(&space(), range, RECORDS_PER_TRANSACTION as usize).await?;
        if page.is_empty() {
            return Err(format!("the records {numbers:?} are lost").into());
        }
        for (entry, number) in page.iter().zip(&mut numbers) {
            if entry.key != key(number) || entry.value != value(number) {
                return Err(format!("record {number} is lost or has changed").into());
            }
        }
    }
    Ok(())
}

fn space() -> Space {
    Space::new("bench.records")
}

fn key(number: u64) -> Vec<u8> {
    number.to_be_bytes().to_vec()
}

fn value(number: u64) -> Vec<u8> {
    number.to_le_bytes().repeat(STATE_BYTES / size_of::<u64>())
}

#[cfg(test)]
mod tests {
    use throng_runtime::Node;

    use super::*;

    #[tokio::test]
    async fn a_lost_record_is_found() {
        let node = Node::new("records");
        let store = Store::in_memory(&node);
        write(&store, 0..4_500).await.unwrap();
        verify(&store, 0..4_500).await.unwrap();
        assert_eq!(
            verify(&store, 0..4_501).await.unwrap_err().to_string(),
            "the records 4500..4501 are lost"
        );
        store.commit(Transaction::new().remove(&space(), key(2_000))).await.unwrap();
        assert_eq!(
            verify(&store, 0..4_500).await.unwrap_err().to_string(),
            "record 2000 is lost or has changed"
        );
    }
}
