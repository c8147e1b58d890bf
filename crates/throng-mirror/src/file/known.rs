//! What a file records of each state or item.

use std::collections::BTreeSet;

use super::layout::Slots;

#[derive(Default, PartialEq)]
pub(super) struct Known {
    /// Of its encoding.
    pub(super) hash: i64,
    pub(super) rows: BTreeSet<RowId>,
    pub(super) problem: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RowId {
    /// An index into the tables of the schema.
    pub(super) table: usize,
    pub(super) hash: u64,
    pub(super) rowid: i64,
}

impl RowId {
    pub(super) fn encode_all(rows: &BTreeSet<RowId>, slots: &Slots) -> Vec<u8> {
        rows.iter()
            .flat_map(|row| [slots.tables[row.table] as u64, row.hash, row.rowid.cast_unsigned()])
            .flat_map(u64::to_le_bytes)
            .collect()
    }

    /// It leaves out the rows of tables that were dropped.
    pub(super) fn decode_all(bytes: &[u8], slots: &Slots) -> BTreeSet<RowId> {
        let rows = bytes.as_chunks::<8>().0.as_chunks::<3>().0.iter().map(|row| row.map(u64::from_le_bytes));
        let decode = |[slot, hash, rowid]: [u64; 3]| {
            let table = slots.tables.iter().position(|known| *known as u64 == slot)?;
            Some(RowId { table, hash, rowid: rowid.cast_signed() })
        };
        rows.filter_map(decode).collect()
    }
}
