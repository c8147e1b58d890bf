//! Functions in both directions.

use throng::erlang::{Atom, ErlangPid, Term};
use throng_test_support::Log;

use crate::cluster::{SHOP, assert_has, pair};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e22_rpc_returns_results_and_exceptions_and_logs_what_is_printed() {
    let log = Log::global();
    let (_cluster, _shop, throng) = pair().await;
    let erlang = &throng.erlang;
    assert_eq!(erlang.rpc::<Vec<u8>>(SHOP, "lists", "seq", (1, 3)).await.unwrap(), [1, 2, 3]);
    assert_has(erlang.rpc::<u8>(SHOP, "erlang", "div", (1, 0)).await.unwrap_err(), "{:badarith, [");
    assert_has(erlang.rpc::<u8>(SHOP, "erlang", "throw", (1,)).await.unwrap_err(), "{:nocatch, 1}");
    assert_has(erlang.rpc::<u8>(SHOP, "nothing", "here", ()).await.unwrap_err(), ":undef");
    assert_eq!(erlang.rpc::<Atom>(SHOP, "Elixir.IO", "puts", ("two\nlines",)).await.unwrap().as_str(), "ok");
    erlang.rpc::<Term>(SHOP, "io", "format", ("number ~p", vec![7])).await.unwrap();
    assert_eq!(erlang.rpc::<Atom>(SHOP, "Elixir.IO", "gets", ("?",)).await.unwrap().as_str(), "eof");
    let code =
        r#":io.put_chars([233, 8364]); :io.format("~s", [Enum.reduce(1..200, [], &[&2, rem(&1, 2)])])"#;
    erlang.rpc::<Term>(SHOP, "Elixir.Code", "eval_string", (code,)).await.unwrap();
    assert_has(log.text(), "é€");
    assert_has(log.text(), r#""two\nlines""#);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e22_peers_run_only_exported_functions() {
    let (_cluster, mut shop, throng) = pair().await;
    let erlang = throng.erlang.clone();
    throng.erlang.export("native", "divide", async |(a, b): (u8, u8)| a / b);
    throng.erlang.export("native", "greet", move |(pid,): (ErlangPid,)| {
        let process = erlang.process(&pid);
        async move { process.send("hello").await.is_ok() }
    });
    shop.gives(
        "{:erpc.call(throng, :native, :divide, [6, 2]), :rpc.call(throng, :native, :divide, [8, 2])}",
        "{3, 4}",
    )
    .await;
    shop.gives(":erpc.cast(throng, :native, :greet, [self()]); :rpc.cast(throng, :native, :greet, [self()]); next.() <> next.()", r#""hellohello""#).await;
    shop.gives("Node.spawn(throng, :native, :greet, [self()]); next.()", r#""hello""#).await;
    shop.gives("{pid, monitor} = Node.spawn_monitor(throng, :native, :divide, [1, 1]); next.() == {:DOWN, monitor, :process, pid, :normal}", "true").await;
    shop.gives(
        "Process.flag(:trap_exit, true); Node.spawn_link(throng, :native, :divide, [1, 0]); elem(next.(), 2)",
        r#"{:panic, "attempt to divide by zero"}"#,
    )
    .await;
    assert_has(
        shop.eval(":erpc.call(throng, :native, :divide, [1, nil])").await,
        r#"{:badarg, "at `[1]`: expected u8, found nil"}"#,
    );
    for arguments in [":native, :divide, [1]", ":erlang, :halt, []", "fn -> 1 end"] {
        assert_has(shop.eval(&format!(":erpc.call(throng, {arguments})")).await, "{:exception, :undef, ");
    }
}
