//! A status without a warning means that a restore would work.

use std::{fs, time::Duration};

use throng::prelude::*;
use throng_backup::BackupOptions;
use throng_durable::{MemoryBackend, Store};
use throng_test_support::{Log, eventually, soon};

use super::support::*;
use crate::store_command::{
    nodes::Nodes,
    support::{Place, reserve_seat},
};

#[tokio::test]
async fn u103_a_shorter_retention_warns_and_deletes_nothing_at_first() {
    let (log, _guard) = Log::capture();
    let place = Place::new("shorter");
    let options = options(&place).await.with(|options| options.base_interval = 2 * options.interval);
    let store = place.open(&place.node().await, "data").await;
    let uploader = start(&store, &options).await;
    mark(&store).await;
    eventually("there are several bases", || objects(&place, &store).len() > 5).await;
    stop(&store, uploader).await;
    let before = objects(&place, &store);

    start(&store, &options.with(|options| options.retention = options.interval)).await;
    eventually("there are further bases", || {
        !before[0].exists() || objects(&place, &store).len() > before.len() + 8
    })
    .await;
    assert!(before.iter().all(|object| object.exists()));
    for text in ["was shortened from 14.0 to 0.0 days", "`m` means minutes"] {
        assert!(warning(&store).contains(text) && log.text().contains(text), "{}", warning(&store));
    }
}

