//! The functions in which threads spend their time.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use throng_runtime::__private::stacks::{self, Frame, Owner, SAMPLE_INTERVAL, StackSamples, place_in};
use tokio::sync::oneshot;

use super::{NO_LINES, Selection, StackFrame, kind_name, off_thread};
use crate::Observer;

/// Functions that are listed, if they have a hundredth of the samples. The folded stacks have all.
const FUNCTIONS_MAX: usize = 20;

/// The functions in which threads have spent their time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FunctionProfile {
    /// The functions with the most time of their own, and then their callers.
    pub functions: Vec<FunctionShare>,
    /// The number of samples of a thread that is busy all the time.
    pub samples_per_core: usize,
    /// The folded stacks, for tools that draw flame graphs.
    pub folded: String,
    /// What is missing, and why.
    pub notes: Vec<String>,
}

/// A function in a profile.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FunctionShare {
    /// The function, with its line that has the most samples.
    pub frame: StackFrame,
    /// The samples in the function, or in libraries that it has called.
    pub own_samples: usize,
    /// Also those in the program's functions that it has called.
    pub samples: usize,
}

#[derive(Default)]
struct Counts<'a> {
    own: usize,
    by_frame: BTreeMap<&'a Frame, usize>,
}

impl Observer {
    /// Samples the stacks of threads for a time.
    ///
    /// # Errors
    ///
    /// A sentence that says why this platform or this program allows no samples.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future ends the sampling.
    pub async fn profile_functions(
        &self,
        selection: Selection,
        time: Duration,
    ) -> Result<FunctionProfile, String> {
        let (is_awaited, _awaiting) = oneshot::channel::<()>();
        let profile = off_thread(move || {
            let samples =
                stacks::profile(time, |process| selection.contains(process), || is_awaited.is_closed());
            samples.map(|samples| FunctionProfile::new(&samples, time)).map_err(|error| error.to_string())
        });
        profile.await.unwrap_or_else(|| Err("the program is shutting down".to_owned()))
    }
}

impl FunctionProfile {
    fn new(samples: &[StackSamples], time: Duration) -> FunctionProfile {
        let functions = top_functions(samples);
        let lacks_lines = !functions.is_empty() && functions.iter().all(|share| share.frame.place.is_none());
        let has_own_code =
            samples.iter().flat_map(|stack| &stack.frames).any(|frame| frame.owner == Owner::Program);
        FunctionProfile {
            functions,
            samples_per_core: (time.div_duration_f64(SAMPLE_INTERVAL) as usize).max(1),
            folded: folded(samples),
            notes: if lacks_lines && has_own_code { vec![NO_LINES.to_owned()] } else { Vec::new() },
        }
    }

    /// A number of samples as a share of one core's time: `12.5 %`.
    pub fn share_text(&self, samples: usize) -> String {
        format!("{:.1} %", 100.0 * samples as f64 / self.samples_per_core.max(1) as f64)
    }
}

fn top_functions(samples: &[StackSamples]) -> Vec<FunctionShare> {
    let mut counts = BTreeMap::<&str, Counts<'_>>::new();
    for stack in samples {
        let Some(place) = place_in(&stack.frames) else { continue };
        counts.entry(&place.function).or_default().own += stack.count;
        // The callers within libraries would fill the list.
        let callers = stack.frames.iter().filter(|frame| frame.owner == Owner::Program);
        let mut counted = BTreeSet::new();
        for frame in [place].into_iter().chain(callers).filter(|frame| counted.insert(&frame.function)) {
            *counts.entry(&frame.function).or_default().by_frame.entry(frame).or_default() += stack.count;
        }
    }
    let share = |counts: Counts<'_>| {
        let (frame, _) =
            counts.by_frame.iter().max_by_key(|(frame, count)| (frame.place.is_some(), **count))?;
        let samples = counts.by_frame.values().sum();
        Some(FunctionShare { frame: StackFrame::of(frame), own_samples: counts.own, samples })
    };
    let mut functions = Vec::from_iter(counts.into_values().filter_map(share));
    let all_samples: usize = samples.iter().map(|stack| stack.count).sum();
    functions.retain(|share| 100 * share.samples >= all_samples);
    functions.sort_by_key(|share| Reverse((share.own_samples, share.samples)));
    functions.truncate(FUNCTIONS_MAX);
    functions
}

/// A line has the type, the label and the message of a process, its functions, and the number of samples.
fn folded(samples: &[StackSamples]) -> String {
    let mut lines = BTreeMap::<String, usize>::new();
    for StackSamples { runs, label, message, frames, count } in samples {
        // The scheduler's frames are the same for all.
        let outermost = frames.iter().rposition(|frame| frame.owner != Owner::Platform);
        let frames = outermost.map_or(&frames[..], |index| &frames[..=index]);
        let mut parts = vec![runs.unwrap_or(kind_name(None))];
        parts.extend(label.as_deref());
        parts.extend(message);
        parts.extend(frames.iter().rev().map(|frame| frame.function.as_str()));
        let parts = Vec::from_iter(parts.iter().map(|part| part.replace([';', '\n'], ",")));
        *lines.entry(parts.join(";")).or_default() += count;
    }
    lines.iter().map(|(line, count)| format!("{line} {count}\n")).collect()
}
