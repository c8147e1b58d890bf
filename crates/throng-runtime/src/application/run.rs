//! Running a program until it ends or is told to stop.
//!
//! A single tree runs as an application too, so there is one way to start, stop and handle signals.
//!
//! A tree that ends the program by itself is an error unless its reason is `Normal`. That includes
//! `Shutdown`: a supervisor that gave up ends with that reason, and the exit code has to show it.

use std::{fmt, future::poll_fn, io, mem, pin::pin};

use super::{
    ApplicationError, Applications,
    dyn_application::BoxFuture,
    service_manager::{self, ServiceState},
    stop_listener::StopListener,
    stop_request::StopSender,
};
use crate::{exit::Exit, node::Node, supervisor::IntoChild, util::log};

impl Node {
    /// Starts a supervision tree and runs it until it ends: the body of a program's `main`.
    ///
    /// The tree is an application named after the node; a program with several uses [`Applications`].
    ///
    /// SIGTERM and SIGINT (Ctrl-C) stop it in order: supervisors stop their children in reverse start order,
    /// each within its shutdown timeout. A child in its `init` is not waited for. A second signal ends the
    /// wait, if it arrives at least a second after the first, as tools that forward signals often send them
    /// twice. SIGUSR1 writes a state dump to a file and logs its path. After this function has returned,
    /// SIGTERM and SIGINT end the process, except for the first signal of all, which may arrive when
    /// everything has stopped for another reason. The first process of a container also stops for a signal
    /// that has arrived between [`Node::new`] and this call, such as while its store was verified.
    ///
    /// If `NOTIFY_SOCKET` is set, as by a systemd unit of `Type=notify`, the program sends `READY=1` after
    /// the tree has started, and `STOPPING=1` when the shutdown begins.
    ///
    /// ```no_run
    /// # use throng_runtime::{Node, Supervisor};
    /// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let node = Node::new("shop");
    /// node.run(Supervisor::one_for_one("shop")).await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// [`RunError`]. The program should then exit with a non-zero code.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future while the tree starts kills it; later, the tree continues to run.
    pub async fn run(&self, tree: impl IntoChild) -> Result<(), RunError> {
        Applications::single(self, tree.into_child()).run().await
    }

    /// As [`run`](Node::run), and awaits `after_start` once the whole tree has started.
    ///
    /// `after_start` runs in the caller, so it may borrow. It never runs if the start fails or is
    /// interrupted. It is dropped at an await point when the node begins to stop, and its own end stops
    /// nothing.
    ///
    /// ```
    /// # use throng_runtime::{Node, Supervisor};
    /// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let node = Node::new("shop");
    /// let announce = async {
    ///     println!("{} is open", node.name());
    ///     # node.shut_down();
    /// };
    /// node.run_with(Supervisor::one_for_one("shop"), announce).await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// As [`Node::run`].
    ///
    /// # Cancel safety
    ///
    /// As [`Node::run`].
    pub async fn run_with(
        &self,
        tree: impl IntoChild,
        after_start: impl Future<Output = ()>,
    ) -> Result<(), RunError> {
        Applications::single(self, tree.into_child()).run_with(after_start).await
    }

    /// Stops the node in order, as SIGTERM does, if it is run by [`Node::run`] or [`Applications::run`].
    /// Returns immediately.
    ///
    /// Returns false if the node is not run by these functions: the caller that started its processes must
    /// then stop them. Does nothing if the node is [already stopping](Node::is_stopping).
    ///
    /// ```
    /// # use throng_runtime::{Node, Supervisor};
    /// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let node = Node::new("shop");
    /// assert!(!node.shut_down());
    ///
    /// let shop = node.clone();
    /// let running = tokio::spawn(async move { shop.run(Supervisor::one_for_one("shop")).await });
    /// while !node.shut_down() {
    ///     tokio::task::yield_now().await;
    /// }
    /// running.await??;
    /// # Ok(()) }
    /// ```
    pub fn shut_down(&self) -> bool {
        self.can_shut_down() && {
            self.shutdown().send_if_modified(|is_stopping| !mem::replace(is_stopping, true));
            true
        }
    }

    /// Whether [`shut_down`](Node::shut_down) has an effect: the node is run by [`Node::run`] or
    /// [`Applications::run`].
    pub fn can_shut_down(&self) -> bool {
        self.shutdown().receiver_count() > 0
    }

    /// Whether this node is stopping, by a request or because an application ended. Long work should not be
    /// started any more.
    ///
    /// Remains true until the node is run again.
    pub fn is_stopping(&self) -> bool {
        *self.shutdown().borrow()
    }
}

