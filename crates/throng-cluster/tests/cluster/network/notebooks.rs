//! The distributed processes of a node's program, and their commands.

use std::{collections::BTreeSet, sync::Mutex, time::Duration};

use throng::prelude::*;
use throng_cluster::{Cluster, Distributed, Merge};
use tokio::{
    sync::oneshot,
    task::{JoinHandle, JoinSet},
};

/// Permanent processes that are started at a time.
const STARTERS: usize = 64;

/// The keys and ids of the processes of this program, whatever the registry says.
static RUNNING: Mutex<BTreeSet<(u32, u64)>> = Mutex::new(BTreeSet::new());

struct Notebook {
    key_and_id: (u32, u64),
    notes: BTreeSet<String>,
}

impl GenServer for Notebook {
    type Args = u32;

    async fn init(key: u32, ctx: &mut Ctx<Self>) -> Init<Self> {
        let key_and_id = (key, ctx.id().to_bits());
        RUNNING.lock().unwrap().insert(key_and_id);
        println!("init {key}");
        Ok(Notebook { key_and_id, notes: BTreeSet::new() })
    }
}

impl Drop for Notebook {
    fn drop(&mut self) {
        RUNNING.lock().unwrap().remove(&self.key_and_id);
    }
}

#[server(remote = "notebook")]
impl Notebook {
    #[call]
    fn write(&mut self, note: String) {
        self.notes.insert(note);
    }

    #[call]
    fn read(&self) -> BTreeSet<String> {
        self.notes.clone()
    }
}

impl Merge for Notebook {
    type State = BTreeSet<String>;

    fn state(&self) -> Self::State {
        self.notes.clone()
    }

    async fn merge(&mut self, notes: Self::State, _: &mut Ctx<Self>) {
        self.notes.extend(notes);
    }
}

pub(crate) struct Notebooks {
    node: Node,
    all: Distributed<Notebook>,
    writer: Option<(oneshot::Sender<()>, JoinHandle<Vec<String>>)>,
}

impl Notebooks {
    pub(crate) fn new(node: &Node, cluster: &Cluster) -> Notebooks {
        Notebooks {
            node: node.clone(),
            all: Distributed::available("notebooks", cluster).merging(),
            writer: None,
        }
    }

    /// Prints the name of the command with its result.
    pub(crate) async fn execute(&mut self, words: &[&str]) {
        let keys = || 0..words[1].parse::<u32>().unwrap();
        let mut result = Vec::new();
        match words[0] {
            "distribute" => drop(self.node.start(&self.all).await.unwrap()),
            "members" => result.extend(self.all.loads().iter().map(|load| load.node.to_string())),
            "permanent" => {
                let mut starters = JoinSet::new();
                for first in 0..STARTERS {
                    let (all, keys) = (self.all.clone(), keys().skip(first).step_by(STARTERS));
                    starters.spawn(async move {
                        for key in keys {
                            // A busy machine may be too slow for an attempt.
                            while all.start_permanent(key).await.is_err() {}
                        }
                    });
                }
                starters.join_all().await;
            }
            "running" => result.extend(RUNNING.lock().unwrap().iter().map(|(key, _)| key.to_string())),
            "write" => {
                let (stop, stopped) = oneshot::channel();
                let prefix = format!("{}/{}", self.node.name(), words[2]);
                self.writer =
                    Some((stop, tokio::spawn(write(self.all.clone(), keys().end, prefix, stopped))));
            }
            "acknowledged" => {
                let (stop, writer) = self.writer.take().unwrap();
                drop(stop);
                result = writer.await.unwrap();
            }
            "read" => {
                for key in keys() {
                    result.extend(self.all.via(key).read().await.unwrap_or_default());
                }
            }
            other => panic!("{other}"),
        }
        println!("{} {}", words[0], result.join(" "));
    }
}

/// Writes to the keys in turn until it is stopped. Returns the notes that were acknowledged.
async fn write(
    notebooks: Distributed<Notebook>,
    keys: u32,
    prefix: String,
    mut stopped: oneshot::Receiver<()>,
) -> Vec<String> {
    let mut writes = JoinSet::new();
    for number in 0.. {
        let (notebook, note) = (notebooks.via(number % keys), format!("{prefix}/{number}"));
        writes.spawn(async move { notebook.write(note.clone()).await.ok().map(|()| note) });
        if tokio::time::timeout(Duration::from_millis(50), &mut stopped).await.is_ok() {
            break;
        }
    }
    writes.join_all().await.into_iter().flatten().collect()
}
