//! A per-thread pool of contexts and inboxes.
//!
//! Servers return theirs while they are idle.
//!
//! Most servers are idle most of the time, so their size determines the memory of a node. An idle server
//! consists of its state and its node. With the first message it takes a context and an inbox from the pool
//! of its thread, and returns them when there is nothing left to do. That costs no allocation.

use std::{
    cell::{Cell, RefCell},
    mem,
};

use super::GenServer;
use crate::{
    mailbox::inbox::Inbox,
    node::Node,
    pid::ProcessId,
    process::{Ctx, ctx::CtxInner},
    scheduler::current,
};

/// The size of a thread's pool.
const POOL_SIZE: usize = 16;

thread_local! {
    static POOL: ContextPool = const { ContextPool { last: Cell::new(None), others: RefCell::new(Vec::new()) } };
}

/// A context and an inbox without a server.
type PooledContext = (Box<CtxInner>, Box<Inbox>);

/// The pool of a thread. Mostly one entry suffices: it is returned before the next server takes one.
struct ContextPool {
    last: Cell<Option<PooledContext>>,
    others: RefCell<Vec<PooledContext>>,
}

impl ContextPool {
    #[inline]
    fn take(&self) -> Option<PooledContext> {
        self.last.take().or_else(|| self.others.borrow_mut().pop())
    }

    #[inline]
    fn put(&self, context: PooledContext) {
        if let Some(before) = self.last.replace(Some(context)) {
            self.put_more(before);
        }
    }

    /// A separate function, because inlining this rare path costs each message 7 %.
    #[inline(never)]
    fn put_more(&self, context: PooledContext) {
        let mut others = self.others.borrow_mut();
        if others.len() < POOL_SIZE {
            others.push(context);
        }
    }
}

/// Whether a server has a context.
pub(super) enum ServerState<S> {
    Active {
        ctx: Ctx<S>,
        inbox: Box<Inbox>,
    },
    /// Waiting for a message. The node is `Some` until one comes.
    Idle(Option<Node>),
}

impl<S: GenServer> ServerState<S> {
    /// Takes a context and an inbox for a server that has work.
    #[inline(always)]
    pub(super) fn acquire(id: ProcessId, node: Node) -> (Ctx<S>, Box<Inbox>) {
        let pool = POOL.try_with(ContextPool::take).ok().flatten();
        let (inner, mut inbox) =
            pool.unwrap_or_else(|| (Ctx::<S>::new(id, None, &node).into_inner(), Box::new(Inbox::new(id))));
        inbox.assign_to(id);
        (Ctx::from_pool(inner, id, node), inbox)
    }

    #[inline]
    pub(super) fn active(&mut self) -> (&mut Ctx<S>, &mut Inbox) {
        if let Self::Idle(_) = self {
            self.activate();
        }
        match self {
            Self::Active { ctx, inbox } => (ctx, inbox),
            Self::Idle(_) => unreachable!("a server runs as a process of a node"),
        }
    }

    /// A separate function, because `active` is called several times per message.
    #[inline(never)]
    fn activate(&mut self) {
        if let Self::Idle(node) = self
            && let (Some(node), Some(id)) = (node.take(), current::id())
        {
            let (ctx, mut inbox) = Self::acquire(id, node);
            inbox.resume();
            // The old value is empty, and calling its destructor would cost time.
            mem::forget(mem::replace(self, Self::Active { ctx, inbox }));
        }
    }

    /// Returns the context of a server that has ended to the pool.
    pub(super) fn recycle(mut self) {
        if let Self::Active { ctx, .. } = &mut self {
            ctx.cancel_timers();
        }
        self.release();
    }

    /// Returns the context to the pool when the server waits, unless it has state that is needed again.
    #[inline]
    pub(super) fn release(&mut self) {
        if let Self::Active { ctx, inbox } = self
            && inbox.is_reusable()
            && let Some(node) = ctx.release_node()
        {
            let before = mem::replace(self, Self::Idle(Some(node)));
            let Self::Active { ctx, inbox } = before else { return };
            let _ = POOL.try_with(|pool| pool.put((ctx.into_inner(), inbox)));
        }
    }
}
