//! The stack, the profile and the heap on a process's page. Each is made when its button is pressed.

use std::{sync::Arc, time::Duration};

use throng_observer::stacks::{CallChain, FunctionProfile, MemoryReport, Selection};
use throng_runtime::ProcessId;
use tokio::task::JoinSet;

use crate::shared::Shared;

pub(crate) const PROFILE_TIME: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(crate) struct Looks {
    /// Its result is `None` for a process without a stack.
    pub(crate) stack: Look<Option<CallChain>>,
    pub(crate) profile: Look<Result<FunctionProfile, String>>,
    pub(crate) memory: Look<MemoryReport>,
}

/// The latest result, and the task that makes the next. Dropping it cancels the task.
pub(crate) struct Look<T> {
    pub(crate) result: Option<T>,
    task: JoinSet<T>,
}

impl Looks {
    pub(crate) fn start_stack(&mut self, shared: Arc<Shared>, process: ProcessId) {
        self.stack.start(async move { shared.observer.stack(process).await });
    }

    pub(crate) fn start_profile(&mut self, shared: Arc<Shared>, process: ProcessId) {
        let selection = Selection::Process(process);
        self.profile.start(async move { shared.observer.profile_functions(selection, PROFILE_TIME).await });
    }

    pub(crate) fn start_memory(&mut self, shared: Arc<Shared>, process: ProcessId) {
        self.memory.start(async move { shared.observer.memory(&Selection::Process(process)).await });
    }

    /// Takes the results that are ready.
    pub(crate) fn refresh(&mut self) {
        self.stack.refresh();
        self.profile.refresh();
        self.memory.refresh();
    }
}

impl<T: Send + 'static> Look<T> {
    pub(crate) fn is_running(&self) -> bool {
        !self.task.is_empty()
    }

    fn start(&mut self, look: impl Future<Output = T> + Send + 'static) {
        if !self.is_running() {
            self.task.spawn(look);
        }
    }

    fn refresh(&mut self) {
        if let Some(ended) = self.task.try_join_next() {
            self.result = ended.ok();
        }
    }
}

impl<T> Default for Look<T> {
    fn default() -> Self {
        Look { result: None, task: JoinSet::new() }
    }
}
