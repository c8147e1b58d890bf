//! Servers that are started without waiting for their `init`.

use throng_runtime::{
    Address, CallError, Ctx, Exit, GenServer, Handled, Handler, Init, InitError, Message, Name, Node,
    StartError,
};
use tokio::sync::watch;

struct Slow(u32);

struct Next;
impl Message for Next {
    type Reply = u32;
}

impl GenServer for Slow {
    type Args = watch::Receiver<u32>;

    async fn init(mut first: Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        first.changed().await.map_err(|_| InitError::Stop(Exit::other("no number")))?;
        Ok(Slow(*first.borrow()))
    }
}

impl Handler<Next> for Slow {
    async fn handle(&mut self, _: Next, _: &mut Ctx<Self>) -> Handled<Next> {
        self.0 += 1;
        Ok(self.0)
    }
}

const SLOW: Name<Slow> = Name::new("slow");

#[tokio::test]
async fn a_spawned_server_has_its_name_at_once_and_its_messages_wait_for_init() {
    let (node, (number, first)) = (Node::new("test"), watch::channel(0));
    let pid = node.spawn_server(Slow::child(first).name(SLOW)).unwrap();
    let second = node.spawn_server(Slow::child(watch::channel(0).1).name(SLOW));
    assert!(matches!(second, Err(StartError::AlreadyStarted { holder, .. }) if holder == pid.id()));
    let (one, two) = (node.via(SLOW).call(Next).send(), pid.call(Next).send());
    number.send(10).unwrap();
    assert_eq!((one.await.unwrap(), two.await.unwrap()), (11, 12));
}

#[tokio::test]
async fn calls_to_a_spawned_server_fail_with_the_reason_of_its_init() {
    let (node, (number, first)) = (Node::new("test"), watch::channel(0));
    let call = node.spawn_server(Slow::child(first).name(SLOW)).unwrap().call(Next).send();
    drop(number);
    let error = call.await.unwrap_err();
    assert!(
        matches!(&error, CallError::Exited { reason, .. } if reason.to_string() == "no number"),
        "{error}"
    );
    assert!(node.whereis(SLOW).is_none());
}

struct Parent;

impl GenServer for Parent {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Err(InitError::Start(StartError::Timeout(std::time::Duration::from_secs(1))))
    }
}

#[tokio::test]
async fn the_failed_start_of_another_process_is_the_reason_of_a_spawned_server() {
    let node = Node::new("test");
    let reason = node.wait(node.spawn_server(Parent::child(())).unwrap()).await;
    assert_eq!(reason.to_string(), StartError::Timeout(std::time::Duration::from_secs(1)).to_string());
}
