//! Servers: processes with state that handle typed messages one at a time.
//!
//! A call puts its message into an envelope, pushes that into the server's mailbox, and wakes the process.
//! The receive loop runs the handler, whose result returns through a `ReplyCell`. While handlers finish in
//! their first poll, `burst` handles the queued messages in one loop.

mod agent;
mod burst;
pub(crate) mod callback;
pub(crate) mod context_pool;
pub(crate) mod gate;
mod gen_server;
mod message;
pub(crate) mod receive_loop;
pub(crate) mod start;
mod starting;
pub(crate) mod state_machine;
mod type_name;

pub use self::{
    agent::{Agent, AgentClient, AgentWork},
    gen_server::{GenServer, Init, InitError},
    message::{Down, Exited, Halt, Handled, Handler, IdleTimeout, Message, MonitorRef},
};
pub(crate) use self::{
    start::{Launcher, begin, begin_with, launch, spawn, start, start_and_wait, start_monitor},
    starting::Starting,
    type_name::{default_child_id, short_type_name, type_name_of},
};