impl Applications {
    /// Starts all applications and runs them until one ends that [stops the others](crate::RestartType), or
    /// the program is told to stop: the body of a program's `main`.
    ///
    /// They stop in reverse start order. Signals are handled as by [`Node::run`].
    ///
    /// ```no_run
    /// # use throng_runtime::{Application, Applications, ChildSpec, Exit, Node, Supervisor};
    /// # struct Shop;
    /// # impl Application for Shop {
    /// #     fn name(&self) -> &str { "shop" }
    /// #     async fn start(&self, _: &Node) -> Result<ChildSpec<Supervisor>, Exit> { Ok(Supervisor::one_for_one("shop")) }
    /// # }
    /// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// Applications::new(&Node::new("shop")).add(Shop).run().await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// As [`Node::run`].
    ///
    /// # Cancel safety
    ///
    /// Dropping the future leaves started applications running.
    pub async fn run(self) -> Result<(), RunError> {
        self.run_boxed().await
    }

    /// The body of an `async fn` is compiled in the crate that awaits it, and a boxed future in this crate.
    #[inline(never)]
    fn run_boxed(self) -> BoxFuture<Result<(), RunError>> {
        Box::pin(self.run_with(async {}))
    }

    /// As [`run`](Applications::run), and awaits `after_start` once all applications have started, as
    /// [`Node::run_with`] does.
    ///
    /// # Errors
    ///
    /// As [`Node::run`].
    ///
    /// # Cancel safety
    ///
    /// As [`run`](Applications::run).
    pub async fn run_with(self, after_start: impl Future<Output = ()>) -> Result<(), RunError> {
        let ran = self.run_to_end(after_start).await;
        // The caller may exit the process next, which would lose unwritten crash reports.
        crate::observe::report::all_written().await;
        ran
    }

    async fn run_to_end(mut self, after_start: impl Future<Output = ()>) -> Result<(), RunError> {
        let node = self.node().clone();
        let mut listener = StopListener::listen(&node).map_err(RunError::Signals)?;
        let ended = match self.start_until_stop_requested(&node, &mut listener).await? {
            Started::All => {
                service_manager::notify(ServiceState::Ready);
                listener.until_stop_requested(&node, alongside(self.ended(), after_start)).await
            }
            Started::Stopped => return Ok(()),
        };
        listener.begin_to_stop(&node);
        if ended.is_none() {
            note_stop(&node);
        }
        match (ended, listener.until_interrupted(&node, self.stop_all()).await) {
            (None | Some((_, Exit::Normal)), Some(())) => Ok(()),
            // A supervisor that ends with `Shutdown` without a request has given up.
            (Some((application, reason)), _) => Err(RunError::Ended { application, reason }),
            (None, None) => Err(RunError::Interrupted),
        }
    }
}

/// Result of starting the applications.
enum Started {
    All,
    /// A stop was requested meanwhile, and everything has been stopped.
    Stopped,
}

impl Applications {
    async fn start_until_stop_requested(
        &mut self,
        node: &Node,
        listener: &mut StopListener,
    ) -> Result<Started, RunError> {
        let (stop, request) = StopSender::new();
        {
            let mut start = pin!(self.start_all_unless(request));
            if let Some(started) = listener.until_stop_requested(node, start.as_mut()).await {
                return started.map(|_| Started::All).map_err(RunError::Start);
            }
            listener.begin_to_stop(node);
            note_stop(node);
            stop.request();
            // An error means that the started applications have been stopped; otherwise the start was
            // completed at the last moment.
            let _ = listener.until_interrupted(node, start).await.ok_or(RunError::Interrupted)?;
        }
        let stopped = listener.until_interrupted(node, self.stop_all()).await;
        stopped.map(|()| Started::Stopped).ok_or(RunError::Interrupted)
    }
}

/// Awaits `work`, and polls `extra` meanwhile.
async fn alongside<F: Future>(work: F, extra: impl Future<Output = ()>) -> F::Output {
    let (mut work, mut extra) = (pin!(work), pin!(Some(extra)));
    poll_fn(|cx| {
        if extra.as_mut().as_pin_mut().is_some_and(|extra| extra.poll(cx).is_ready()) {
            extra.set(None);
        }
        work.as_mut().poll(cx)
    })
    .await
}

fn note_stop(node: &Node) {
    log::info!(node = node.name(), "shutting down gracefully; send a second signal to stop immediately");
}

/// Error of running a program.
///
/// `Debug` prints the same text as `Display`, as for [`ApplicationError`].
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum RunError {
    /// An application did not start, and the others were stopped.
    #[error(transparent)]
    Start(ApplicationError),
    /// An application ended on its own. [`Exit::Shutdown`] is the reason of a supervisor that exceeded its
    /// restart limit.
    #[error("application {application:?} exited unexpectedly: {reason}")]
    Ended {
        /// Which one.
        application: String,
        /// What its tree ended with.
        reason: Exit,
    },
    /// A second signal arrived before everything had stopped.
    #[error("shutdown was interrupted by a second signal before all processes had stopped")]
    Interrupted,
    /// The signal handlers cannot be installed.
    #[error("cannot install the signal handlers: {0}")]
    Signals(io::Error),
}

impl fmt::Debug for RunError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
