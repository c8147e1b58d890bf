//! The recent checksums of a replica's data, which voters compare (U60). Pure.
//!
//! Two voters seldom have applied the same number of entries at the moment when they tell each other. So a
//! replica also keeps the checksum at the last multiple of each of a few steps, and busy voters share one.

const STEPS: [u64; 5] = [1, 16, 256, 4_096, 65_536];

/// For each step, a number of applied entries and the checksum after them.
#[derive(Default)]
pub(super) struct RecentChecksums([Option<(u64, u64)>; STEPS.len()]);

impl RecentChecksums {
    pub(super) fn push(&mut self, applied: u64, checksum: u64) {
        for (step, slot) in STEPS.into_iter().zip(&mut self.0) {
            if applied.is_multiple_of(step) {
                *slot = Some((applied, checksum));
            }
        }
    }

    pub(super) fn to_vec(&self) -> Vec<(u64, u64)> {
        let mut all = Vec::from_iter(self.0.into_iter().flatten());
        all.dedup();
        all
    }
}
