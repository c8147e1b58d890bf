//! Start arguments of a supervisor, and their validation. Pure.
//!
//! `ChildSpec<Supervisor>` is also the builder of a supervisor, so trees nest without a conversion.

use std::{borrow::Cow, collections::BTreeSet, time::Duration};

use super::{
    ChildKind, ChildSpec, IntoChild, Restart, Shutdown, Supervisor,
    child::Child,
    intensity::RestartLimit,
    strategy::{AutoShutdown, Strategy},
};
use crate::{error::StartError, server::GenServer};

/// Start arguments of a [`Supervisor`], set by the methods of `ChildSpec<Supervisor>`.
#[derive(Clone, Debug)]
pub struct SupervisorFlags {
    pub(super) strategy: Strategy,
    pub(super) restart_limit: RestartLimit,
    pub(super) auto_shutdown: AutoShutdown,
    pub(super) children: Vec<Child>,
    /// An error found by the code that built these arguments.
    pub(super) invalid: Option<&'static str>,
}

impl Supervisor {
    /// Strategy one for one: restarts only the child that ended.
    pub fn one_for_one(id: impl Into<Cow<'static, str>>) -> ChildSpec<Self> {
        Self::with(id, Strategy::OneForOne)
    }

    /// Strategy one for all: when a child ends, restarts all children.
    pub fn one_for_all(id: impl Into<Cow<'static, str>>) -> ChildSpec<Self> {
        Self::with(id, Strategy::OneForAll)
    }

    /// Strategy rest for one: restarts the child that ended and those started after it.
    pub fn rest_for_one(id: impl Into<Cow<'static, str>>) -> ChildSpec<Self> {
        Self::with(id, Strategy::RestForOne)
    }

    fn with(id: impl Into<Cow<'static, str>>, strategy: Strategy) -> ChildSpec<Self> {
        let flags = SupervisorFlags {
            strategy,
            restart_limit: RestartLimit::default(),
            auto_shutdown: AutoShutdown::default(),
            children: Vec::new(),
            invalid: None,
        };
        ChildSpec::supervisor(id, flags)
    }
}

impl ChildSpec<Supervisor> {
    /// Adds a child. Children start in the order in which they were added.
    pub fn child(mut self, child: impl IntoChild) -> Self {
        let mut child = child.into_child().erase();
        child.avoid_taken_id(|id| self.args.children.iter().find(|other| other.id == id));
        self.args.children.push(child);
        self
    }

    /// Limits the restarts within `period`; with one more, the supervisor gives up. Default: three in five
    /// seconds; `usize::MAX` is no limit.
    pub fn max_restarts(mut self, restarts: usize, period: Duration) -> Self {
        self.args.restart_limit = RestartLimit { restarts, period };
        self
    }

    /// Sets whether the supervisor shuts down when its [significant](ChildSpec::significant) children have
    /// ended. Default: never.
    ///
    /// It ends with `Shutdown`. If it is a permanent child itself, its own supervisor restarts it, so make it
    /// transient or temporary.
    ///
    /// ```
    /// # use throng_runtime::{AutoShutdown, Ctx, GenServer, Init, Restart, Supervisor};
    /// # struct Upload;
    /// # impl GenServer for Upload {
    /// #     type Args = ();
    /// #     async fn init(_: (), _: &mut Ctx<Self>) -> Init<Self> { Ok(Upload) }
    /// # }
    /// // Processes of one upload, which end together with it.
    /// let upload = Supervisor::one_for_one("upload")
    ///     .auto_shutdown(AutoShutdown::AnySignificant)
    ///     .restart(Restart::Temporary)
    ///     .child(Upload::child(()).restart(Restart::Transient).significant());
    /// ```
    pub fn auto_shutdown(mut self, auto_shutdown: AutoShutdown) -> Self {
        self.args.auto_shutdown = auto_shutdown;
        self
    }
}

/// Defaults of every supervisor: its kind, and a shutdown without a time limit, so that its subtree can
/// finish.
impl<S: GenServer> ChildSpec<S> {
    pub(crate) fn supervisor(id: impl Into<Cow<'static, str>>, args: S::Args) -> Self {
        let mut spec = S::child(args).id(id).shutdown(Shutdown::Infinity);
        spec.kind = ChildKind::Supervisor;
        spec
    }
}

impl SupervisorFlags {
    /// Refuses invalid arguments before anything starts.
    pub(super) fn check(&self) -> Result<(), StartError> {
        if let Some(why) = self.invalid {
            return Err(StartError::Invalid(why.to_owned()));
        }
        let mut ids = BTreeSet::new();
        for child in &self.children {
            if !ids.insert(&child.id) {
                // The default id is the type name of the child.
                let hint = if child.id.contains("::") { "; set a unique id with `.id(…)`" } else { "" };
                return Err(StartError::Invalid(format!("two children have the id {:?}{hint}", child.id)));
            }
            child.check(self.auto_shutdown)?;
        }
        self.restart_limit.check()
    }
}

impl Child {
    /// Refuses a child that is invalid, or not allowed with this `AutoShutdown`.
    pub(super) fn check(&self, auto_shutdown: AutoShutdown) -> Result<(), StartError> {
        let invalid = |why: &str| Err(StartError::Invalid(format!("the child {:?} {why}", self.id)));
        match (self.is_significant, self.restart, auto_shutdown) {
            (true, Restart::Permanent, _) => {
                invalid("is significant and permanent: use `Restart::Transient` or `Temporary`")
            }
            (true, _, AutoShutdown::Never) => {
                invalid("is significant, which requires `auto_shutdown` on its supervisor")
            }
            _ => self.backoff.as_ref().map_or(Ok(()), |backoff| backoff.check().map_err(StartError::Invalid)),
        }
    }
}
