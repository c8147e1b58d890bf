//! Senders that wait for room in a mailbox while its process ends: no message is lost and no sender hangs.

use throng_runtime::{Address, Bounds, Exit, Node, Overflow};
use throng_test_support::Rng;

use crate::mailbox::gated_server::{Job, busy_server, wait_for_queue};

const ROUNDS: u64 = if cfg!(debug_assertions) { 500 } else { 3_000 };

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p34_a_sender_that_waits_for_room_always_gets_an_outcome() {
    let node = Node::new("test");
    let mut rng = Rng::new("senders_that_wait_for_room");
    for _ in 0..ROUNDS {
        let bounds = Bounds::messages(1 + rng.below(3) as usize).on_overflow(Overflow::Block);
        let (server, control) = busy_server(&node, Some(bounds)).await;
        let senders: Vec<_> = (0..4)
            .map(|sender| {
                let gives_up = rng.below(2) == 0;
                tokio::spawn(async move {
                    for number in 0..5 {
                        let sending = server.send(Job(sender * 10 + number));
                        if gives_up && number == 3 {
                            tokio::select! {
                                biased;
                                sent = sending => drop(sent),
                                () = tokio::task::yield_now() => {}
                            }
                        } else if sending.await.is_err() {
                            return;
                        }
                    }
                })
            })
            .collect();
        control.gate.add_permits(rng.below(25) as usize);
        for _ in 0..rng.below(50) {
            tokio::task::yield_now().await;
        }
        node.exit(server, Exit::Kill);
        for sender in senders {
            sender.await.unwrap();
        }
        node.wait(server).await;
        // The mailbox goes after its process' observers were told (X8).
        wait_for_queue(server, 0).await;
    }
}
