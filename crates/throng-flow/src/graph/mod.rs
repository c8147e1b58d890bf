//! Builds the sections and buffers of one run from the description of a flow.
//!
//! The graph is built backwards. The sink makes a [`Downstream`], each step prepends itself, and a buffer or
//! source turns the steps so far into a [`Section`]. So a step can ask for order from all sections before it.

mod downstream;
mod section;

use std::{
    any::Any,
    fmt::Display,
    hash::{BuildHasher, RandomState},
    num::NonZero,
    sync::{Arc, LazyLock, atomic::AtomicBool},
    thread,
};

use foldhash::{SharedSeed, quality::SeedableRandomState};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

pub(crate) use self::{
    downstream::Downstream,
    section::{Section, SectionInput, SectionPlan},
};
use crate::{
    buffer::{Buffer, BufferLimits, SizeOf},
    error::{FlowError, ItemFailure},
    kind::Item,
    pipeline::{Run, SourceName},
    stage::{Input, StageBody, StageContext, consume},
    status::{SectionCounters, SourceStatus},
    tag::SourceId,
};

/// At least this many single items can wait for an async step.
const CALLS_WAITING_MIN: usize = 16;
/// The most stages of a section.
const STAGES_MAX: usize = 10_000;

/// At most this many sources of a pipeline read files at a time.
const READING_SOURCES_MAX: usize = 8;

pub(crate) static CORES: LazyLock<usize> =
    LazyLock::new(|| thread::available_parallelism().map_or(1, NonZero::get));

pub(crate) type KeyHasher = SeedableRandomState;
pub(crate) type KeyMap<K, V> = std::collections::HashMap<K, V, KeyHasher>;

/// A pipeline that is being built.
pub(crate) struct Graph {
    pub(crate) run: Arc<Run>,
    /// Whether the description is used only once, so that a source need not copy its items.
    pub(crate) is_single_run: bool,
    /// Whether the items at the current step are chunks or lists, and so travel one at a time.
    pub(crate) has_large_items: bool,
    pub(crate) sources: Vec<Arc<SourceStatus>>,
    /// The `Downstream` of each branch, with the id of its branch point.
    pub(crate) branches: Vec<(u64, Box<dyn Any>)>,
    /// The label for the sink that is added next.
    pub(crate) sink_label: Option<Arc<str>>,
    /// The output for the failures of the sections that are added next.
    pub(crate) rejected: Option<Downstream<ItemFailure>>,
    /// A source needs a permit to read files.
    pub(crate) reading_sources: Arc<Semaphore>,
    /// Sinks first.
    sections: Vec<Section>,
    hashers: u64,
    invalid: Option<String>,
}

/// A pipeline that is ready to start.
pub(crate) struct BuiltGraph {
    pub(crate) run: Arc<Run>,
    /// Sources first.
    pub(crate) sections: Vec<Arc<Section>>,
    pub(crate) sources: Vec<Arc<SourceStatus>>,
}

/// The sources of the items that reach one input of a window.
#[derive(Default)]
pub(crate) struct WindowInput {
    pub(crate) sources: Mutex<Vec<SourceId>>,
    /// Whether their order is lost on the way.
    pub(crate) is_reordered: AtomicBool,
    /// Whether a step on the way combines items, so that it is unknown which source each came from.
    pub(crate) is_mixed: AtomicBool,
}

impl Graph {
    pub(crate) fn new(run: Arc<Run>, is_single_run: bool) -> Self {
        let mut graph = Self {
            run,
            is_single_run,
            has_large_items: false,
            sources: Vec::new(),
            branches: Vec::new(),
            sink_label: None,
            rejected: None,
            reading_sources: Arc::new(Semaphore::new(READING_SOURCES_MAX)),
            sections: Vec::new(),
            hashers: 0,
            invalid: None,
        };
        graph.require(graph.run.settings.batches_per_buffer() > 0, "`capacity` has to be at least 1");
        graph.require(graph.batch_max() > 0, "`batch_max` has to be at least 1");
        graph
    }

    /// Marks the flow as invalid unless a condition holds.
    pub(crate) fn require(&mut self, condition: bool, problem: impl Display) {
        if !condition {
            self.invalid = Some(problem.to_string());
        }
    }

    /// Begins the plan of a section with a sink.
    pub(crate) fn sink_plan(&mut self) -> SectionPlan {
        SectionPlan { label: self.sink_label.take(), ..SectionPlan::default() }
    }

