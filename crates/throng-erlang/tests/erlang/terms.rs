//! Terms on their way through a real node.

use throng_test_support::seed;

use crate::cluster::{Cluster, SHOP, assert_has, pair};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e12_10_000_random_terms_return_equal() {
    let (_cluster, mut shop, _throng) = pair().await;
    shop.run(&format!(r#"Code.require_file("terms.exs"); :rand.seed(:exsss, {})"#, seed("e12"))).await;
    shop.gives("for _ <- 1..10_000, term <- [Terms.random(4)], GenServer.call(stock, {:echo, term}, :infinity) !== term, do: term", "[]").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e6_a_large_message_is_one_frame_and_trace_tokens_are_ignored() {
    let (_cluster, mut shop, _throng) = pair().await;
    shop.gives(
        "large = :rand.bytes(3_000_000); GenServer.call(stock, {:echo, large}, :infinity) == large",
        "true",
    )
    .await;
    shop.run("pid = GenServer.call(stock, :another); Process.monitor(pid)").await;
    shop.gives(":seq_trace.set_token(:label, 7); send(stock, 1); send(pid, 2); Process.exit(pid, :traced); GenServer.call(stock, :notes)", "[1]").await;
    shop.gives("elem(next.(), 4)", ":traced").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e13_a_message_that_is_too_deep_is_dropped_and_counted_and_its_call_fails_at_once() {
    let cluster = Cluster::start().await;
    let mut shop = cluster.elixir("shop", "").await;
    let throng = cluster.throng("deep").await;
    shop.run(r#"stock = {Shop.Stock, :"deep@127.0.0.1"}; deep = Enum.reduce(1..100_000, 0, fn _, inner -> {inner} end)"#).await;
    shop.gives("send(stock, deep); send(stock, :flat); GenServer.call(stock, :notes)", "[:flat]").await;
    assert_eq!(throng.status(SHOP).unwrap().values[2].unwrap(), 1.0);
    assert_has(shop.eval("GenServer.call(stock, {:echo, deep}, :infinity)").await, "nested deeper than 128");
    shop.run(":persistent_term.put(1, deep)").await;
    assert_has(
        throng.erlang.rpc::<u8>(SHOP, "persistent_term", "get", (1,)).await.unwrap_err(),
        "nested deeper than 128",
    );
}