#[tokio::test(start_paused = true)]
async fn u103_a_machine_whose_clock_is_a_month_ahead_deletes_nothing() {
    const DAY: Duration = Duration::from_hours(24);
    let place = Place::new("ahead");
    let options = options(&place).await.with(|options| options.interval = Duration::from_hours(1));
    let node = Node::new("shop");
    let store = place.open(&node, "data").await;
    start(&store, &options).await;
    for _ in 0..3 * 24 {
        pass_an_hour().await;
    }
    let before = objects(&place, &store);
    node.clock().set_skew(30 * DAY.as_micros() as i64);
    for _ in 0..5 {
        // That clock also dates the files.
        let newest = fs::File::open(objects(&place, &store).pop().unwrap()).unwrap();
        newest.set_modified(node.clock().system_time()).unwrap();
        pass_an_hour().await;
    }
    assert!(before.len() > 70 && before.iter().all(|object| object.exists()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn u77_all_nodes_alert_while_one_has_another_key_or_place() {
    let mut nodes = Nodes::new("differing");
    let options = options(&nodes.place).await;
    nodes.start("abc", "abc").await;
    let [a, b, c] = ["a", "b", "c"].map(|name| nodes.get(name).store.clone());
    for store in [&a, &b] {
        soon("the store serves", store.wait_until_available()).await;
        start(store, &options).await;
        mark(store).await;
    }
    let other_key = BackupOptions::new(&options.url, nodes.place.answer("keygen other").await);
    let other_place = BackupOptions::new(nodes.place.0.to_str().unwrap(), &options.public_key);
    for (other, text) in
        [(other_key, "another `backup.public_key` than c"), (other_place, "c would back up to")]
    {
        let process = start(&c, &other.with(|other| other.interval = options.interval)).await;
        for store in [&a, &b, &c] {
            warned(store, text).await;
            assert!(is_alarming(store));
        }
        stop(&c, process).await;
    }
    start(&c, &options).await;
    eventually("the alerts end", || [&a, &b, &c].into_iter().all(|store| !is_alarming(store))).await;
}

#[tokio::test]
async fn u76_a_mount_point_without_its_disk_is_an_outage_until_the_advice_is_followed() {
    let place = Place::new("unmounted");
    let options = options(&place).await;
    let store = place.open(&place.node().await, "data").await;
    let uploader = start(&store, &options).await;
    mark(&store).await;
    fs::rename(place.0.join("backups"), place.0.join("disk")).unwrap();
    fs::create_dir(place.0.join("backups")).unwrap();
    reserve_seat(&store).await;
    eventually("it is noticed", || warning(&store).contains("mkdir") || !place.names("backups").is_empty())
        .await;
    // A restart, also with another key, changes nothing.
    stop(&store, uploader).await;
    let key = place.answer("keygen second").await;
    let options = options.with(|options| options.public_key += &key);
    start(&store, &options).await;
    assert!(place.names("backups").is_empty());
    let advice = warned(&store, "mkdir").await;
    assert!(place.names("backups").is_empty());

    fs::create_dir(advice.split_once("`mkdir ").unwrap().1.split('`').next().unwrap()).unwrap();
    assert_eq!(backed_up(&place, &options, &mark(&store).await).await, stored(&store).await);

    // Heartbeats show a change of the disk once they are regular. Otherwise only the hourly check does.
    let heartbeat = || fs::read(place.0.join(format!("backups/{}/heartbeat", store.id()))).ok();
    for _ in 0..3 {
        let last = heartbeat();
        eventually("there is a further heartbeat", || heartbeat() != last).await;
    }
    // The first disk returns, without an outage and without the last base.
    fs::rename(place.0.join("backups"), place.0.join("below")).unwrap();
    fs::rename(place.0.join("disk"), place.0.join("backups")).unwrap();
    let bases =
        || objects(&place, &store).into_iter().filter(|path| path.to_str().unwrap().contains("_base_"));
    eventually("there is a new base", || bases().count() > 1).await;
    assert_eq!(backed_up(&place, &options, &mark(&store).await).await, stored(&store).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn u104_a_voter_that_was_rolled_back_alerts_after_its_first_point() {
    let mut nodes = Nodes::new("rolled-back");
    let options = options(&nodes.place).await;
    for run in ["before the snapshot", "after it", "on the snapshot"] {
        nodes.start("a", "a").await;
        let store = nodes.get("a").store.clone();
        soon("the store serves", store.wait_until_available()).await;
        let uploader = start(&store, &options).await;
        for _ in 0..3 {
            mark(&store).await;
            reserve_seat(&store).await;
        }
        if run == "on the snapshot" {
            warned(&store, "cloned or rolled back").await;
        }
        assert_eq!(is_alarming(&store), run == "on the snapshot");
        stop(&store, uploader).await;
        nodes.stop("a").await;
        if run == "before the snapshot" {
            clone_folder(&nodes.place, "a", "snapshot");
        } else if run == "after it" {
            fs::remove_dir_all(nodes.place.0.join("a")).unwrap();
            clone_folder(&nodes.place, "snapshot", "a");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn u76_a_write_between_the_stops_of_two_voters_is_in_the_last_point() {
    for (test, order) in [("uploader-first", ["a", "b"]), ("uploader-last", ["c", "b"])] {
        let mut nodes = Nodes::new(test);
        // No further interval passes during the test.
        let options = options(&nodes.place).await.with(|options| options.interval = Duration::from_hours(1));
        nodes.start("abc", "abc").await;
        nodes.wait_until_connected("abc").await;
        let mut processes = Vec::new();
        for name in ["a", "b", "c"] {
            let store = &nodes.get(name).store;
            processes.push((name, start(store, &options).await));
            eventually("the base is whole", || status(store).restorable.is_some()).await;
        }
        let mut expected = Contents::new();
        for name in order {
            let store = nodes.get(name).store.clone();
            if name == "b" {
                eventually("a voter is missed", || store.replication().unwrap().spare_voters == 0).await;
                soon("the store serves", store.wait_until_available()).await;
                reserve_seat(&store).await;
                expected = stored(&store).await;
            }
            stop(&store, processes.iter().find(|(own, _)| *own == name).unwrap().1).await;
            nodes.stop(name).await;
        }
        assert_eq!(backed_up(&nodes.place, &options, "latest").await, expected, "{test}");
    }
}

#[tokio::test]
async fn u77_a_store_with_one_point_a_day_says_so() {
    let place = Place::new("daily");
    let store = Store::new(&Node::new("shop"), MemoryBackend::new());
    start(&store, &options(&place).await).await;
    warned(&store, "only one restore point a day").await;
}
