//! Calls, casts and plain messages in both directions.

use std::time::Duration;

use serde::Serialize;
use throng::{
    erlang::{Atom, ErlangPid},
    prelude::*,
};

use crate::cluster::{SHOP, assert_has, pair};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e17_requests_are_methods_and_the_messages_of_one_sender_stay_in_order() {
    let (_cluster, mut shop, _throng) = pair().await;
    shop.gives("for count <- [2, 9], do: GenServer.call(stock, {:take, count})", "[ok: 8, error: :sold_out]")
        .await;
    shop.run("for n <- 1..2_000, do: if(rem(n, 3) == 0, do: send(stock, n), else: GenServer.cast(stock, {:note, n}))").await;
    shop.gives("GenServer.call(stock, :notes) == Enum.to_list(1..2_000)", "true").await;
    shop.gives("send(stock, {:take, 1}); GenServer.call(stock, :notes)", "[take: 1]").await;
    shop.gives(
        "GenServer.multi_call([throng], Shop.Stock, {:take, 1}, 60_000) == {[{throng, {:ok, 7}}], []}",
        "true",
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e18_calls_fail_at_once_and_late_replies_are_dropped() {
    let (_cluster, mut shop, _throng) = pair().await;
    shop.gives("GenServer.call({:unknown, throng}, 1, :infinity)", "{:exit, :noproc}").await;
    shop.run("Process.monitor(stock)").await;
    assert_has(
        shop.eval(r#"GenServer.call(stock, {:take, "two"}, :infinity)"#).await,
        "at `count`: expected u64",
    );
    assert_has(shop.eval("GenServer.call(stock, :steal, :infinity)").await, "no method `steal`");
    for _ in 0..2 {
        shop.gives("GenServer.call(stock, :hold, 10)", "{:exit, :timeout}").await;
    }
    // Neither the late reply nor the end of the server comes before this reply.
    shop.gives(
        r#"send(stock, {:"$gen_call", {self(), {:any, "tag"}}, {:take, 1}}); next.()"#,
        r#"{{:any, "tag"}, {:ok, 9}}"#,
    )
    .await;
    shop.gives("GenServer.call(stock, :crash, :infinity)", r#"{:exit, {:panic, "on purpose"}}"#).await;
    shop.gives("{:DOWN, _, :process, ^stock, reason} = next.(); reason", r#"{:panic, "on purpose"}"#).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e9_a_full_mailbox_does_not_stop_the_connection() {
    let (_cluster, mut shop, _throng) = pair().await;
    shop.run("full = GenServer.call(stock, :another); for _ <- 1..100, do: GenServer.cast(full, :hang)")
        .await;
    shop.until("GenServer.call(full, :notes, 100)", "{:exit, :overloaded}").await;
    shop.gives("GenServer.call(stock, {:take, 1})", "{:ok, 9}").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e11_peers_reach_no_process_whose_pid_was_not_sent() {
    let (_cluster, mut shop, throng) = pair().await;
    let bits = throng.tree.id().to_bits().rotate_left(32);
    shop.run("known = :erlang.term_to_binary(GenServer.call(stock, :another)); size = byte_size(known)")
        .await;
    shop.run(&format!("guess = :erlang.binary_to_term(binary_part(known, 0, size - 12) <> <<{bits}::64>> <> binary_part(known, size, -4))")).await;
    shop.gives("Process.exit(guess, :kill); Process.monitor(guess); elem(next.(), 4)", ":noproc").await;
    shop.gives("GenServer.call({:stock, throng}, :notes)", "{:exit, :noproc}").await;
    assert!(throng.tree.count_children().await.is_ok());
}

#[derive(Serialize)]
enum Request {
    Price(u64),
    Pid,
    Silence,
    Crash,
}

const PRICES: &str = "defmodule Shop.Prices do
    def init(shell), do: {:ok, shell};
    def handle_call({:price, item}, _, shell), do: {:reply, item * 100, shell};
    def handle_call(:pid, {pid, tag}, shell), do: (send(pid, {tag, self()}); {:noreply, shell});
    def handle_call(:silence, _, shell), do: {:noreply, shell};
    def handle_call(:crash, _, shell), do: {:stop, {:shutdown, :closed}, shell};
    def handle_cast(any, shell), do: handle_info({:cast, any}, shell);
    def handle_info(any, shell), do: (send(shell, any); {:noreply, shell})
end; {:ok, prices} = GenServer.start(Shop.Prices, self(), name: Shop.Prices)";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e19_throng_calls_casts_and_sends_and_leaves_no_monitor() {
    let (_cluster, mut shop, throng) = pair().await;
    shop.run(PRICES).await;
    let prices = throng.erlang.server(SHOP, "Elixir.Shop.Prices");
    assert_eq!(prices.call::<u64>(Request::Price(7)).await.unwrap(), 700);
    assert_has(
        prices.call::<String>(Request::Price(7)).await.unwrap_err(),
        "expected a string, found an integer",
    );
    assert!(matches!(prices.call::<u8>(f64::NAN).await, Err(CallError::NotAccepted { .. })));
    let silence = prices.call::<u8>(Request::Silence).timeout(Duration::from_millis(10));
    assert!(matches!(silence.await, Err(CallError::Timeout { .. })));
    let pid: ErlangPid = prices.call(Request::Pid).await.unwrap();
    throng.erlang.process(&pid).cast(1).unwrap();
    prices.send(vec![2]).await.unwrap();
    shop.gives(
        "{next.(), next.(), Process.info(prices, :monitored_by)}",
        "{{:cast, 1}, [2], {:monitored_by, []}}",
    )
    .await;

    shop.gives(":global.register_name(:leader, prices)", ":yes").await;
    assert_eq!(throng.erlang.whereis_global(Atom::new("leader")).await.unwrap(), Some(pid));
    assert_eq!(throng.erlang.whereis_global("leader").await.unwrap(), None);
    assert!(matches!(
        prices.call::<u8>(Request::Crash).await,
        Err(CallError::Exited { reason: Exit::ShutdownWith(_), .. })
    ));
    assert!(matches!(prices.call::<u8>(Request::Pid).await, Err(CallError::NoProcess { .. })));
    assert!(matches!(
        throng.erlang.rpc::<u8>(SHOP, "erlang", "halt", ()).await,
        Err(CallError::NoConnection { .. })
    ));
    let own = throng.erlang.server(throng.erlang.name(), "Elixir.Shop.Stock");
    assert_eq!(own.call::<u8>((Atom::new("echo"), 5)).await.unwrap(), 5);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e19_messages_that_wait_at_a_stop_still_arrive() {
    let (_cluster, mut shop, throng) = pair().await;
    shop.run("Process.register(self(), :shell)").await;
    (0..500).for_each(|_| throng.erlang.server(SHOP, "shell").cast("0".repeat(10_000)).unwrap());
    throng.stop().await;
    shop.until("Process.info(self(), :message_queue_len)", "{:message_queue_len, 500}").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e18_system_messages_and_oversized_replies_fail_their_call_and_keep_the_connection() {
    let (_cluster, mut shop, throng) = pair().await;
    throng.erlang.export("native", "large", async |(): ()| "x".repeat(34 << 20));
    shop.run("Process.monitor(stock); large = :binary.copy(<<0>>, 34_000_000)").await;
    assert_has(shop.eval("GenServer.stop(stock)").await, ":bad_request");
    for call in
        ["GenServer.call(stock, {:echo, large}, :infinity)", ":erpc.call(throng, :native, :large, [])"]
    {
        assert_has(shop.eval(call).await, "`queue_bytes_max`");
    }
    shop.gives(
        "note = {[:alias | make_ref()], 1}; send(stock, note); GenServer.call(stock, :notes) == [note]",
        "true",
    )
    .await;
    shop.gives("Process.info(self(), :messages)", "{:messages, []}").await;
}
