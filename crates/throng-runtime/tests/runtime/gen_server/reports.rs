//! Logging of a server's end (G20).

use throng_runtime::{Address, Ctx, Exit, GenServer, Init, InitError, Node};
use throng_test_support::{Log, in_own_program};

use crate::gen_server::actor::{Emit, act, start, start_with};

#[tokio::test]
async fn g20_a_crash_is_reported_once_with_process_message_and_reason() {
    if !in_own_program() {
        return;
    }
    let (log, _guard) = Log::capture();
    let node = Node::new("test");
    let (actor, _events) = start(&node).await;
    actor.cast(act(|_, _| panic!("a bad day"))).unwrap();
    node.wait(actor).await;
    let report = log.lines();
    assert_eq!(report.len(), 1, "{report:#?}");
    for part in ["ERROR", "process crashed", &actor.to_string(), "Actor", "Do<", "a bad day", "reports.rs"] {
        assert!(report[0].contains(part), "{part:?} is not in {}", report[0]);
    }
}

/// A separate server type, so that crashes in other tests do not count toward its report rate limit.
struct Failing;

impl GenServer for Failing {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Err(InitError::Stop(Exit::other("no database")))
    }
}

#[tokio::test]
async fn g20_init_and_terminate_are_reported_as_such() {
    if !in_own_program() {
        return;
    }
    let (log, _guard) = Log::capture();
    let node = Node::new("test");
    node.start(Failing::child(())).await.unwrap_err();
    let (actor, _events) =
        start_with(&node, |script| script.terminate(|| async { panic!("cannot flush") })).await;
    node.stop(actor, Exit::Normal, None).await.unwrap_err();
    let report = log.lines();
    assert_eq!(report.len(), 2, "{report:#?}");
    assert!(report[0].contains("during=\"init\"") && report[0].contains("no database"), "{}", report[0]);
    assert!(
        report[1].contains("during=\"terminate\"") && report[1].contains("cannot flush"),
        "{}",
        report[1]
    );
}

#[tokio::test]
async fn g20_a_clean_end_is_silent() {
    if !in_own_program() {
        return;
    }
    let (log, _guard) = Log::capture();
    let node = Node::new("test");
    for reason in [Exit::Normal, Exit::Shutdown, Exit::shutdown_with("a deploy")] {
        let (actor, _events) = start(&node).await;
        node.stop(actor, reason, None).await.unwrap();
    }
    let (actor, _events) = start(&node).await;
    actor.cast(Emit("hello")).unwrap();
    // Being killed is not a crash; its supervisor reports it.
    actor.exit(Exit::Kill);
    node.wait(actor).await;
    assert_eq!(log.lines(), Vec::<String>::new());
}
