//! Concurrent calls, state changes and ends: every call gets a reply or an error.

use throng_runtime::{Address, CallError, Exit, Node};
use throng_test_support::Rng;

use crate::state_machine::player::{go, only_in, start};

/// Callers who are postponed while the machine changes and ends: each has an answer or a reason.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn f4_f6_every_postponed_call_racing_an_exit_completes() {
    let mut rng = Rng::new("f4_f6_every_postponed_call_racing_an_exit_completes");
    let node = Node::new("test");
    for _ in 0..2_000 {
        let (player, _events) = start(&node).await;
        let callers: Vec<_> = (0..4)
            .map(|_| node.task(async move { player.call(only_in("busy", "waits")).no_timeout().await }))
            .collect();
        let spins = rng.below(200);
        let kills = rng.below(2) == 0;
        node.spawn(async move |_| {
            (0..spins).for_each(|_| std::hint::spin_loop());
            if kills { player.exit(Exit::Kill) } else { player.cast(go("busy").into_cast()).unwrap() }
        });
        for caller in callers {
            match caller.await.unwrap() {
                Ok(reply) => assert_eq!(reply, "waits"),
                Err(CallError::Exited { reason: Exit::Killed, .. } | CallError::NoProcess { .. })
                    if kills => {}
                Err(error) => panic!("{error}"),
            }
        }
        player.exit(Exit::Kill);
    }
}
