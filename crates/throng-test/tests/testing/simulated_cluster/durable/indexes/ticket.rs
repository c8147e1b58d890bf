//! A server whose programs have different versions of a unique index.

use std::cell::Cell;

use serde::{Deserialize, Serialize};
use throng::{
    durable::{AcceptedMessages, DurableMessage, DurableServer},
    prelude::*,
    queries::{AnyIndex, Index},
};

/// The program without the index.
pub(super) const UNINDEXED: u32 = 0;
/// The program whose function has changed, although its index still has version 1.
pub(super) const CHANGED: u32 = 9;

thread_local! {
    /// The calls of the index function. All nodes of a test run on its thread.
    pub(super) static COMPUTED: Cell<usize> = const { Cell::new(0) };
}

/// Its state is its seat.
pub(super) struct Ticket<const INDEX: u32>(u32);

#[derive(Debug, Message, Serialize, Deserialize)]
pub(super) struct Assign(pub(super) u32);

impl<const INDEX: u32> Ticket<INDEX> {
    /// The summary of an entry is the version that has computed it. Version 2 is not unique, so that it has
    /// entries of its own.
    pub(super) const BY_SEAT: Index<Self, u32, u32> = {
        let index = Index::new("seat", Self::entries).version(if INDEX == CHANGED { 1 } else { INDEX });
        if INDEX == 2 { index } else { index.unique() }
    };
    const DECLARED: &'static [&'static dyn AnyIndex<Self>] = &[&Self::BY_SEAT];

    fn entries(seat: &u32) -> Vec<(u32, u32)> {
        COMPUTED.set(COMPUTED.get() + 1);
        vec![(*seat, INDEX)]
    }
}

impl<const INDEX: u32> GenServer for Ticket<INDEX> {
    type Args = u32;

    async fn init(_: u32, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Ticket(ctx.load().await?))
    }
}

impl<const INDEX: u32> Persist for Ticket<INDEX> {
    type State = u32;
    const INDEXES: &'static [&'static dyn AnyIndex<Self>] =
        if INDEX == UNINDEXED { &[] } else { Self::DECLARED };

    fn state(&self) -> &u32 {
        &self.0
    }
}

impl<const INDEX: u32> DurableServer for Ticket<INDEX> {
    const NAME: &'static str = "ticket";

    fn accept(messages: &mut AcceptedMessages<Self>) {
        messages.add::<Assign>();
    }
}

impl DurableMessage for Assign {
    const NAME: &'static str = "ticket.assign";
}

impl<const INDEX: u32> Handler<Assign> for Ticket<INDEX> {
    async fn handle(&mut self, Assign(seat): Assign, _: &mut Ctx<Self>) -> Handled<Assign> {
        self.0 = seat;
        Ok(())
    }
}
