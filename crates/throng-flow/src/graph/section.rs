//! Sections: the steps between two buffers, and the stages that run them.

use std::sync::{Arc, atomic::Ordering::Relaxed};

use super::{Downstream, WindowInput};
use crate::{
    buffer::AnyBuffer,
    error::ItemFailure,
    stage::{Sequencer, StageBody},
    status::SectionCounters,
    step::StepInfo,
};

pub(crate) struct Section {
    /// Its number and steps: `2 json → key_by`.
    pub(crate) name: Arc<str>,
    pub(crate) body: StageBody,
    pub(crate) input: SectionInput,
    pub(crate) outputs: Vec<Arc<dyn AnyBuffer>>,
    /// The output for its failures.
    pub(crate) rejected: Option<Downstream<ItemFailure>>,
    pub(crate) stages: usize,
    pub(crate) batch_max: usize,
    pub(crate) is_blocking: bool,
    /// Present if its stages emit in the order of their input.
    pub(crate) sequencer: Option<Arc<Sequencer>>,
    pub(crate) counters: SectionCounters,
}

/// Where the items of a section come from.
pub(crate) enum SectionInput {
    /// Its single stage fetches them from a source.
    Source,
    /// Its stages read them from files or iterators.
    Iterators,
    /// Its stages share a buffer.
    Shared(Arc<dyn AnyBuffer>),
    /// Each stage has a buffer for its keys.
    Keyed(Vec<Arc<dyn AnyBuffer>>),
}

/// What is known of a section while its steps are added, from the last to the first.
#[derive(Clone, Default)]
pub(crate) struct SectionPlan {
    /// The names of its steps, the last one first.
    pub(crate) steps: Vec<Arc<str>>,
    pub(crate) outputs: Vec<Arc<dyn AnyBuffer>>,
    pub(crate) stages: Option<usize>,
    pub(crate) batch_max: Option<usize>,
    pub(crate) is_blocking: bool,
    /// Earlier steps must not join this section.
    pub(crate) is_complete: bool,
    /// A later step needs the items in the order of their source.
    pub(crate) keeps_order: bool,
    /// The label for the step that is added next.
    pub(crate) label: Option<Arc<str>>,
    /// The windows that get its items, and have to know their sources.
    pub(crate) windows: Vec<Arc<WindowInput>>,
}

impl SectionInput {
    pub(crate) fn buffers(&self) -> &[Arc<dyn AnyBuffer>] {
        match self {
            Self::Source | Self::Iterators => &[],
            Self::Shared(buffer) => std::slice::from_ref(buffer),
            Self::Keyed(buffers) => buffers,
        }
    }
}

impl SectionPlan {
    /// Adds the name of a step. Returns the step with its label.
    pub(crate) fn add_step(&mut self, info: &StepInfo) -> StepInfo {
        let name = self.label.take().unwrap_or_else(|| info.name.clone());
        self.steps.push(name.clone());
        StepInfo { name, ..*info }
    }

    /// Makes this section also feed the buffers of another plan.
    pub(crate) fn add_output(&mut self, other: &SectionPlan) {
        self.outputs.extend(other.outputs.iter().cloned());
        self.windows.extend(other.windows.iter().cloned());
        self.keeps_order |= other.keeps_order;
    }

    /// Tells the windows after this section that their items are not in the order of their sources.
    pub(crate) fn lose_order(&self) {
        self.windows.iter().for_each(|window| window.is_reordered.store(true, Relaxed));
    }

    /// Tells the windows after this section that an item may be made of those of several sources.
    pub(crate) fn mix_sources(&self) {
        self.windows.iter().for_each(|window| window.is_mixed.store(true, Relaxed));
    }

    /// Takes what applies to the section before this one.
    pub(super) fn before(&mut self) -> Self {
        let (label, windows) = (self.label.take(), self.windows.clone());
        Self { label, windows, keeps_order: self.keeps_order, ..Self::default() }
    }
}
