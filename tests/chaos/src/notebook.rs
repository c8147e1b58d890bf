//! The distributed server: a set of writes.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
};

use throng::prelude::*;
use throng_cluster::Merge;

use crate::protocol::{Event, Key, ProcessName, RunId, WriteId};

/// Names the processes of a node, and passes its events to the test.
pub(crate) struct Reporter {
    pub(crate) run: RunId,
    pub(crate) started: AtomicU32,
    pub(crate) report: Box<dyn Fn(Event) + Send + Sync>,
}

pub(crate) struct Notebook {
    name: ProcessName,
    key: Key,
    writes: BTreeSet<WriteId>,
    reporter: Arc<Reporter>,
}

impl GenServer for Notebook {
    type Args = (Key, Arc<Reporter>);

    async fn init((key, reporter): Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        let name =
            ProcessName { run: reporter.run, number: reporter.started.fetch_add(1, Ordering::Relaxed) };
        (reporter.report)(Event::Started(name, key));
        // It exists before the wait, so that a cancelled `init` reports its end too.
        let notebook = Notebook { name, key, writes: BTreeSet::new(), reporter };
        tokio::time::sleep(key.init_time()).await;
        Ok(notebook)
    }
}

#[server(remote = "chaos.notebook")]
impl Notebook {
    #[call]
    pub(crate) fn write(&mut self, write: WriteId) -> ProcessName {
        self.writes.insert(write);
        self.name
    }

    #[call]
    pub(crate) fn read(&self) -> (ProcessName, BTreeSet<WriteId>) {
        (self.name, self.writes.clone())
    }
}

impl Merge for Notebook {
    type State = (BTreeSet<WriteId>, String);

    fn state(&self) -> Self::State {
        (self.writes.clone(), "x".repeat(self.key.padding_bytes))
    }

    async fn merge(&mut self, (writes, padding): Self::State, _: &mut Ctx<Self>) {
        assert_eq!(padding.len(), self.key.padding_bytes, "the state is that of another key");
        self.writes.extend(&writes);
        (self.reporter.report)(Event::Merged(self.name, writes));
    }
}

impl Drop for Notebook {
    fn drop(&mut self) {
        (self.reporter.report)(Event::Ended(self.name));
    }
}
