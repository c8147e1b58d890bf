//! The number of clients, and their pace, over time (pure).

use std::time::Duration;

/// The most clients of a stage.
pub(crate) const CLIENTS_MAX: usize = 1_000_000;

#[derive(Clone, Debug)]
pub(crate) struct Stages(pub(crate) Vec<Stage>);

/// Changes the number of clients linearly to its own, within its time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stage {
    pub(crate) clients: usize,
    pub(crate) over: Duration,
    /// Multiplies the rates of all pushes and requests.
    pub(crate) pace: f64,
}

impl Stages {
    pub(crate) fn duration(&self) -> Duration {
        self.0.iter().map(|stage| stage.over).sum()
    }

    pub(crate) fn clients_max(&self) -> usize {
        self.0.iter().map(|stage| stage.clients).max().unwrap_or(0)
    }

    /// The same stages in proportion, with this number of clients in the highest.
    pub(crate) fn scaled_to(&self, clients: usize) -> Stages {
        let scale = |stage: &Stage| (stage.clients * clients).div_ceil(self.clients_max());
        Stages(self.0.iter().map(|stage| Stage { clients: scale(stage), ..*stage }).collect())
    }

    /// Whether clients would arrive at the very end, and so never run.
    pub(super) fn ends_with_arrivals(&self) -> bool {
        let last_lasting = self.0.iter().rposition(|stage| !stage.over.is_zero()).unwrap_or(0);
        self.0[last_lasting..].windows(2).any(|pair| pair[1].clients > pair[0].clients)
    }

    /// When an interval ends that begins at `time`, and passes at the pace of each stage. Both times count
    /// from the start.
    pub(crate) fn after(&self, mut time: Duration, mut interval: Duration) -> Duration {
        let mut end = Duration::ZERO;
        for stage in &self.0 {
            end += stage.over;
            let available = end.saturating_sub(time).mul_f64(stage.pace);
            if interval < available {
                return time + interval.div_f64(stage.pace);
            }
            interval -= available;
            time = time.max(end);
        }
        time + interval
    }

    /// Each change by one client: its time from the start, and the number of clients afterwards.
    pub(crate) fn changes(&self) -> impl Iterator<Item = (Duration, usize)> {
        let (mut start, mut from) = (Duration::ZERO, 0_usize);
        self.0.iter().flat_map(move |&Stage { clients: to, over, .. }| {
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

    fn stages(stages: &[(usize, u64, f64)]) -> Stages {
        let stage = |&(clients, seconds, pace)| Stage { clients, over: Duration::from_secs(seconds), pace };
        Stages(stages.iter().map(stage).collect())
    }

    #[test]
    fn j28_an_interval_passes_at_the_pace_of_each_stage() {
        let stages = stages(&[(1, 10, 0.0), (1, 10, 1.0), (1, 10, 4.0), (1, 10, 0.0)]);
        for (time, interval, end) in [(3, 0, 10), (3, 2, 12), (12, 2, 14), (18, 6, 21), (29, 8, 44)] {
            let found = stages.after(Duration::from_secs(time), Duration::from_secs(interval));
            assert_eq!(found, Duration::from_secs(end), "{interval} s after {time} s");
        }
    }

    #[test]
    fn scaled_stages_keep_their_proportions() {
        let scaled = stages(&[(1, 1, 1.0), (50, 1, 1.0), (100, 1, 1.0), (0, 1, 1.0)]).scaled_to(30);
        assert_eq!(Vec::from_iter(scaled.0.iter().map(|stage| stage.clients)), [1, 15, 30, 0]);
    }

    #[test]
    fn j28_stages_change_the_number_of_clients_linearly() {
        let stages = stages(&[(2, 4, 1.0), (2, 6, 1.0), (4, 0, 1.0), (1, 3, 1.0)]);
        let changes: Vec<_> = stages.changes().map(|(at, clients)| (at.as_secs(), clients)).collect();
        assert_eq!(changes, [(0, 1), (2, 2), (10, 3), (10, 4), (11, 3), (12, 2), (13, 1)]);
        assert_eq!((stages.duration().as_secs(), stages.clients_max()), (13, 4));
    }
}
