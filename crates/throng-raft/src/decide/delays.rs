//! Notices a voter whose standings keep arriving late, as on a link that loses packets (U61).

use std::{collections::VecDeque, time::Duration};

use tokio::time::Instant;

/// A link is slow if late standings have kept it silent for [`SILENCE_MAX`] within this time.
const WINDOW: Duration = Duration::from_secs(10);
const SILENCE_MAX: Duration = Duration::from_millis(2_500);

#[derive(Debug)]
pub(super) struct Delays {
    heard_at: Instant,
    /// When each late standing arrived, and the silence before it.
    late: VecDeque<(Instant, Duration)>,
}

impl Delays {
    pub(super) fn new(now: Instant) -> Delays {
        Delays { heard_at: now, late: VecDeque::new() }
    }

    pub(super) fn hear(&mut self, gap_max: Duration, now: Instant) {
        let gap = now - std::mem::replace(&mut self.heard_at, now);
        if gap > gap_max {
            self.late.push_back((now, gap));
        }
        while self.late.pop_front_if(|(at, _)| now - *at > WINDOW).is_some() {}
    }

    /// One long silence is a restart or a pause, which is over.
    pub(super) fn is_slow(&self) -> bool {
        self.late.len() > 1 && self.late.iter().map(|(_, gap)| *gap).sum::<Duration>() >= SILENCE_MAX
    }

    pub(super) fn is_outdated(&self, now: Instant) -> bool {
        now - self.heard_at > WINDOW
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn u61_a_link_is_slow_while_its_standings_keep_arriving_late() {
        let cases: [(&[u64], bool); 5] = [
            (&[250; 50], false),
            (&[250, 8_000, 250], false),
            (&[700, 250, 700], false),
            (&[1_400, 250, 600, 700], true),
            (&[[1_400; 2].as_slice(), &[250; 40]].concat(), false),
        ];
        for (gaps, is_slow) in cases {
            let mut now = Instant::now();
            let mut delays = Delays::new(now);
            for gap in gaps {
                now += Duration::from_millis(*gap);
                delays.hear(Duration::from_millis(550), now);
            }
            assert_eq!(delays.is_slow(), is_slow, "{gaps:?}");
        }
    }
}
