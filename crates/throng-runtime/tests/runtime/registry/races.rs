//! Races, thousands of rounds on two threads, from a printed seed.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use throng_runtime::{
    Address, DuplicateRegistry, Exit, GenServer, Node, Registry, RegistryEvent, StartError,
};
use throng_test_support::Rng;

use crate::registry::world::{Actor, Received, actor, kill, listener, received, register, within};

const ROUNDS: u64 = 3_000;

fn spin(rng: &mut Rng) {
    (0..rng.below(400)).for_each(|_| std::hint::spin_loop());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn n6_the_keys_are_free_when_the_end_of_a_process_is_reported() {
    let node = Node::new("test");
    let registry = Registry::new();
    for _ in 0..ROUNDS {
        let a = actor(&node).await;
        register(a, &registry, "key", 1).await.expect("free since the last holder's end was seen");
        kill(&node, a).await;
        assert_eq!((registry.lookup(&"key"), registry.count()), (None, 0));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn n11_exactly_one_concurrent_registration_of_a_key_wins() {
    let node = Node::new("test");
    let registry = Registry::<u32>::new();
    for key in 0..1_000 {
        let racers = (0..4).map(|_| {
            let (node, via) = (node.clone(), registry.via::<Actor>(key));
            tokio::spawn(async move { node.start(Actor::child(()).via(via)).await })
        });
        let mut outcomes = Vec::new();
        for racer in racers.collect::<Vec<_>>() {
            outcomes.push(racer.await.unwrap());
        }
        let winners: Vec<_> = outcomes.iter().flatten().collect();
        assert_eq!(winners.len(), 1, "key {key}");
        let winner = winners[0].id();
        assert_eq!(registry.lookup(&key).unwrap().0, winner);
        for loser in outcomes.iter().filter_map(|outcome| outcome.as_ref().err()) {
            assert!(
                matches!(loser, StartError::AlreadyStarted { holder, .. } if *holder == winner),
                "{loser}"
            );
        }
    }
    assert_eq!(registry.count(), 1_000);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn n2_n11_registration_and_lookup_racing_the_holders_exit_stay_consistent() {
    let mut rng = Rng::new("newcomer against death");
    let node = Node::new("test");
    let registry = Registry::new();
    let mut holder = actor(&node).await;
    register(holder, &registry, "key", 0).await.unwrap();
    for round in 0..ROUNDS {
        let newcomer = actor(&node).await;
        let over = Arc::new(AtomicBool::new(false));
        let reader = std::thread::spawn({
            let (registry, over, old, new) = (registry.clone(), over.clone(), holder.id(), newcomer.id());
            move || {
                let mut was_there = false;
                while !over.load(Ordering::Relaxed) {
                    std::thread::yield_now();
                    match registry.lookup(&"key") {
                        Some((id, _)) if id == new => was_there = true,
                        Some((id, _)) => assert!(id == old && !was_there, "the old holder came back"),
                        None => assert!(!was_there, "the new holder was gone for a moment"),
                    }
                }
            }
        });
        spin(&mut rng);
        holder.exit(Exit::Kill);
        spin(&mut rng);
        // Refused while the old one lives; the first time that it is not, at once and for good.
        let names = registry.clone();
        within(newcomer, move |ctx| while names.register(ctx, "key", round as u32).is_err() {}).await;
        assert_eq!(registry.lookup(&"key").unwrap().0, newcomer.id());
        node.wait(holder).await;
        assert_eq!((registry.lookup(&"key").unwrap().0, registry.count()), (newcomer.id(), 1));
        over.store(true, Ordering::Relaxed);
        reader.join().unwrap();
        holder = newcomer;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn n6_a_registration_racing_its_own_exit_leaves_no_entry() {
    let mut rng = Rng::new("registration against death");
    let node = Node::new("test");
    let (registry, groups) = (Registry::<u32>::new(), DuplicateRegistry::<u32>::new());
    for round in 0..ROUNDS {
        // A process' handle on itself that is used elsewhere while the process ends.
        let (give, given) = tokio::sync::oneshot::channel();
        let process = node.spawn(async move |ctx| {
            give.send(ctx).unwrap();
            std::future::pending::<()>().await
        });
        let ctx = given.await.unwrap();
        let (names, members, mut other_rng) = (registry.clone(), groups.clone(), Rng::from(round + 1));
        let registrar = std::thread::spawn(move || {
            for key in 0..4 {
                spin(&mut other_rng);
                names.register(&ctx, key, ()).unwrap();
                members.register(&ctx, key, ());
            }
        });
        spin(&mut rng);
        node.exit(process, Exit::Kill);
        node.wait(process).await;
        assert!(
            registry.entries().is_empty() && groups.lookup(&0).is_empty(),
            "an entry after the end was seen"
        );
        registrar.join().unwrap();
        assert_eq!((registry.count(), groups.count()), (0, 0), "round {round}");
        assert_eq!((registry.keys(process), groups.keys(process)), (vec![], vec![]), "round {round}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn n8_listeners_receive_the_events_of_a_key_in_order() {
    let mut rng = Rng::new("the order of events");
    let node = Node::new("test");
    let registry = Registry::new();
    let listened = registry.clone();
    let listener = listener(&node, move |ctx| listened.listen_to_deaths(ctx)).await;
    let rivals: Vec<_> = (0..3)
        .map(|_| {
            let (node, registry, mut rng) =
                (node.clone(), registry.clone(), Rng::from(rng.below(u64::MAX) + 1));
            tokio::spawn(async move {
                let mut rival = actor(&node).await;
                for _ in 0..ROUNDS {
                    spin(&mut rng);
                    let _ = register(rival, &registry, "key", 0).await;
                    spin(&mut rng);
                    if rng.below(2) == 0 {
                        let names = registry.clone();
                        within(rival, move |ctx| names.unregister(ctx, &"key")).await;
                    } else {
                        kill(&node, rival).await;
                        rival = actor(&node).await;
                    }
                }
                kill(&node, rival).await;
            })
        })
        .collect();
    for rival in rivals {
        rival.await.unwrap();
    }
    let mut holder = None;
    let events = received(listener).await;
    assert!(events.len() as u64 > ROUNDS);
    for event in events {
        match event {
            Received::Event(RegistryEvent::Registered { process, .. }) => {
                assert_eq!(holder.replace(process), None, "told of a holder before its predecessor's end");
            }
            Received::Event(
                RegistryEvent::Unregistered { process, .. } | RegistryEvent::Down { process, .. },
            ) => {
                assert_eq!(holder.take(), Some(process));
            }
            other => panic!("{other:?}"),
        }
    }
    assert_eq!(holder, None);
}
