//! The stored form of shards, version 1.
//!
//! The fixture has two shards in the middle of a move, with notes, a receipt and an item in an outbox.
//! Each line has a shard, a space, a revision, a key and a value. Never change the file.

use std::{future::ready, time::Duration};

use throng::store::backend::*;
use tokio::time::sleep;

use super::{
    contents::{KEYS, processes, read_carts},
    site::Site,
};

struct Pages(Vec<SnapshotPage>);

impl Snapshot for Pages {
    fn next_page(&mut self) -> BackendFuture<'_, Option<SnapshotPage>> {
        Box::pin(ready(Ok(self.0.pop())))
    }
}

fn from_hex(text: &str) -> Vec<u8> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap()).collect()
}

fn page_of(line: &'static str) -> SnapshotPage {
    let [_, name, revision, key, value] = Vec::from_iter(line.split(','))[..] else { panic!("{line}") };
    let space = if name.starts_with("throng.events.") { Space::with_feed(name) } else { Space::new(name) };
    let revision = Revision(revision.parse().unwrap());
    SnapshotPage {
        space,
        changes: vec![Change { key: from_hex(key), value: Some(from_hex(value)), revision }],
    }
}

#[tokio::test(start_paused = true)]
async fn z7_shards_of_version_1_open_and_finish_their_move_and_their_relay() {
    let site = Site::new(&["two"]);
    for (name, disk) in &site.0 {
        let lines = include_str!("shards-v1.csv").lines().filter(|line| line.starts_with(name));
        disk.data.import(Box::new(Pages(lines.map(page_of).collect()))).await.unwrap();
    }
    let program = site.program(1).await;
    let mut before = read_carts(&program.store).await;
    program.until_rebalanced().await;
    while program.sharding.status().await.unwrap().iter().any(|shard| shard.outbox > 0) {
        sleep(Duration::from_millis(100)).await;
    }
    let mut after = read_carts(&program.store).await;
    for contents in [&mut before, &mut after] {
        assert_eq!(contents.extract_if(.., |(space, _), _| space.name() == "throng.messages").count(), 2);
    }
    assert_eq!(before, after);
    let records = program.store.scan(&processes(), KeyRange::prefix([]), 100).await.unwrap();
    assert_eq!(Vec::from_iter(records.into_iter().map(|record| record.value)), [[1, 7]; KEYS as usize]);
    assert_eq!(program.sharding.status().await.unwrap()[1].slots["carts"].len(), 512);
}
