//! `Starter`: starts a stream's tasks, on a node or under a supervisor.

use super::job::Job;
use crate::node::Node;

/// Starts the tasks of a stream.
pub(super) struct Starter {
    /// Whether they are linked to the consuming process.
    pub(super) linked: bool,
    pub(super) target: StartTarget,
}

/// Where tasks are started.
pub(super) enum StartTarget {
    Node(Node),
    /// By a supervisor, which receives the job as a message.
    Supervisor(Box<dyn Fn(Job) + Send + Sync>),
}

impl Starter {
    /// Starts a task or sends it to the supervisor.
    pub(super) fn start(&self, job: Job) {
        match &self.target {
            StartTarget::Node(node) => drop(job.start(node)),
            StartTarget::Supervisor(send) => send(job),
        }
    }
}
