//! Guards against damage in the bytes of redb's header that have no checksum (U59). Pure.
//!
//! The header has two commit slots, and one bit says which of them is current. After a two-phase commit redb
//! trusts that bit, so a flip would silently undo the last commit. redb's design document has the layout.

use xxhash_rust::xxh3::xxh3_128;

const FLAGS: usize = 9;
const PRIMARY_FLAG: u8 = 1;
const TWO_PHASE_FLAG: u8 = 4;
const SLOTS: [usize; 2] = [64, 192];
const SLOT_BYTES: usize = 128;
/// The offset of a commit's number within its slot. The slot begins with the version of the format.
const NUMBER: usize = 104;
pub(super) const HEADER_BYTES: usize = 320;

/// What to do with a commit that is later than the current one.
///
/// Without a flip, that commit was interrupted. It was not confirmed then, and may count or not.
#[derive(Clone, Copy, Debug)]
pub(super) enum LaterCommit {
    /// redb verifies it, and uses it if it is whole.
    Verify,
    /// After a failed sync, the system's cache may have pages that will never reach the disk.
    Discard,
}

impl LaterCommit {
    pub(super) fn apply(self, header: &mut [u8; HEADER_BYTES]) {
        if !has_later_commit(header) {
            return;
        }
        let [current, other] = slots(header);
        match self {
            LaterCommit::Verify => header[FLAGS] &= !TWO_PHASE_FLAG,
            LaterCommit::Discard => header.copy_within(current..current + SLOT_BYTES, other),
        }
    }
}

/// The number in a damaged slot says nothing, and redb refuses a file whose current slot is damaged.
pub(super) fn has_later_commit(header: &[u8; HEADER_BYTES]) -> bool {
    let [current, other] = slots(header).map(|offset| number(&header[offset..offset + SLOT_BYTES]));
    current.zip(other).is_some_and(|(current, other)| other > current)
}

/// The offsets of the current slot and of the other.
fn slots(header: &[u8; HEADER_BYTES]) -> [usize; 2] {
    let primary = usize::from(header[FLAGS] & PRIMARY_FLAG);
    [SLOTS[primary], SLOTS[1 - primary]]
}

/// The number of a slot's commit, if the slot matches its checksum.
fn number(slot: &[u8]) -> Option<u64> {
    let (content, checksum) = slot.split_last_chunk()?;
    let number = u64::from_le_bytes(*content[NUMBER..].first_chunk()?);
    (xxh3_128(content) == u128::from_le_bytes(*checksum)).then_some(number)
}

/// Whether both slots have the same version. Otherwise an unknown version is damage, and no later format.
pub(super) fn have_one_version(header: &[u8; HEADER_BYTES]) -> bool {
    header[SLOTS[0]] == header[SLOTS[1]]
}
