//! Starts servers.
//!
//! Name, link and monitor are set before the first instruction, and the caller waits for `init`, except in
//! [`spawn`].
//!
//! `init` runs in the new process. Running it in the caller's turn would save two switches between processes,
//! but an `init` that blocks would then keep the caller from acting on timeouts and kills.

use std::{sync::Arc, time::Duration};

use super::{
    Down, GenServer, MonitorRef,
    gate::{self, ServerGate},
    receive_loop::{self, InitReply, serve, server_bytes},
    starting::Starting,
    type_name_of,
};
use crate::{
    error::StartError,
    exit::Exit,
    mailbox::{self, Bounds},
    node::Node,
    observe::introspect,
    pid::{self, Pid, ProcessId},
    process::{
        attachments::{self, Watcher},
        lifecycle::{AbandonOnDrop, NewProcess},
        stop::wait,
    },
    process_table::{self, InitialCall, Origin},
    supervisor::{ChildKind, ChildSpec},
};

/// The type of [`launch`], which each [`ChildSpec`] points to.
///
/// So the code of a server is compiled in the crate that makes its specification, and not again in each crate
/// that starts it.
pub(crate) type Launcher<S> = fn(
    &Node,
    Option<ProcessId>,
    ChildSpec<S>,
    AbandonOnDrop<InitReply>,
    &mut dyn FnMut(ProcessId),
) -> Result<ProcessId, StartError>;

/// Starts a server and waits for its `init` (G1 to G4).
pub(crate) async fn start<S: GenServer>(
    node: &Node,
    parent: Option<ProcessId>,
    spec: ChildSpec<S>,
) -> Result<Pid<S>, StartError> {
    let starting = begin(node, parent, spec)?;
    node.note_start(starting.finish().await).map(Pid::of)
}

/// As [`start`], with a future that waits for its end, set up before its first instruction (G1).
pub(crate) async fn start_and_wait<S: GenServer>(
    node: &Node,
    spec: ChildSpec<S>,
) -> Result<(Pid<S>, impl Future<Output = Exit> + Send + use<S>), StartError> {
    let (starting, ended) = begin_with(node, None, spec, wait)?;
    let id = node.note_start(starting.finish().await)?;
    Ok((Pid::of(id), ended))
}

/// As [`start`], with a monitor of `owner`, set before its first instruction (G1).
pub(crate) async fn start_monitor<S: GenServer>(
    node: &Node,
    owner: ProcessId,
    spec: ChildSpec<S>,
    message: fn(pid::Generation, Down) -> mailbox::Envelope,
) -> Result<(Pid<S>, MonitorRef), StartError> {
    let monitor = |id| attachments::monitor(id, Watcher::Process { id: owner, message });
    let (starting, monitor) = begin_with(node, None, spec, monitor)?;
    let mut unneeded = FlushOnDrop { owner, monitor, needed: false };
    let id = starting.finish().await?;
    unneeded.needed = true;
    Ok((Pid::of(id), monitor))
}

/// Spawns a server whose `init` the caller waits for.
#[inline]
pub(crate) fn begin<S: GenServer>(
    node: &Node,
    parent: Option<ProcessId>,
    spec: ChildSpec<S>,
) -> Result<Starting, StartError> {
    Ok(begin_with(node, parent, spec, drop)?.0)
}

/// As [`begin`]. It calls `before` ahead of the server's first instruction, and also returns its result.
#[inline]
pub(crate) fn begin_with<S: GenServer, R>(
    node: &Node,
    parent: Option<ProcessId>,
    spec: ChildSpec<S>,
    before: impl Fn(ProcessId) -> R,
) -> Result<(Starting, R), StartError> {
    let (started, outcome) = InitReply::with_waiter();
    let limit = spec.start_timeout;
    let mut prepared = None;
    let mut prepare = |id| prepared = Some(before(id));
    let id = (spec.launcher)(node, parent, spec, AbandonOnDrop(Some(started)), &mut prepare)?;
    Ok((Starting::new(id, parent, limit, outcome), prepared.expect("a launch calls `before`")))
}

