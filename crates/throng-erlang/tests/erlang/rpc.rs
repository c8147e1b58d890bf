//! Functions in both directions.

use serde_json::{Value, json};
use throng::erlang::{Atom, ErlangPid, Term};
use throng_test_support::{Log, eventually};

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

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e22_a_log_message_keeps_its_level() {
    let log = Log::global();
    let (_cluster, _shop, throng) = pair().await;
    for (function, level) in [("warning", "WARN"), ("error", "ERROR"), ("critical", "ERROR")] {
        let text = format!("logged by {function}");
        throng.erlang.rpc::<Term>(SHOP, "logger", function, (&text,)).await.unwrap();
        eventually("the message is logged", || !log.lines_with(&text).is_empty()).await;
        assert_has(&log.lines_with(&text)[0], level);
    }
}

/// The inner fields of structs arrived, also those that their encoders hide.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e16_the_structs_in_a_result_become_json_as_in_broadcasts() {
    let (_cluster, _shop, throng) = pair().await;
    let eval =
        async |code| throng.erlang.rpc::<(Value, Term)>(SHOP, "Elixir.Code", "eval_string", (code,)).await;
    let order = "%{at: ~U[2026-01-02 03:04:05Z], price: %{__struct__: Decimal, sign: 1, coef: 1, exp: 2}}";
    assert_eq!(eval(order).await.unwrap().0, json!({ "at": "2026-01-02T03:04:05Z", "price": "100" }));
    let user = r#"%{user: %{__struct__: Shop.User, password: "hunter2"}}"#;
    assert_has(eval(user).await.unwrap_err(), "the struct Shop.User");
}
