//! The number of clients over time (pure).

use std::time::Duration;

/// Each stage changes the number of clients linearly to its own, within its time.
#[derive(Debug)]
pub(crate) struct Stages(pub(super) Vec<(usize, Duration)>);

impl Stages {
    pub(crate) fn duration(&self) -> Duration {
        self.0.iter().map(|(_, over)| *over).sum()
    }

    pub(crate) fn clients_max(&self) -> usize {
        self.0.iter().map(|(clients, _)| *clients).max().unwrap_or(0)
    }

    /// Whether clients would arrive at the very end, and so never run.
    pub(super) fn ends_with_arrivals(&self) -> bool {
        let last_lasting = self.0.iter().rposition(|(_, over)| !over.is_zero()).unwrap_or(0);
        self.0[last_lasting..].windows(2).any(|pair| pair[1].0 > pair[0].0)
    }

    /// Each change by one client: its time from the start, and the number of clients afterwards.
    pub(crate) fn changes(&self) -> impl Iterator<Item = (Duration, usize)> {
        let (mut start, mut from) = (Duration::ZERO, 0_usize);
        self.0.iter().flat_map(move |&(to, over)| {
            let (begin, first, steps) = (start, from, from.abs_diff(to));
            (start, from) = (start + over, to);
            let at = move |step: usize| begin + over * step as u32 / steps as u32;
            (1..=steps).map(
                move |step| if to > first { (at(step - 1), first + step) } else { (at(step), first - step) },
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn j28_stages_change_the_number_of_clients_linearly() {
        let stages = Stages(
            [(2, 4), (2, 6), (4, 0), (1, 3)]
                .map(|(clients, over)| (clients, Duration::from_secs(over)))
                .into(),
        );
        let changes: Vec<_> = stages.changes().map(|(at, clients)| (at.as_secs(), clients)).collect();
        assert_eq!(changes, [(0, 1), (2, 2), (10, 3), (10, 4), (11, 3), (12, 2), (13, 1)]);
        assert_eq!((stages.duration().as_secs(), stages.clients_max()), (13, 4));
    }
}
