//! A mirror equals its store, on each back end and through moves.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::atomic::Ordering::SeqCst,
    time::Duration,
};

use throng::{prelude::*, store::shards::RebalanceOptions};
use throng_durable::__private::Journals;
use throng_shard_tests::servers::open_sharded;
use throng_test_support::{HANG, Log, Rng};
use tokio::time::sleep;

use super::desk::*;
use crate::site::{Kind, Site};

on_back_ends!([memory, folder, one_voter, voters, postgres, memory_shards, server_shards]: u86_a_query_on_another_node_sees_each_answered_call);

/// The title and the comments of each ticket.
#[derive(Default)]
struct Model(BTreeMap<u32, (String, BTreeSet<u32>)>);

impl Model {
    async fn change(&mut self, desk: &Desk, rng: &mut Rng) {
        let id = rng.below(12);
        let ticket = desk.tickets.via(id);
        match (self.0.get_mut(&id), rng.below(8)) {
            (Some(_), step @ (0 | 1)) => {
                self.0.remove(&id);
                if step == 0 {
                    ticket.discard().timeout(HANG).await.unwrap()
                } else {
                    desk.tickets.erase(&id).await.unwrap()
                }
            }
            (Some((_, comments)), 2..6) => {
                let [added, removed] = [rng.below(4), rng.below(4)];
                comments.insert(added);
                comments.remove(&removed);
                ticket
                    .comment(vec![(added, Some("text".into())), (removed, None)])
                    .timeout(HANG)
                    .await
                    .unwrap();
            }
            _ => {
                let title = rng.below(1_000).to_string();
                desk.edit(id, "acme", &title).await;
                self.0.entry(id).or_default().0 = title;
            }
        }
    }

    async fn check(&self, desk: &Desk) {
        let sql = "SELECT id, title, json_group_array(number) FILTER (WHERE number NOT NULL)
            FROM tickets FULL JOIN words ON ticket = id GROUP BY tickets.rowid ORDER BY id";
        let expected = self.0.clone().into_iter().map(|(id, (title, comments))| (id, title, comments));
        assert_eq!(desk.select::<(u32, String, BTreeSet<u32>)>(sql, ()).await, Vec::from_iter(expected));
    }
}

async fn u86_a_query_on_another_node_sees_each_answered_call(kind: Kind) {
    let site = Site::new(kind).await;
    let mut rng = Rng::new("u86_a_query");
    let writer = Desk::start(&site.stores[0], &site.folder.join("first")).await;
    let mut reader = Desk::without_processes(&site.stores[1], &site.folder.join("second")).await;
    let mut model = Model::default();
    for step in 0..60 * crate::scale() {
        if step % 20 == 10 {
            reader.stop_mirror().await;
            model.change(&writer, &mut rng).await;
            reader.restart_mirror().await;
        }
        model.change(&writer, &mut rng).await;
        model.check(&reader).await;
    }
    model.check(&writer).await;
    model.check(&Desk::without_processes(&site.stores[2], &site.folder.join("new")).await).await;
}

#[tokio::test(start_paused = true)]
async fn u84_shards_join_and_leave_without_a_comparison() {
    let (log, _guard) = Log::capture();
    let shards: [Observed; 3] = Default::default();
    let open = async |name| {
        let node = Node::new(name);
        let store = open_sharded(shards.each_ref().map(|shard| shard.open(&node))).await;
        node.start(&store).await.unwrap();
        store
    };
    let writer = Desk::start(&open("a").await, Path::new("unused")).await;
    let reader = Desk::without_processes(&open("b").await, Path::new("unused")).await;
    let mut rng = Rng::new("u84_shards");
    let mut model = Model::default();
    model.change(&writer, &mut rng).await;
    model.check(&reader).await;
    let sharding = writer.store.sharding().unwrap();
    for options in [RebalanceOptions::default(), RebalanceOptions::retiring("two")] {
        sharding.start(&options).await.unwrap();
        let mut changes = 0;
        while changes < 30 || sharding.progress().await.unwrap().is_some() {
            model.change(&writer, &mut rng).await;
            model.check(&reader).await;
            changes += 1;
            // The mover needs time on the paused clock.
            sleep(Duration::from_millis(50)).await;
        }
    }
    model.check(&reader).await;
    assert!(
        log.text().contains("building the mirror") && !log.text().contains("comparing"),
        "{}",
        log.text()
    );

    shards[1].is_down.store(true, SeqCst);
    model.check(&reader).await;
    shards[2].is_down.store(true, SeqCst);
    let count = reader.mirror.query::<usize>("SELECT count(*) FROM tickets", ());
    assert_fails(count.all().await, r#"shard "three": its cable is cut"#);
    assert_fails(reader.mirror.catch_up().await, "its cable is cut");
    assert_eq!(count.allow_stale().all().await.unwrap()[0], model.0.len());
}

#[tokio::test(start_paused = true)]
async fn u84_a_mirror_that_is_far_behind_misses_no_key_of_a_new_shard() {
    let shards: [Observed; 3] = Default::default();
    let node = Node::new("a");
    let store = open_sharded(shards.each_ref().map(|shard| shard.open(&node))).await;
    node.start(&store).await.unwrap();
    let desk = Desk::start(&store, Path::new("unused")).await;
    desk.edit(0, "acme", "first").await;
    let mut journals = Journals::new(&store, vec!["tickets".into()], Default::default());
    journals.read().await.unwrap();
    desk.flood_journal(1).await;
    store.sharding().unwrap().rebalance(&RebalanceOptions::default()).await.unwrap();
    for id in 1..10 {
        desk.edit(id, "acme", "later").await;
    }
    // The next read includes the spare shards.
    sleep(Duration::from_secs(10)).await;
    let mut keys = Vec::new();
    for _ in 0..3 {
        keys.extend(journals.read().await.unwrap().keys.into_iter().map(|(_, key)| key));
    }
    assert!((1..10).all(|id| keys.contains(&format!("tickets\0{id}").into_bytes())));
}

#[tokio::test(start_paused = true)]
async fn u82_many_items_arrive_and_go_with_their_process_without_a_scan() {
    let backend = Observed::default();
    let mut desk = Desk::start(&backend.open(&Node::new("a")), Path::new("unused")).await;
    desk.mirror.catch_up().await.unwrap();
    backend.item_scans.store(0, SeqCst);
    desk.comment(1, 0..2_100, "old").await;
    desk.comment(10, [0], "old").await;
    assert_eq!(desk.search("old").await.len(), 2_101);
    assert_eq!(backend.item_scans.load(SeqCst), 0);
    desk.restart_mirror().await;
    assert_eq!(desk.search("old").await.len(), 2_101);

    desk.tickets.via(1).discard().await.unwrap();
    desk.comment(1, [0], "new").await;
    assert_eq!([desk.search("old").await, desk.search("new").await], [[10], [1]]);
}
