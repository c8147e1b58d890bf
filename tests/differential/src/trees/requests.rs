//! Sends requests to supervisors on Throng, and formats their replies.

use std::sync::Arc;

use throng_runtime::{
    ChildCount, ChildError, ChildInfo, ChildKind, ChildSpec, ChildStatus, DynamicSupervisor, GenServer, Pid,
    ProcessId, StartError, StopError, Supervisor, Via,
};

use super::{
    Branch, DynamicSpec, Request, Strategy, SupervisorSpec, WorkerSpec,
    process_table::{Entry, ProcessTable, RegisterOnStart},
    worker::Worker,
};
use crate::{
    family::PERIOD,
    reason::{call_failure, failure, reason},
};

pub(super) async fn ask(table: ProcessTable, entry: Entry, request: Request) -> String {
    match entry {
        Entry::Supervisor(pid) => ask_supervisor(&table, pid, request).await,
        Entry::Dynamic(pid) => ask_dynamic(&table, pid, request).await,
        Entry::Worker(_) => "= no supervisor".to_owned(),
    }
}

async fn ask_supervisor(table: &ProcessTable, pid: Pid<Supervisor>, request: Request) -> String {
    match request {
        Request::Start(Branch::Worker(spec)) => {
            started(table, Supervisor::start_child(&pid, worker(table, &spec)).await)
        }
        Request::Start(Branch::Supervisor(spec)) => {
            started(table, Supervisor::start_child(&pid, supervisor(table, &spec)).await)
        }
        Request::Start(Branch::Dynamic(spec)) => {
            started(table, Supervisor::start_child(&pid, dynamic(table, &spec)).await)
        }
        Request::Terminate(child) => done(table, Supervisor::terminate_child(&pid, child).await),
        Request::Restart(child) => started(table, Supervisor::restart_child(&pid, child).await),
        Request::Delete(child) => done(table, Supervisor::delete_child(&pid, child).await),
        Request::Which => which(table, Supervisor::which_children(&pid).await),
        Request::Count => count(table, Supervisor::count_children(&pid).await),
    }
}

async fn ask_dynamic(table: &ProcessTable, pid: Pid<DynamicSupervisor>, request: Request) -> String {
    match request {
        Request::Start(Branch::Worker(spec)) => {
            started(table, DynamicSupervisor::start_child(&pid, worker(table, &spec)).await)
        }
        Request::Terminate(child) => match table.last(&child) {
            None => "= never started".to_owned(),
            Some(child) => match DynamicSupervisor::terminate_child(&pid, child.id()).await {
                // Erlang's dynamic supervisor reports any dead process as terminated (D5).
                Err(ChildError::NotFound) if !table.node.is_alive(child.id()) => done(table, Ok(())),
                terminated => done(table, terminated),
            },
        },
        Request::Which => {
            let mut children = DynamicSupervisor::which_children(&pid).await;
            if let Ok(children) = &mut children {
                for child in children.iter_mut() {
                    child.id = "child".to_owned();
                }
                children.sort_by_key(|child| status(table, child.status));
            }
            which(table, children)
        }
        Request::Count => {
            let mut counted = DynamicSupervisor::count_children(&pid).await;
            if let Ok(counted) = &mut counted {
                // Erlang's dynamic supervisor has one specification for all children (D1).
                counted.specs = 1;
            }
            count(table, counted)
        }
        Request::Start(_) | Request::Restart(_) | Request::Delete(_) => "= not offered".to_owned(),
    }
}

fn started<P: Into<ProcessId>>(table: &ProcessTable, started: Result<P, ChildError>) -> String {
    match started {
        Ok(pid) => format!("= ok {}", table.label(pid.into())),
        Err(error) => refusal(table, &error),
    }
}

fn done(table: &ProcessTable, done: Result<(), ChildError>) -> String {
    done.map_or_else(|error| refusal(table, &error), |()| "= ok".to_owned())
}

