//! Processes on one node, with the semantics of Erlang/OTP.
//!
//! The crate has servers with typed messages, links, monitors, exit reasons, supervision, names, tasks and
//! timers.
//!
//! A [`Node`] runs processes. A [`GenServer`] is a process with state that handles messages; its address is
//! its [`Pid`] or a name ([`Via`]), both [`Address`]es. A [`Supervisor`] starts, restarts and stops
//! processes. An [`Exit`] is the reason why a process ended.
//!
//! Depend on the `throng` crate, which re-exports everything in this one.
//!
//! Ids in parentheses in comments, such as `(P14)`, refer to `docs/internals/otp-rules.md`.

// The folders of this crate:
//
// address/        pids, names, calls and replies
// application/    starts and stops a program's supervision trees; signals of the operating system
// mailbox/        carries a typed message to its receiver: envelope, lock-free queue, bounds, inbox
// observe/        telemetry, status tables, readiness, crash reports, `sys`, process information, stacks
// process/        the life of a process: spawning, signals, links, monitors, its end
// process_table/  a slot for each process: identity, mailbox, state, links
// registry/       finds processes by name or key
// resilience/     circuit breakers, retries, rate limits, load shedding
// scheduler/      runs processes on threads with work stealing, or as tokio tasks; the watchdog
// server/         `GenServer`, `Agent`, `StateMachine`; the output gate
// supervisor/     child specifications; static, dynamic and partition supervisors
// sync/           locks and atomics for model tests
// task/           tasks, task streams and task supervisors
// timer/          the clock, timeouts and delayed messages
// util/           small data structures and logging

mod address;
#[cfg(feature = "allocator")]
#[allow(unsafe_code, reason = "it forwards to another allocator: see its proof")]
mod allocator;
mod application;
mod defaults;
mod error;
mod exit;
mod mailbox;
#[cfg(all(test, throng_shuttle))]
mod model;
mod node;
mod observe;
mod pid;
mod process;
mod process_table;
mod registry;
mod renamed;
mod resilience;
mod scheduler;
mod server;
mod supervisor;
mod sync;
mod task;
mod timer;
mod util;

#[cfg(feature = "allocator")]
pub use crate::allocator::Allocator;
#[allow(deprecated, reason = "programs written against 0.1.0 use these names")]
pub use crate::renamed::{Answer, Listed, Work};
pub use crate::{
    address::{
        Address, CallError, CastError, DEFAULT_CALL_TIMEOUT, DynAddress, Name, Naming, Recipient, Target,
        Via,
        call::{
            Call, Enqueued, PendingReply, Replies, ReplyTo, Requests, WaitingMessage, abcast, multi_call,
            multi_call_within,
        },
    },
    application::{Application, ApplicationError, Applications, RestartType, RunError, StopApplicationError},
    defaults::Defaults,
    error::StartError,
    exit::{Exit, ExitError, IntoExit, IntoExitReason, Panic},
    mailbox::{Bounds, MailboxFull, Overflow, Sending},
    node::{Node, StopError},
    observe::{
        distribution::{Distribution, MergedDuplicate, MovingProcess, NodeProcesses},
        introspect::{
            Ancestor, ProcessInfo, ProcessList, ProcessStatus, Profile, ProfileEntry, Top, callers,
        },
        other_nodes::OtherNode,
        report::CrashReport,
    },
    pid::{Pid, ProcessId},
    process::{
        Ctx, ProxyProcess,
        attachments::{NoProcess, OnExit},
        raw::{Alias, AliasMode, Mailbox, Raw},
    },
    registry::{AlreadyRegistered, DuplicateRegistry, Registry, RegistryEvent, RegistryKey},
    scheduler::{blocking, set_stack_size},
    server::{
        Agent, AgentClient, AgentWork, Down, Exited, GenServer, Halt, Handled, Handler, IdleTimeout, Init,
        InitError, Message, MonitorRef,
        state_machine::{EnterCtx, EventCtx, EventHandler, Machine, StateMachine, Timeout, TooManyPostponed},
    },
    supervisor::{
        AutoShutdown, ChildCount, ChildError, ChildInfo, ChildKind, ChildSpec, ChildStatus,
        DynamicSupervisor, DynamicSupervisorClient, DynamicSupervisorFlags, IntoChild, Partition,
        PartitionSupervisor, ResizeError, Restart, Shutdown, Supervisor, SupervisorClient, SupervisorFlags,
    },
    task::{
        OnStreamTimeout, OnTimeout, StreamFailure, Task, TaskStream, TaskSupervisor, TaskSupervisorClient,
        TaskSupervisorFlags, YieldMany,
    },
    timer::{NodeClock, TimerRef},
};
pub use crate::{
    observe::{census, readiness, status, sys, telemetry},
    process::dictionary,
    resilience::{Backoff, breaker, overload, retry},
};

/// Utilities for Throng's own crates. Not public API: they may change in any release.
#[doc(hidden)]
pub mod __private {
    #[cfg(feature = "stacks")]
    pub use crate::observe::stacks;
    pub use crate::{
        __planted as planted,
        defaults::{has_new_defaults, warn_of_earlier_default},
        observe::{
            memory_gauge::MemoryGauge,
            nested_executor::{poll_nested, until_probed},
            panics::{catch, contain},
            report::{LogLimit, warn_limited, warn_limited_with_place},
        },
        scheduler::{activity::without_report, is_replaceable_thread},
        server::{
            callback::{run_as_message, run_in_server},
            gate::{Gate, HeldReply, ServerGate, gate_of, handle_forwarded},
            start::{ended_pid, spawn_gated},
        },
        supervisor::predecessor::wait_if_orphaned,
        util::{
            command_node::{command_name, is_command, mark_as_command, server_of_command},
            erased_options::warn_of_erased_options,
            node_end::{at_node_end, end_node},
            node_local::node_local,
            ordered_watch,
            passwords::without_passwords,
            public_host::is_public_host,
            scratch::{create_scratch, scratch_folder, set_scratch_folder},
            small_map::SmallMap,
            wake_flag::WakeFlag,
        },
    };

    /// The process that runs this code.
    pub fn current_process() -> Option<crate::ProcessId> {
        crate::scheduler::current::id()
    }
}

/// Expands `remote = …` where the feature `cluster` of `throng` is off.
///
/// A program may depend on throng-cluster itself instead. Only this crate can tell, because both depend on
/// it.
#[cfg(feature = "cluster-crate")]
#[doc(hidden)]
#[macro_export]
macro_rules! __remote_without_feature {
    ($by_feature:tt { $($by_crate:tt)* } $(optional)?) => { $($by_crate)* };
}

#[cfg(not(feature = "cluster-crate"))]
#[doc(hidden)]
#[macro_export]
macro_rules! __remote_without_feature {
    ($by_feature:tt $by_crate:tt optional) => {};
    ($by_feature:tt $by_crate:tt) => {
        ::core::compile_error!("`remote = …` needs the feature `cluster` of throng: enable it in Cargo.toml");
    };
}
