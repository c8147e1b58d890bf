//! The server that the Throng nodes of the tests publish.

use std::mem;

use serde::{Deserialize, Serialize};
use throng::{
    erlang::{Erlang, ErlangExit, ErlangPid, Term},
    prelude::*,
};

pub(crate) const STOCK: Name<Stock> = Name::new("stock");

pub(crate) struct Stock {
    erlang: Erlang,
    count: u64,
    /// Its plain messages, and the reasons of its monitors.
    notes: Vec<Term>,
    held: Option<ReplyTo<u8>>,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Shortage {
    SoldOut,
}

impl GenServer for Stock {
    type Args = Erlang;

    async fn init(erlang: Erlang, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Stock { erlang, count: 10, notes: Vec::new(), held: None })
    }
}

#[server(remote = "stock")]
impl Stock {
    #[call]
    fn take(&mut self, count: u64) -> Result<u64, Shortage> {
        self.count = self.count.checked_sub(count).ok_or(Shortage::SoldOut)?;
        Ok(self.count)
    }

    #[call]
    fn echo(&self, term: Term) -> Term {
        term
    }

    #[call]
    fn zeros(&self, bytes: usize) -> String {
        "0".repeat(bytes)
    }

    #[cast]
    fn note(&mut self, term: Term) {
        self.notes.push(term);
    }

    #[cast]
    fn handle_info(&mut self, message: Term) {
        self.notes.push(message);
    }

    #[call]
    fn notes(&mut self) -> Vec<Term> {
        mem::take(&mut self.notes)
    }

    #[call]
    fn crash(&self) {
        panic!("on purpose");
    }

    #[cast]
    async fn hang(&self) {
        std::future::pending::<()>().await;
    }

    /// Replies to the previous call of this method.
    #[call]
    fn hold(&mut self, ctx: &mut Ctx<Self>) -> Result<u8, Halt> {
        ctx.reply_later(|reply| _ = self.held.replace(reply).map(|earlier| earlier.send(1)))
    }

    /// Starts another server, with a mailbox for eight messages.
    #[call]
    async fn another(&self, ctx: &mut Ctx<Self>) -> ErlangPid {
        let spec = Stock::child(self.erlang.clone()).mailbox(Bounds::messages(8));
        self.erlang.pid(ctx.node().start(spec).await.unwrap())
    }

    #[call]
    fn watch(&self, pid: ErlangPid, ctx: &mut Ctx<Self>) {
        self.erlang.process(&pid).monitor(ctx);
    }

    #[call]
    fn join(&self, group: Term, ctx: &mut Ctx<Self>) {
        self.erlang.pg("pg").join(group, &self.erlang.pid(ctx.me())).unwrap();
    }

    #[call]
    fn bind(&self, pid: ErlangPid, ctx: &mut Ctx<Self>) {
        self.erlang.link(ctx, &pid);
    }
}

impl Handler<Down> for Stock {
    async fn handle(&mut self, down: Down, _: &mut Ctx<Self>) -> Handled<Down> {
        self.notes.push(ErlangExit::term_of(&down.reason));
        Ok(())
    }
}