fn refusal(table: &ProcessTable, error: &ChildError) -> String {
    match error {
        ChildError::AlreadyStarted(pid) => format!("= already_started {}", table.label(*pid)),
        ChildError::AlreadyPresent => "= already_present".to_owned(),
        ChildError::Running => "= running".to_owned(),
        ChildError::Restarting => "= restarting".to_owned(),
        ChildError::NotFound => "= not_found".to_owned(),
        ChildError::Start(StartError::Ignored) => "= ignored".to_owned(),
        ChildError::Start(error) => format!("= error {}", failure(error)),
        ChildError::Supervisor(error) => format!("= no answer: {}", call_failure(error)),
        other => format!("= {other}"),
    }
}

fn which(table: &ProcessTable, children: Result<Vec<ChildInfo>, ChildError>) -> String {
    let kind = |kind| if kind == ChildKind::Supervisor { "supervisor" } else { "worker" };
    let line =
        |child: &ChildInfo| format!("{} {} {}", child.id, status(table, child.status), kind(child.kind));
    match children {
        Ok(children) => format!("= [{}]", children.iter().map(line).collect::<Vec<_>>().join(", ")),
        Err(error) => refusal(table, &error),
    }
}

fn status(table: &ProcessTable, status: ChildStatus) -> String {
    match status {
        ChildStatus::Running(pid) => table.label(pid),
        ChildStatus::Restarting => "restarting".to_owned(),
        ChildStatus::Stopped => "undefined".to_owned(),
    }
}

fn count(table: &ProcessTable, count: Result<ChildCount, ChildError>) -> String {
    match count {
        Ok(ChildCount { specs, active, supervisors, workers, .. }) => {
            format!("= specs {specs} active {active} supervisors {supervisors} workers {workers}")
        }
        Err(error) => refusal(table, &error),
    }
}

pub(super) fn stop_reply(stopped: Result<(), StopError>) -> String {
    match stopped {
        Ok(()) => "= ok".to_owned(),
        Err(StopError::NoProcess(_)) => "= noproc".to_owned(),
        Err(StopError::Exited(exit)) => format!("= ended {}", reason(&exit)),
        Err(other) => format!("= {other}"),
    }
}

/// The child specification of a supervisor.
pub(super) fn supervisor(table: &ProcessTable, spec: &SupervisorSpec) -> ChildSpec<Supervisor> {
    let empty = match spec.strategy {
        Strategy::OneForOne => Supervisor::one_for_one(spec.name.clone()),
        Strategy::OneForAll => Supervisor::one_for_all(spec.name.clone()),
        Strategy::RestForOne => Supervisor::rest_for_one(spec.name.clone()),
    };
    let registration =
        RegisterOnStart { table: table.clone(), name: spec.name.clone(), entry: Entry::Supervisor };
    let empty = empty
        .max_restarts(spec.intensity, PERIOD)
        .auto_shutdown(spec.auto_shutdown)
        .via(Via::new(registration));
    let tree = spec.children.iter().fold(empty, |tree, child| match child {
        Branch::Worker(child) => tree.child(worker(table, child)),
        Branch::Supervisor(child) => tree.child(supervisor(table, child)),
        Branch::Dynamic(child) => tree.child(dynamic(table, child)),
    });
    with_significance(tree.restart(spec.restart).shutdown(spec.shutdown), spec.significant)
}

fn with_significance<S: GenServer>(child: ChildSpec<S>, is_significant: bool) -> ChildSpec<S> {
    if is_significant { child.significant() } else { child }
}

fn dynamic(table: &ProcessTable, spec: &DynamicSpec) -> ChildSpec<DynamicSupervisor> {
    let registration =
        RegisterOnStart { table: table.clone(), name: spec.name.clone(), entry: Entry::Dynamic };
    DynamicSupervisor::new(spec.name.clone())
        .max_restarts(spec.intensity, PERIOD)
        .via(Via::new(registration))
        .restart(spec.restart)
        .shutdown(spec.shutdown)
}

fn worker(table: &ProcessTable, spec: &WorkerSpec) -> ChildSpec<Worker> {
    let child = Worker::child((table.clone(), Arc::new(spec.clone())));
    let child = child.id(spec.name.clone()).restart(spec.restart).shutdown(spec.shutdown);
    with_significance(child, spec.significant)
}