/// Starts a server without waiting for its `init`.
pub(crate) fn spawn<S: GenServer>(node: &Node, spec: ChildSpec<S>) -> Result<Pid<S>, StartError> {
    launch(node, None, spec, AbandonOnDrop(None), &mut drop).map(Pid::of)
}

/// Starts a server behind an output gate, without waiting for its `init`. Also returns a future for its end.
///
/// # Errors
///
/// Its name is taken, or panics abort the program.
///
/// # Cancel safety
///
/// Dropping the returned future does not affect the server.
pub fn spawn_gated<S: GenServer, G: ServerGate<S>>(
    node: &Node,
    spec: ChildSpec<S>,
    gate: Arc<G>,
) -> Result<(ProcessId, impl Future<Output = Exit> + Send + use<S, G>), StartError> {
    let (new_process, pid) = prepare(node, None, &spec)?;
    let id = pid.id();
    let ended = wait(pid.id());
    new_process.run(node, || gate::run::<S, G>(id, node.clone(), (spec.args, spec.start_timeout), gate));
    Ok((id, ended))
}

/// The pid of a process that has ended, which takes no message of any type.
///
/// # Cancel safety
///
/// Dropping the future only stops waiting.
pub async fn ended_pid<S>(node: &Node) -> Pid<S> {
    let process = node.spawn(async |_| ());
    node.wait(process).await;
    Pid::of(process)
}

/// Prepares the process, calls `before`, and spawns it.
#[inline]
pub(crate) fn launch<S: GenServer>(
    node: &Node,
    parent: Option<ProcessId>,
    spec: ChildSpec<S>,
    started: AbandonOnDrop<InitReply>,
    before: &mut dyn FnMut(ProcessId),
) -> Result<ProcessId, StartError> {
    let (new_process, pid) = prepare(node, parent, &spec)?;
    before(pid.id());
    new_process.run(node, || receive_loop::start::<S>(pid.id(), node.clone(), spec.args, started));
    Ok(pid.id())
}

/// Makes a process that does not run yet, claims its name, and links its parent.
#[inline(always)]
fn prepare<S: GenServer>(
    node: &Node,
    parent: Option<ProcessId>,
    spec: &ChildSpec<S>,
) -> Result<(NewProcess, Pid<S>), StartError> {
    if cfg!(panic = "abort") {
        return Err(StartError::PanicAbort);
    }
    let call = InitialCall { name: type_name_of::<S>, bytes: const { server_bytes(serve::<S>) } };
    let new_process = NewProcess::new(Origin::new(node.number(), call));
    let (id, pid) = (new_process.id, Pid::<S>::of(new_process.id));
    apply_spec(id, spec.kind, spec.mailbox, spec.hibernate_after, spec.process_label());
    if let Some(via) = spec.resolve_name(node) {
        via.claim(pid)?;
    }
    if let Some(parent) = parent {
        // The parent runs this code, so it is alive unless it has just been killed: then the child would be
        // an orphan.
        attachments::link_child(id, parent).map_err(|_| StartError::Exited(Exit::NoProcess))?;
        introspect::record_parent(node, id, parent, spec.starts);
    }
    Ok((new_process, pid))
}

/// Applies the child specification to a new server, before its id is known to others.
#[inline]
fn apply_spec(
    id: ProcessId,
    kind: ChildKind,
    bounds: Option<Bounds>,
    hibernate_after: Option<Duration>,
    label: Option<Arc<str>>,
) {
    let slot = process_table::slot(id);
    slot.mark_server();
    if kind == ChildKind::Supervisor {
        slot.mark_supervisor();
    }
    if let Some(bounds) = bounds {
        mailbox::set_bounds(id, bounds);
    }
    if let (Some(idle), Some(mut attachments)) = (hibernate_after, slot.attachments(id)) {
        slot.mark_hibernating();
        attachments.get().extras().hibernate_after = Some(idle);
    }
    if let Some(label) = label {
        introspect::set_label(id, label);
    }
}

/// Removes the monitor of a failed start, with its `Down`.
struct FlushOnDrop {
    owner: ProcessId,
    monitor: MonitorRef,
    needed: bool,
}

impl Drop for FlushOnDrop {
    fn drop(&mut self) {
        if !self.needed {
            attachments::demonitor_flush(self.owner, self.monitor);
        }
    }
}
