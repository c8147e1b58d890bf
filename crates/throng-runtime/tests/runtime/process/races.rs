//! Races, thousands of rounds on two threads, from a printed seed.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

use throng_runtime::{Address, CallError, Exit, NoProcess, Node, OnExit, ProcessId, StopError};
use throng_test_support::Rng;

use crate::process::probe::{Note, Probe, ProbeEvent, within};

const ROUNDS: u64 = 3_000;

fn spin(rng: &mut Rng) {
    (0..rng.below(400)).for_each(|_| std::hint::spin_loop());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p7_spawn_link_is_atomic() {
    let node = Node::new("test");
    let (parent, mut seen) = Probe::start_trapping(&node).await;
    for _ in 0..ROUNDS {
        let child =
            within(parent, |ctx| ctx.spawn_link(async |_| Err::<(), _>(Exit::other("at once")))).await;
        assert_eq!(seen.recv().await, Some(ProbeEvent::Exited(Some(child), "at once".into())));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p7_a_link_racing_an_exit_fails_or_delivers_the_exit() {
    let mut rng = Rng::new("link against death");
    let node = Node::new("test");
    let (linker, mut seen) = Probe::start_trapping(&node).await;
    for _ in 0..ROUNDS {
        let peer = node.spawn(async |_| std::future::pending::<()>().await);
        let killer = tokio::spawn({
            let node = node.clone();
            async move { node.exit(peer, Exit::Kill) }
        });
        spin(&mut rng);
        if within(linker, move |ctx| ctx.link(peer)).await.is_ok() {
            assert_eq!(seen.recv().await, Some(ProbeEvent::Exited(Some(peer), "killed".into())));
        }
        killer.await.unwrap();
    }
    assert!(seen.try_recv().is_err());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p21_a_monitor_racing_an_exit_gets_one_down() {
    let mut rng = Rng::new("monitor against death");
    let node = Node::new("test");
    let (watcher, mut seen) = Probe::start(&node).await;
    for _ in 0..ROUNDS {
        let target = node.spawn(async |_| std::future::pending::<()>().await);
        let killer = tokio::spawn({
            let node = node.clone();
            async move { node.exit(target, Exit::Kill) }
        });
        spin(&mut rng);
        let monitor = within(watcher, move |ctx| ctx.monitor(target)).await;
        let Some(ProbeEvent::Down(which, who, reason)) = seen.recv().await else { panic!("no down") };
        assert_eq!((which, who), (monitor, target));
        assert!(reason == "killed" || reason == "no such process", "{reason}");
        killer.await.unwrap();
    }
    assert!(seen.try_recv().is_err(), "more downs than monitors");
}

/// Checks while the exit is still being reported to many other watchers.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p22_a_process_is_unreachable_once_its_end_was_reported() {
    let node = Node::new("test");
    let (watcher, mut seen) = Probe::start_trapping(&node).await;
    for _ in 0..ROUNDS / 10 {
        let (target, _t) = Probe::start(&node).await;
        let told = node.wait(target);
        let others: Vec<_> = (0..200).map(|_| tokio::spawn(node.wait(target))).collect();
        target.exit(Exit::Kill);
        assert!(matches!(told.await, Exit::Killed));
        let (linked, monitor) = within(watcher, move |ctx| (ctx.link(target), ctx.monitor(target))).await;
        assert_eq!(linked, Err(NoProcess { pid: target.id() }));
        assert!(matches!(target.call(Note(1)).await, Err(CallError::NoProcess { .. })));
        assert!(matches!(node.stop(target, Exit::Normal, None).await, Err(StopError::NoProcess(_))));
        assert_eq!(seen.recv().await, Some(ProbeEvent::Down(monitor, target.id(), "no such process".into())));
        for other in others {
            assert!(matches!(other.await.unwrap(), Exit::Killed));
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p24_a_demonitor_racing_an_exit_reports_whether_the_down_was_sent() {
    let mut rng = Rng::new("demonitor against death");
    let node = Node::new("test");
    let (watcher, mut seen) = Probe::start(&node).await;
    for _ in 0..ROUNDS {
        let target = node.spawn(async |_| std::future::pending::<()>().await);
        let monitor = within(watcher, move |ctx| ctx.monitor(target)).await;
        let killer = tokio::spawn({
            let node = node.clone();
            async move { node.exit(target, Exit::Kill) }
        });
        spin(&mut rng);
        if !within(watcher, move |ctx| ctx.demonitor(monitor)).await {
            assert!(matches!(seen.recv().await, Some(ProbeEvent::Down(which, ..)) if which == monitor));
        }
        killer.await.unwrap();
        assert!(seen.try_recv().is_err());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p13_an_unlink_racing_an_exit_leaves_the_caller_alive() {
    let mut rng = Rng::new("unlink against death");
    let node = Node::new("test");
    let (survivor, _seen) = Probe::start(&node).await;
    for round in 0..ROUNDS {
        let peer = within(survivor, |ctx| {
            let peer = ctx.node().spawn(async |_| std::future::pending::<()>().await);
            ctx.link(peer).unwrap();
            peer
        })
        .await;
        let spin = rng.below(400);
        within(survivor, move |ctx| {
            let node = ctx.node().clone();
            let killer = std::thread::spawn(move || node.exit(peer, Exit::Kill));
            (0..spin).for_each(|_| std::hint::spin_loop());
            ctx.unlink(peer);
            killer.join().unwrap();
        })
        .await;
        node.wait(peer).await;
        assert!(node.is_alive(survivor), "round {round}: an unlinked peer took the caller down");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p29_a_call_racing_an_exit_never_hangs() {
    let mut rng = Rng::new("call against death");
    let node = Node::new("test");
    for _ in 0..ROUNDS {
        let (server, _seen) = Probe::start(&node).await;
        let killer = tokio::spawn({
            let node = node.clone();
            async move { node.exit(server, Exit::Kill) }
        });
        spin(&mut rng);
        // Without a timeout: a call that was neither answered nor told of the death would hang here.
        let _ = server.call(Note(1)).no_timeout().await;
        killer.await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn x8_a_hook_that_was_set_from_elsewhere_runs_once() {
    #[derive(Default)]
    struct Count(AtomicUsize);
    impl OnExit for Count {
        fn process_exited(&self, _: ProcessId, _: &Exit) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }
    let node = Node::new("test");
    let mut rng = Rng::new("x8");
    for round in 0..ROUNDS {
        let process = node.spawn(async |_| std::future::pending::<()>().await);
        let killer = {
            let (node, spin) = (node.clone(), rng.below(400));
            tokio::task::spawn_blocking(move || {
                (0..spin).for_each(|_| std::hint::spin_loop());
                node.exit(process, Exit::Kill);
            })
        };
        spin(&mut rng);
        let hook = Arc::<Count>::default();
        let set = node.on_exit(process, hook.clone());
        let again = node.on_exit(process, hook.clone());
        killer.await.unwrap();
        node.wait(process).await;
        let ran = hook.0.load(Ordering::Relaxed);
        assert!(set.is_ok() || again.is_err(), "the dead rose in round {round}");
        assert!(set.is_err() || ran >= 1, "it did not run in round {round}");
        // Set again while the process ends, it may run again.
        assert!(again.is_err() || ran == 1, "it ran {ran} times in round {round}");
        assert_eq!(node.on_exit(process, hook), Err(NoProcess { pid: process }));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p9_a_monitor_of_a_dead_process_never_watches_the_slots_next_process() {
    let mut rng = Rng::new("monitor against reuse");
    let node = Node::new("test");
    let (watcher, mut seen) = Probe::start(&node).await;
    for _ in 0..ROUNDS {
        let target = node.spawn(async |_| ());
        // Reuses the slot as soon as it is free and keeps it: a monitor of the wrong process would wait for
        // ever.
        let squatter = tokio::spawn({
            let node = node.clone();
            let spins = rng.below(200);
            async move {
                (0..spins).for_each(|_| std::hint::spin_loop());
                node.spawn(async |_| std::future::pending::<()>().await)
            }
        });
        spin(&mut rng);
        let monitor = within(watcher, move |ctx| ctx.monitor(target)).await;
        assert!(
            matches!(seen.recv().await, Some(ProbeEvent::Down(which, who, _)) if (which, who) == (monitor, target))
        );
        assert!(!node.is_alive(target));
        node.exit(squatter.await.unwrap(), Exit::Kill);
    }
}
