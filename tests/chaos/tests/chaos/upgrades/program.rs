//! A running `upgrade-node` or `room-node`, whose replies can be awaited.

use std::{
    fmt::Debug,
    path::Path,
    process::Command,
    sync::{Arc, Mutex},
};

use rustix::process::Signal;
use serde::{Serialize, de::DeserializeOwned};
use throng_chaos::upgrades::{Reply, UpgradeEvent};
use throng_test_support::soon;
use tokio::sync::{SetOnce, oneshot};

use crate::node_program::NodeProgram;

/// Kills the program when it is dropped.
pub(crate) struct Program<R = Reply> {
    child: NodeProgram,
    waiters: Arc<Waiters<R>>,
}

struct Waiters<R> {
    /// The index is the number of the request.
    replies: Mutex<Vec<Option<oneshot::Sender<R>>>>,
    exit: SetOnce<Result<(), String>>,
}

impl<R: DeserializeOwned + Send + 'static> Program<R> {
    pub(crate) fn spawn(command: &mut Command, log: &Path) -> Self {
        let waiters = Arc::new(Waiters { replies: Mutex::default(), exit: SetOnce::new() });
        let notified = waiters.clone();
        let child =
            NodeProgram::spawn(command, log, move |event| notified.notify(event), UpgradeEvent::Exited);
        Program { child, waiters }
    }

    pub(crate) async fn stop(self) {
        self.child.signal(Signal::TERM);
        let exit = soon("the node stops", self.waiters.exit.wait()).await;
        assert_eq!(*exit, Ok(()));
    }

    pub(crate) fn id(&self) -> u32 {
        self.child.id
    }

    pub(crate) async fn ask(&self, request: impl Serialize + Debug) -> R {
        let (sender, reply) = oneshot::channel();
        let number = self.waiters.add(sender);
        self.child.ask((number, &request));
        let description = format!("{request:?}");
        tokio::select! {
            reply = soon(&description, reply) => reply.unwrap(),
            exit = self.waiters.exit.wait() => panic!("a node has ended during {description}: {exit:?}"),
        }
    }
}

impl<R> Waiters<R> {
    fn add(&self, sender: oneshot::Sender<R>) -> usize {
        let mut replies = self.replies.lock().unwrap();
        replies.push(Some(sender));
        replies.len() - 1
    }

    fn notify(&self, event: UpgradeEvent<R>) {
        match event {
            UpgradeEvent::Answered(number, reply) => {
                let sender = self.replies.lock().unwrap()[number].take().unwrap();
                drop(sender.send(reply));
            }
            UpgradeEvent::Exited(exit) => self.exit.set(exit).unwrap(),
        }
    }
}
