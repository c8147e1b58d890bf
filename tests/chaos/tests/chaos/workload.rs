//! Chooses the keys and nodes of writes (pure).

use throng_chaos::{Key, Namespace, RunId};
use throng_test_support::Rng;

const PADDING_BYTES_MAX: usize = 1_000_000;

pub(crate) struct Workload {
    rng: Rng,
    keys: Vec<Key>,
    /// One of this number of keys has a large state.
    large_period: u32,
}

impl Workload {
    pub(crate) fn new(seed: u64, large_period: u32) -> Workload {
        Workload { rng: Rng::from(!seed), keys: Vec::new(), large_period }
    }

    pub(crate) fn pick_run(&mut self, runs: &[RunId]) -> Option<RunId> {
        self.rng.pick(runs).copied()
    }

    /// A new key, one of the latest, whose process may still be starting, or any old one.
    pub(crate) fn next_key(&mut self) -> Key {
        let oldest = match self.rng.below(5) {
            0 => return self.new_key(),
            1 => self.keys.len().saturating_sub(8),
            _ => 0,
        };
        self.rng.pick(&self.keys[oldest..]).copied().unwrap_or_else(|| self.new_key())
    }

    fn new_key(&mut self) -> Key {
        let (namespace, number) =
            ([Namespace::Merging, Namespace::Plain][self.keys.len() % 2], self.keys.len() as u32 / 2);
        let padding_bytes = match number % self.large_period {
            _ if namespace == Namespace::Plain => 0,
            0 if number == 0 => PADDING_BYTES_MAX,
            0 => self.rng.between(100_000, PADDING_BYTES_MAX),
            _ => self.rng.below(1_000),
        };
        let key = Key { namespace, number, padding_bytes };
        self.keys.push(key);
        key
    }
}
