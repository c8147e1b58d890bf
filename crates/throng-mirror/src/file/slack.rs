//! Zeroes the unused bytes within the pages of a database file (U90).
//!
//! `secure_delete` zeroes a deleted row, but not the copies that it left when SQLite moved it between pages.
//! They lie between a page's cell pointers and its cells, where SQLite reads nothing. `VACUUM` would remove
//! them too, but it rewrites the whole file in one transaction, and may change rowids.

use std::{
    fs::File,
    io::{self, Read, Seek, SeekFrom, Write},
    ops::Range,
};

/// Any page but those of a b-tree begins with a page's number, or with zeros. Below this number of pages,
/// its first byte is then 0 or 1, and no type of a b-tree's page.
const PAGES_MAX: u64 = 1 << 25;

/// The pages are counted from 0. No transaction may run, and the log has to be empty.
pub(super) fn clear(mut file: &File, pages: Range<u64>, page_bytes: u64, page_count: u64) -> io::Result<()> {
    if page_count >= PAGES_MAX {
        return Ok(());
    }
    let mut page = vec![0; page_bytes as usize];
    // The first page has the file's header and the schema.
    for start in (pages.start.max(1)..pages.end).map(|index| index * page_bytes) {
        file.seek(SeekFrom::Start(start))?;
        file.read_exact(&mut page)?;
        if let Some(unused) = unused_bytes(&page)
            && page[unused.clone()].iter().any(|byte| *byte != 0)
        {
            file.seek(SeekFrom::Start(start + unused.start as u64))?;
            file.write_all(&vec![0; unused.len()])?;
        }
    }
    file.sync_data()
}

/// It follows "B-tree Pages" in SQLite's description of its file format.
fn unused_bytes(page: &[u8]) -> Option<Range<usize>> {
    let header_bytes = match page[0] {
        2 | 5 => 12,
        10 | 13 => 8,
        _ => return None,
    };
    let number = |at: usize| usize::from(u16::from_be_bytes([page[at], page[at + 1]]));
    let unused = header_bytes + 2 * number(3)..number(5);
    page.get(unused.clone()).map(|_| unused)
}
