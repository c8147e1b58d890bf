//! Programs that share a store without distributing their `Durable`, and a link that falls silent (U17, U19).

use super::{journal::Step::*, *};

#[tokio::test(start_paused = true)]
async fn u17_only_the_program_with_the_requests_delivers_the_timers_and_another_takes_over() {
    let (mut cluster, data, runs) = (SimulatedCluster::new(), MemoryBackend::new(), Runs::default());
    let mut programs = Vec::new();
    for name in NODES {
        let (node, runs) = (cluster.start(name).await, runs.clone());
        let journals: Durable<Journal, String> =
            Durable::with_args("alone", &Store::new(&node, data.clone()), move |_| runs.clone());
        node.start(&journals).await.unwrap();
        programs.push(journals);
    }
    let mail = || vec![Schedule(59 * SECOND, vec![Note, Sleep(2 * SECOND)])];
    for key in keys(30) {
        programs[1].via(key).run(mail()).await.unwrap();
    }
    for round in 0..4 {
        sleep(20 * SECOND).await;
        for key in keys(30) {
            programs[1].via(key).perform(vec![Add(round)]).unwrap();
        }
    }
    for key in keys(30) {
        assert_eq!(programs[1].via(key).entries().await.unwrap(), [0, 1, 2, 3]);
    }
    assert_eq!(runs.nodes(), ["b"; 30]);

    programs[1].via("last".to_owned()).run(vec![Schedule(SECOND, vec![Note])]).await.unwrap();
    sleep(SECOND / 2).await;
    cluster.crash("b").await;
    sleep(70 * SECOND).await;
    assert_eq!(runs.nodes().len(), 31);
}

#[tokio::test(start_paused = true)]
async fn u19_a_call_passes_a_third_host_before_the_cluster_has_given_up_a_silent_link() {
    let fixture = JournalCluster::start().await;
    let key = fixture.key_of("b");
    fixture.cluster.cut("a", "b");
    for number in 0..5 {
        fixture.via("a", &key).run(vec![Add(number), Note]).timeout(3 * SECOND).await.unwrap();
    }
    assert_eq!(fixture.runs.nodes(), ["b"; 5]);
}

#[tokio::test(start_paused = true)]
async fn u19_calls_reach_a_singleton_whose_link_to_the_caller_is_cut() {
    let fixture = JournalCluster::start().await;
    let (singletons, holder) = fixture.start_singletons().await;
    let caller = NODES.into_iter().find(|name| *name != holder).unwrap();
    fixture.cluster.cut(caller, &holder);
    for number in 0..100 {
        singletons[caller].run(vec![Add(number)]).timeout(3 * SECOND).await.unwrap();
        sleep(200 * MILLISECOND).await;
    }
    assert_eq!(singletons[caller].entries().await.unwrap(), Vec::from_iter(0..100));
}
