//! The durable server of the killed program. Its state lists everything that has happened to it.

use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};
use throng_durable::{DurableCtx, Persist};
use throng_runtime::{Ctx, GenServer, Init};

use super::program::{Event, report};
use crate::durable::durable_server;

pub(super) struct Journal {
    entries: Vec<Entry>,
    run: usize,
}

/// A call, with what its handler has to do.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Append {
    /// Also its idempotency key.
    pub(super) id: usize,
    pub(super) key: usize,
    pub(super) timer_after: Option<Duration>,
    pub(super) post_to: Option<usize>,
}

/// The reply to an [`Append`]. A handler that ran again would give another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Receipt {
    /// The index of the call's entry in its journal.
    pub(super) position: usize,
    /// The number of the program that ran the handler.
    pub(super) run: usize,
}

/// One run of a handler. The id is that of the call that caused it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Entry(pub(super) Cause, pub(super) usize, pub(super) SystemTime);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Cause {
    Call,
    Timer,
    Post,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Note(Cause, usize);

#[derive(Serialize, Deserialize)]
pub(super) struct Read;

impl GenServer for Journal {
    type Args = usize;

    async fn init(run: usize, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Journal { entries: ctx.load().await?, run })
    }
}

impl Persist for Journal {
    type State = Vec<Entry>;

    fn state(&self) -> &Vec<Entry> {
        &self.entries
    }
}

durable_server!(Journal = "test.journal" {
    append(Append) -> Receipt;
    note(Note) -> ();
    read(Read) -> Vec<Entry>;
});

impl Journal {
    fn append(&mut self, Append { id, timer_after, post_to, .. }: Append, ctx: &mut Ctx<Self>) -> Receipt {
        report(&Event::Handled(id));
        self.note(Note(Cause::Call, id), ctx);
        if let Some(after) = timer_after {
            ctx.schedule(&id.to_string(), after, Note(Cause::Timer, id));
        }
        if let Some(key) = post_to {
            ctx.post(&ctx.via(key), Note(Cause::Post, id));
        }
        Receipt { position: self.entries.len() - 1, run: self.run }
    }

    fn note(&mut self, Note(cause, id): Note, ctx: &mut Ctx<Self>) {
        self.entries.push(Entry(cause, id, ctx.node().clock().system_time()));
    }

    fn read(&self, _: Read, _: &mut Ctx<Self>) -> Vec<Entry> {
        self.entries.clone()
    }
}
