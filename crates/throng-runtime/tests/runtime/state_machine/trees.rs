//! A machine in a supervisor.

use throng_runtime::{Address, Exit, Machine, Name, Node, StateMachine, Supervisor};

use crate::state_machine::player::{MachineScript, Player, act, expect, go};

const NAME: Name<Machine<Player>> = Name::new("player");

#[tokio::test]
async fn f6_a_crashed_machine_restarts_in_its_initial_state() {
    let node = Node::new("test");
    let (script, mut events) = MachineScript::new();
    let tree = Supervisor::one_for_one("tree").child(Player::child(script).name(NAME));
    let tree = node.start(tree).await.unwrap();
    let player = node.via(NAME);
    player.call(go("busy")).await.unwrap();
    player.call(act("crash", |_| panic!("a bad day"))).await.unwrap_err();
    expect(&mut events, &["enter idle from idle", "go in idle", "enter busy from idle", "crash in busy"])
        .await;
    let last = events.recv().await.unwrap();
    assert!(last.starts_with("terminate in busy") && last.contains("a bad day"), "{last}");
    expect(&mut events, &["dropped", "enter idle from idle"]).await;
    node.stop(tree, Exit::Shutdown, None).await.unwrap();
    expect(&mut events, &["terminate in idle (shutdown)", "dropped"]).await;
}
