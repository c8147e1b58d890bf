//! The actions that change stored data, and their log lines.

use serde::{Deserialize, Serialize};
use throng_durable::inspect;
use throng_runtime::Node;
use tokio::sync::oneshot::{self, error::TryRecvError};

use super::{StoredError, find_store};

/// What a button asks for.
#[derive(Serialize, Deserialize)]
pub(crate) struct Action {
    /// The id of the store.
    pub(crate) store: String,
    pub(crate) change: Change,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Change {
    Retry { id: String },
    Drop { id: String },
    Erase { name: String, key: String },
    Reindex { name: String },
}

/// How far the latest action of a page is.
#[derive(Default)]
pub(crate) enum Progress {
    #[default]
    NoAction,
    Running(oneshot::Receiver<Result<&'static str, StoredError>>),
    Done(&'static str),
    Failed(String),
}

impl Action {
    pub(crate) fn start(self, node: &Node) -> Progress {
        let own_node = node.clone();
        Progress::start(node, format!("{:?}", self.change), async move { self.run(&own_node).await })
    }

    /// Returns a sentence for the page.
    async fn run(&self, node: &Node) -> Result<&'static str, StoredError> {
        let store = find_store(node, &self.store)?;
        match &self.change {
            Change::Retry { id } => {
                inspect::retry_message(&store, id.parse()?).await?.ok_or(StoredError::NoMessage)?;
                Ok("The message is due now.")
            }
            Change::Drop { id } => {
                inspect::drop_message(&store, id.parse()?).await?.ok_or(StoredError::NoMessage)?;
                Ok("The message was dropped.")
            }
            Change::Erase { name, key } => {
                inspect::erase(&store, name, key, false).await?;
                Ok("The key was erased.")
            }
            Change::Reindex { name } => {
                inspect::reindex(&store, name).await?;
                Ok("A repair of the indexes was started.")
            }
        }
    }
}

impl Progress {
    /// Runs an action in a process of its own, so that it ends and is logged even if its page is closed.
    pub(crate) fn start(
        node: &Node,
        description: String,
        action: impl Future<Output = Result<&'static str, StoredError>> + Send + 'static,
    ) -> Progress {
        let (sender, receiver) = oneshot::channel();
        node.spawn(async move |ctx| {
            ctx.set_label("dashboard action");
            let outcome = action.await;
            if let Err(error) = &outcome {
                let error = error.to_string();
                tracing::warn!(action = %description, error, "an operator's action has failed");
            }
            let _ = sender.send(outcome);
        });
        Progress::Running(receiver)
    }

    /// Starts the next action of a page, or says why it cannot.
    pub(crate) fn follow_with(&mut self, start: impl FnOnce() -> Progress) -> Result<(), &'static str> {
        self.refresh();
        if let Progress::Running(_) = self {
            return Err("the previous action of this page is still running");
        }
        *self = start();
        Ok(())
    }

    /// Takes the outcome of an action that has ended, without waiting.
    pub(crate) fn refresh(&mut self) {
        let Progress::Running(outcome) = self else { return };
        *self = match outcome.try_recv() {
            Ok(Ok(sentence)) => Progress::Done(sentence),
            Ok(Err(error)) => Progress::Failed(error.to_string()),
            Err(TryRecvError::Closed) => Progress::Failed("its process has exited; repeat it".to_owned()),
            Err(TryRecvError::Empty) => return,
        };
    }
}
