//! What almost every file of an application needs: `use throng::prelude::*`.

#[cfg(feature = "app")]
#[doc(no_inline)]
pub use crate::app::{PartCtx, durable};
#[cfg(feature = "durable")]
#[doc(no_inline)]
pub use crate::durable::{Durable, DurableAddress, DurableCtx, DurableVia, Persist, Singleton};
#[cfg(feature = "jobs")]
#[doc(no_inline)]
pub use crate::jobs::EnqueueCtx;
#[doc(no_inline)]
pub use crate::{
    Address, Agent, AgentClient, Application, Applications, Bounds, CallError, ChildSpec, Ctx, Down,
    DynamicSupervisor, DynamicSupervisorClient, EnterCtx, EventCtx, EventHandler, Exit, Exited, GenServer,
    Halt, Handled, Handler, IdleTimeout, Init, InitError, Machine, Message, Name, Node, Overflow,
    PartitionSupervisor, Pid, ProcessId, Recipient, Registry, ReplyTo, Restart, Shutdown, StateMachine,
    Supervisor, SupervisorClient, Task, TaskSupervisor, TaskSupervisorClient, Via,
    pubsub::{Broadcast, Presence, PubSub, Topic},
    server,
    web::{Channel, ChannelHandler, Endpoint, JoinError, Refusal, Reply, Socket, SocketRouter},
};
