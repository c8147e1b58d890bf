//! Monitors and links in both directions.

use throng::{
    erlang::{Atom, Erlang, ErlangLink, ErlangPid},
    prelude::*,
};
use throng_test_support::seed;

use crate::cluster::{SHOP, pair};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e20_monitors_and_links_carry_the_reason_in_both_directions() {
    let (_cluster, mut shop, _throng) = pair().await;
    shop.run("Process.flag(:trap_exit, true); idle = fn -> spawn(fn -> Process.sleep(:infinity) end) end")
        .await;
    shop.run("ours = idle.(); theirs = GenServer.call(stock, :another); Process.link(theirs)").await;
    shop.run("GenServer.call(stock, {:watch, ours}); GenServer.call(theirs, {:bind, ours})").await;
    shop.gives(
        "Process.exit(ours, {:broken, [1]}); {:EXIT, ^theirs, reason} = next.(); reason",
        "{:broken, [1]}",
    )
    .await;
    shop.until("GenServer.call(stock, :notes)", "[broken: [1]]").await;

    shop.gives("Process.link(theirs); elem(next.(), 2)", ":noproc").await;
    shop.run("GenServer.call(stock, {:watch, ours})").await;
    shop.until("GenServer.call(stock, :notes)", "[:noproc]").await;

    // The monitor of a process that has ended is removed.
    shop.run(
        "ours = idle.(); theirs = GenServer.call(stock, :another); GenServer.call(theirs, {:watch, ours})",
    )
    .await;
    shop.until("Process.info(ours, :monitored_by) == {:monitored_by, [theirs]}", "true").await;
    shop.until("Process.exit(theirs, :kill); Process.info(ours, :monitored_by)", "{:monitored_by, []}").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e20_a_lost_connection_gives_noconnection() {
    let (_cluster, mut shop, _throng) = pair().await;
    shop.run(
        "Process.flag(:trap_exit, true); theirs = GenServer.call(stock, :another); Process.link(theirs)",
    )
    .await;
    shop.gives(
        "GenServer.call(stock, {:watch, self()}); Node.disconnect(throng); elem(next.(), 2)",
        ":noconnection",
    )
    .await;
    shop.until("GenServer.call(stock, :notes)", "[:noconnection]").await;
    shop.until("GenServer.call(theirs, :notes)", "{:exit, :noproc}").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e20_10_000_random_sequences_of_link_unlink_and_exit_end_with_both_sides_agreeing() {
    const PARTNER: Name<Partner> = Name::new("partner");
    let (_cluster, mut shop, throng) = pair().await;
    throng.node.start(Partner::child(throng.erlang.clone()).name(PARTNER)).await.unwrap();
    throng.erlang.serve("partner", PARTNER);
    shop.run(r#"Code.require_file("links.exs")"#).await;
    shop.run(&format!("ends = Links.play({{:partner, throng}}, {}, 10_000)", seed("e20_10_000"))).await;
    shop.gives("ends[true] > 1_000 and ends[false] > 1_000", "true").await;
}

/// The Throng side of `links.exs`.
struct Partner {
    erlang: Erlang,
    link: Option<ErlangLink>,
    was_signalled: bool,
    was_linked: bool,
    finishing: Option<ReplyTo<bool>>,
}

impl GenServer for Partner {
    type Args = Erlang;

    async fn init(erlang: Erlang, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.trap_exits();
        Ok(Partner { erlang, link: None, was_signalled: false, was_linked: false, finishing: None })
    }
}

#[server(remote = "partner")]
impl Partner {
    #[call]
    async fn another(&self, ctx: &mut Ctx<Self>) -> ErlangPid {
        self.erlang.pid(ctx.node().start(Partner::child(self.erlang.clone())).await.unwrap())
    }

    #[cast]
    fn act(&mut self, step: Atom, peer: ErlangPid, ctx: &mut Ctx<Self>) {
        match step.as_str() {
            "link" => self.link = Some(self.erlang.link(ctx, &peer)),
            _ => self.link.get_or_insert_with(|| self.erlang.link(ctx, &peer)).unlink(ctx),
        }
    }

    #[call]
    fn is_linked(&mut self, ctx: &mut Ctx<Self>) -> bool {
        self.was_linked = ctx.node().process_info(ctx.id()).unwrap().links.total > 0;
        self.was_linked
    }

    /// Replies whether the end of the peer was signalled. A linked process waits for that signal.
    #[call]
    fn finish(&mut self, ctx: &mut Ctx<Self>) -> Result<bool, Halt> {
        if self.was_linked && !self.was_signalled {
            return ctx.reply_later(|reply| self.finishing = Some(reply));
        }
        Ok(self.was_signalled)
    }
}

impl Handler<Exited> for Partner {
    async fn handle(&mut self, exited: Exited, _: &mut Ctx<Self>) -> Handled<Exited> {
        assert!(matches!(exited.reason, Exit::Normal), "{}", exited.reason);
        self.was_signalled = true;
        self.finishing.take().map(|reply| reply.send(true));
        Ok(())
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e20_a_pid_from_before_a_restart_has_no_process_and_its_unlink_keeps_the_connection() {
    let (_cluster, _shop, throng) = pair().await;
    let own_pid = || throng.erlang.rpc::<ErlangPid>(SHOP, "erlang", "self", ());
    let stale = ErlangPid::new(SHOP, own_pid().await.unwrap().creation() - 1, 1);
    let erlang = throng.erlang.clone();
    let linker = throng.node.spawn(async move |ctx| erlang.link(&ctx, &stale).unlink(&ctx));
    throng.node.wait(linker).await;
    own_pid().await.unwrap();
}