    /// Registers a source, also with the windows that get its items.
    pub(crate) fn add_source(&mut self, name: SourceName, plan: &SectionPlan) -> SourceId {
        let id = self.run.add_source(name);
        plan.windows.iter().for_each(|window| window.sources.lock().push(id));
        id
    }

    /// Adds a section whose stages share one input.
    pub(crate) fn add_shared_section<T: Item>(
        &mut self,
        Downstream { make, plan }: Downstream<T>,
        kind: SectionInput,
        input: Arc<impl Input<T>>,
    ) {
        let stages = self.stages_of(&plan);
        self.add_section(plan, kind, stages, move |index, stage| consume(input.clone(), make(index), stage));
    }

    pub(crate) fn add_section<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        plan: SectionPlan,
        input: SectionInput,
        stages: usize,
        body: impl Fn(usize, StageContext) -> F + Send + Sync + 'static,
    ) {
        self.push_section(plan, input, stages, Arc::new(move |index, stage| Box::pin(body(index, stage))));
    }

    fn push_section(&mut self, plan: SectionPlan, input: SectionInput, stages: usize, body: StageBody) {
        let rejected = self.rejected.iter().flat_map(|rejected| &rejected.plan.outputs);
        plan.outputs.iter().chain(rejected).for_each(|output| output.add_producers(stages));
        let is_shared = stages > 1 && !matches!(input, SectionInput::Keyed(_));
        let is_ordered = plan.keeps_order || self.run.settings.is_ordered;
        let names: Vec<&str> = plan.steps.iter().rev().map(|name| &**name).collect();
        self.sections.push(Section {
            name: if names.is_empty() { "buffer".into() } else { names.join(" → ").into() },
            body,
            input,
            stages,
            batch_max: plan.batch_max.unwrap_or_else(|| self.batch_max()),
            outputs: plan.outputs,
            rejected: self.rejected.clone(),
            is_blocking: plan.is_blocking,
            sequencer: (is_shared && is_ordered).then(Arc::default),
            counters: SectionCounters::default(),
        });
    }

    /// The number of stages of a section: as set, else one for each core (W3).
    pub(crate) fn stages_of(&mut self, plan: &SectionPlan) -> usize {
        let stages = plan.stages.unwrap_or(if plan.steps.is_empty() { 1 } else { *CORES });
        let is_valid = (1..=STAGES_MAX).contains(&stages);
        self.require(
            is_valid,
            format_args!("`stages` and `max_concurrency` have to be from 1 to {STAGES_MAX}, not {stages}"),
        );
        if is_valid { stages } else { 1 }
    }

    /// Makes a hasher with a new seed (W3).
    pub(crate) fn hasher(&mut self) -> KeyHasher {
        self.hashers += 1;
        match self.run.settings.hash_seed {
            Some(seed) => {
                let seed = foldhash::quality::FixedState::with_seed(seed).hash_one(self.hashers);
                KeyHasher::with_seed(seed, SharedSeed::global_fixed())
            }
            None => {
                KeyHasher::with_seed(RandomState::new().hash_one(self.hashers), SharedSeed::global_random())
            }
        }
    }

    pub(crate) fn buffer<T>(&self, limits: BufferLimits, size_of: Option<SizeOf<T>>) -> Arc<Buffer<T>> {
        Buffer::new(limits, size_of, self.run.clone())
    }

    /// The default limits for the input buffer of a section.
    pub(crate) fn limits_for(&self, plan: &SectionPlan) -> BufferLimits {
        let batches = match (self.run.settings.capacity, plan.batch_max) {
            (None, Some(1)) => plan.stages.unwrap_or(1).max(CALLS_WAITING_MIN),
            _ => self.run.settings.batches_per_buffer(),
        };
        BufferLimits {
            batches,
            batch_max: plan.batch_max.unwrap_or_else(|| self.batch_max()),
            bytes: usize::MAX,
        }
    }

    /// The most items in a batch at the current step.
    pub(crate) fn batch_max(&self) -> usize {
        if self.has_large_items { 1 } else { self.run.settings.items_per_batch() }
    }

    pub(crate) fn build(self) -> Result<BuiltGraph, FlowError> {
        if let Some(problem) = self.invalid {
            return Err(FlowError::Invalid(problem));
        }
        let numbered = |(number, section): (usize, Section)| {
            Arc::new(Section { name: format!("{number} {}", section.name).into(), ..section })
        };
        let sections = (1..).zip(self.sections.into_iter().rev()).map(numbered).collect();
        Ok(BuiltGraph { run: self.run, sections, sources: self.sources })
    }
}
