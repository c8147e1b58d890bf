//! Applications: supervision trees with dependencies, started and stopped in order.
//!
//! ```text
//!   start:   database ─► mailer ─► shop        each: start ─► its tree is up ─► its phases
//!   stop:    shop ─► mailer ─► database        each: prep_stop ─► its tree stops ─► stop
//! ```
//!
//! [`order`] determines the start order, and [`restart_type`] what the end of one application means for the
//! others. A program with a single tree needs no application: it calls [`Node::run`]. Applications are for
//! programs composed of parts that depend on each other.

mod applications;
mod dyn_application;
#[cfg(unix)]
pub(crate) mod early_signal;
mod error;
mod order;
mod restart_type;
mod run;
mod running_application;
mod service_manager;
#[cfg(unix)]
mod signal_guard;
mod signals;
mod stop_listener;
mod stop_request;

pub use self::{
    applications::Applications,
    error::{ApplicationError, StopApplicationError},
    restart_type::RestartType,
    run::RunError,
};
use crate::{
    exit::Exit,
    node::Node,
    supervisor::{ChildSpec, Supervisor},
};

/// A part of a program with its own supervision tree, dependencies and callbacks around start and stop.
///
/// Its settings are its fields. Each `async` method runs in its own process, so a panic is an error like any
/// other; the other methods run in the caller.
///
/// ```
/// # use throng_runtime::{Application, Applications, ChildSpec, Exit, Node, Supervisor};
/// struct Database;
/// impl Application for Database {
///     fn name(&self) -> &str {
///         "database"
///     }
///     async fn start(&self, _: &Node) -> Result<ChildSpec<Supervisor>, Exit> {
///         Ok(Supervisor::one_for_one("connections"))
///     }
/// }
///
/// struct Shop;
/// impl Application for Shop {
///     fn name(&self) -> &str {
///         "shop"
///     }
///     fn dependencies(&self) -> &[&str] {
///         &["database"]
///     }
///     async fn start(&self, _: &Node) -> Result<ChildSpec<Supervisor>, Exit> {
///         Ok(Supervisor::rest_for_one("shop"))
///     }
/// }
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let mut applications = Applications::new(&Node::new("shop")).add(Shop).add(Database);
/// assert_eq!(applications.start_all().await?, ["database", "shop"]);
/// applications.stop_all().await;
/// # Ok(()) }
/// ```
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not an application",
    note = "write `impl Application for {Self}`; to run a single supervision tree, use `node.run(tree)`"
)]
pub trait Application: Send + Sync + 'static {
    /// Name, unique within a program, by which others depend on it.
    fn name(&self) -> &str;

    /// Names of the applications that must run before this one starts.
    fn dependencies(&self) -> &[&str] {
        &[]
    }

    /// Names of the applications that start before this one if they are part of the program.
    fn optional_dependencies(&self) -> &[&str] {
        &[]
    }

    /// Start phases, carried out in this order after the tree has started: the arguments of
    /// [`start_phase`](Application::start_phase).
    fn start_phases(&self) -> &[&str] {
        &[]
    }

    /// Makes the specification of the tree, which is then started.
    ///
    /// # Errors
    ///
    /// The reason why the application cannot start. Applications that were started for it are stopped.
    ///
    /// # Cancel safety
    ///
    /// Dropped at an await point when the program is told to stop. What has started by then is stopped in
    /// order.
    fn start(&self, node: &Node) -> impl Future<Output = Result<ChildSpec<Supervisor>, Exit>> + Send;

    /// Carries out one of the [`start_phases`](Application::start_phases), after the tree has started.
    ///
    /// # Errors
    ///
    /// The reason why the phase failed. The application is stopped.
    ///
    /// # Cancel safety
    ///
    /// As [`start`](Application::start).
    fn start_phase(&self, phase: &str, node: &Node) -> impl Future<Output = Result<(), Exit>> + Send {
        let _ = (phase, node);
        async { Ok(()) }
    }

    /// Called before the tree is stopped. Not called if the tree ended on its own.
    ///
    /// # Cancel safety
    ///
    /// Dropped at an await point when it takes longer than [`Applications::shutdown_timeout`].
    fn prep_stop(&self, node: &Node) -> impl Future<Output = ()> + Send {
        let _ = node;
        async {}
    }

    /// Called after the tree has ended, whether it was stopped or ended on its own.
    ///
    /// # Cancel safety
    ///
    /// As [`prep_stop`](Application::prep_stop).
    fn stop(&self, node: &Node) -> impl Future<Output = ()> + Send {
        let _ = node;
        async {}
    }
}
