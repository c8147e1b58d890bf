//! Reading and replacing a server's state between two messages.

use throng_runtime::{
    Address, CallError, Ctx, Exit, GenServer, Halt, Handled, Init, Message, Name, Node, sys,
};

use crate::sys::test_server::{Fail, Note, TestServer, child, start_server};

#[tokio::test]
async fn y1_the_state_can_be_read_and_replaced() {
    let node = Node::new("test");
    let (server, _events, _) = start_server(&node).await;
    server.call(Note(1)).await.unwrap();
    assert_eq!(sys::get_state(&server).await.unwrap().done, [1]);
    sys::replace_state(&server, |state| TestServer { done: vec![7, 8], ..state.clone() }).await.unwrap();
    assert_eq!(sys::with_state(&server, |state| state.done.len()).await.unwrap(), 2);
    server.call(Note(9)).await.unwrap();
    assert_eq!(sys::get_state(&server).await.unwrap().done, [7, 8, 9]);
}

#[tokio::test]
async fn y1_a_panic_while_the_state_is_replaced_leaves_it_and_the_server_as_they_were() {
    let node = Node::new("test");
    let (server, _events, _) = start_server(&node).await;
    server.call(Note(1)).await.unwrap();
    let error = sys::replace_state(&server, |_| panic!("no such luck")).await.unwrap_err();
    let CallError::Panicked { reason: Exit::Panic(panic), .. } = error else { panic!("{error}") };
    assert_eq!(panic.message(), "no such luck");
    let error = sys::with_state(&server, |_| -> u8 { panic!("nor here") }).await.unwrap_err();
    assert!(matches!(error, CallError::Panicked { .. }), "{error}");
    assert_eq!(sys::get_state(&server).await.unwrap().done, [1]);
}

#[tokio::test]
async fn y1_the_status_shows_the_state_as_the_server_formats_it() {
    let node = Node::new("test");
    let (server, _events, _) = start_server(&node).await;
    server.call(Note(1)).await.unwrap();
    let secret = sys::with_state(&server, |state| state.secret).await.unwrap();
    let status = sys::get_status(server).await.unwrap();
    assert_eq!(status.state, "1 done");
    assert!(status.server.unwrap().ends_with("TestServer"));
    assert_eq!((status.parent, status.queue_len, status.suspended), (None, 0, false));
    assert!(!format!("{status:?} {status}").contains(secret));
}

#[tokio::test]
async fn y1_the_default_status_shows_only_the_type() {
    struct Quiet(#[expect(dead_code, reason = "it must not be shown")] &'static str);
    impl GenServer for Quiet {
        type Args = ();
        async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
            Ok(Quiet("hunter2"))
        }
    }
    let node = Node::new("test");
    let quiet = node.start(Quiet::child(())).await.unwrap();
    let status = sys::get_status(quiet).await.unwrap();
    assert!(status.state.ends_with("Quiet"), "{status}");
}

#[tokio::test]
async fn y1_any_process_has_a_status() {
    let node = Node::new("test");
    let raw = node.spawn(async |ctx| {
        ctx.set_label("sleeper");
        std::future::pending::<()>().await
    });
    tokio::task::yield_now().await;
    let status = sys::get_status(raw).await.unwrap();
    assert_eq!((status.id, status.server, status.label.as_deref()), (raw, None, Some("sleeper")));
    assert_eq!(status.to_string(), format!("process {raw} \"sleeper\" (not a server): 0 queued, "));
    node.exit(raw, Exit::Kill);
    node.wait(raw).await;
    assert!(matches!(sys::get_status(raw).await.unwrap_err(), CallError::NoProcess { .. }));
}

#[tokio::test]
async fn y1_system_requests_work_by_name_and_fail_without_a_process() {
    const NAME: Name<TestServer> = Name::new("server");
    let node = Node::new("test");
    let by_name = node.via(NAME);
    assert!(matches!(sys::get_state(&by_name).await, Err(CallError::NoProcess { .. })));
    let (child, _events, _) = child();
    node.start(child.name(NAME)).await.unwrap();
    assert!(sys::get_state(&by_name).await.is_ok());
}

#[tokio::test]
async fn g15_a_failing_callback_ends_the_server_without_a_reply() {
    let node = Node::new("test");
    let (server, mut events, _) = start_server(&node).await;
    let error = server.call(Fail("on purpose")).await.unwrap_err();
    let CallError::Exited { reason, .. } = error else { panic!("{error}") };
    assert_eq!(reason.to_string(), "on purpose");
    assert_eq!(events.recv().await.unwrap(), "terminate: on purpose");
}

/// The return types leave no room for a wrong value (`bad_return_value` in OTP): a handler returns the reply
/// of its message or how it ends. So there is nothing to test at run time but that both ways are what they
/// say.
#[tokio::test]
async fn g16_a_handler_returns_its_reply_or_an_exit_reason() {
    fn is_the_reply<M: Message<Reply = R>, R>(handled: Handled<M>) -> Result<R, Halt> {
        handled
    }
    assert_eq!(is_the_reply::<Fail, u64>(Ok(7)).unwrap(), 7);
}
