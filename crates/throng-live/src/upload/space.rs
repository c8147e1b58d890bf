//! Limits the size of the temporary files on a node, in all and for each visitor.

use std::{collections::BTreeMap, io, sync::Arc};

use parking_lot::Mutex;

use crate::visitor::Visitor;

/// Clones share the same space.
#[derive(Clone, Debug)]
pub(crate) struct UploadSpace(Arc<Mutex<Usage>>);

#[derive(Debug)]
struct Usage {
    bytes: u64,
    bytes_max: u64,
    by_holder: BTreeMap<u64, u64>,
}

/// The bytes of one file so far. It gives them back when it is dropped.
#[derive(Debug)]
pub(crate) struct Reservation {
    space: UploadSpace,
    visitor: Visitor,
    bytes: u64,
}

impl UploadSpace {
    pub(crate) fn new(bytes_max: u64) -> UploadSpace {
        UploadSpace(Arc::new(Mutex::new(Usage { bytes: 0, bytes_max, by_holder: BTreeMap::new() })))
    }

    pub(crate) fn reservation(&self, visitor: Visitor) -> Reservation {
        Reservation { space: self.clone(), visitor, bytes: 0 }
    }
}

impl Reservation {
    /// Adds a chunk, if the whole file can still fit. Only a visitor's other files count against the share,
    /// so that one file can have any size.
    pub(crate) fn grow(&mut self, bytes: u64, file_bytes: u64) -> io::Result<()> {
        let mut usage = self.space.0.lock();
        if file_bytes - self.bytes > usage.bytes_max - usage.bytes {
            let cause = "it does not fit into `LiveOptions::upload_bytes_max`: raise that, or use a writer";
            return Err(io::Error::other(cause));
        }
        let shares = self.visitor.shares(usage.bytes_max);
        if shares
            .iter()
            .any(|(holder, share)| usage.by_holder.get(holder).is_some_and(|held| held - self.bytes > *share))
        {
            return Err(io::Error::other(
                "its visitor has used up a share of `LiveOptions::upload_bytes_max`",
            ));
        }
        for (holder, _) in shares {
            *usage.by_holder.entry(holder).or_default() += bytes;
        }
        usage.bytes += bytes;
        self.bytes += bytes;
        Ok(())
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        let mut usage = self.space.0.lock();
        usage.bytes -= self.bytes;
        for holder in [self.visitor.person, self.visitor.network] {
            let rest = usage.by_holder.remove(&holder).unwrap_or(0) - self.bytes;
            if rest > 0 {
                usage.by_holder.insert(holder, rest);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lv23_neither_a_person_nor_a_network_takes_all_space() {
        let space = UploadSpace::new(100);
        let mut files = Vec::new();
        let mut upload = |person: &str, network: u8| {
            let mut file = space.reservation(Visitor::new(person, Some([192, 0, 2, network].into())));
            file.grow(10, 10).map(|()| files.push(file))
        };
        assert_eq!((0..10).flat_map(|network| upload("one", network / 9)).count(), 3);
        assert_eq!((0..10).flat_map(|person| upload(&person.to_string(), 0)).count(), 5);
        assert!(upload("other", 1).is_ok());
        drop(files);
        assert!(space.0.lock().by_holder.is_empty());
    }
}
