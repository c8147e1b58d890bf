//! `MoveWindow`: decides how many processes a drain moves at a time (pure).

use std::time::Duration;

/// Moves at a time before the size of any state is known.
const MOVES_AT_FIRST: usize = 32;
/// Moves at a time that slow moves do not reduce: their `init` may just wait.
const MOVES_WHEN_SLOW: usize = 256;
const MOVES_MAX: usize = 1_024;
/// The states that are copied at a time.
const STATE_BYTES_MAX: usize = 64 << 20;
/// Messages wait during a move, so fewer begin when one takes longer than this.
const SLOW_MOVE: Duration = Duration::from_secs(1);

/// The number of moves at a time. Moves share their barriers, so the rate grows with it.
#[derive(Debug)]
pub(super) struct MoveWindow {
    moves: usize,
    /// A moving average.
    state_bytes: usize,
}

impl MoveWindow {
    pub(super) fn new() -> MoveWindow {
        MoveWindow { moves: MOVES_AT_FIRST, state_bytes: 0 }
    }

    pub(super) fn moved(&mut self, state_bytes: usize, took: Duration) {
        self.state_bytes = (7 * self.state_bytes + state_bytes) / 8;
        let is_congested = took > SLOW_MOVE && self.moves > MOVES_WHEN_SLOW;
        self.moves = if is_congested { self.moves - 1 } else { MOVES_MAX.min(self.moves + 1) };
    }

    pub(super) fn size(&self) -> usize {
        (STATE_BYTES_MAX / self.state_bytes.max(1)).clamp(1, self.moves)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_small_states_move_at_a_time_and_few_large_or_slow_ones() {
        let size_after = |state_bytes, seconds| {
            let mut window = MoveWindow::new();
            (0..5_000).for_each(|_| window.moved(state_bytes, Duration::from_secs(seconds)));
            window.size()
        };
        assert_eq!([size_after(100, 0), size_after(1 << 20, 0), size_after(30 << 20, 0)], [1_024, 64, 2]);
        assert!((256..=257).contains(&size_after(100, 2)));
    }
}
