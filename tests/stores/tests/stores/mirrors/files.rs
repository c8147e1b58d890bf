//! The file of a mirror, through deploys, damage and erasures.

use std::{fs, path::Path, sync::atomic::Ordering::SeqCst, time::Duration};

use futures_util::{FutureExt, future::join_all};
use throng::{mirror::Mirror, prelude::*, readiness};
use throng_test_support::{HANG, Log, Rng, eventually, until};

use super::desk::*;
use crate::site::{Kind, Site};

async fn start() -> (Site, Observed, Desk) {
    let site = Site::new(Kind::Memory).await;
    let backend = Observed::default();
    let desk = Desk::start(&backend.open(&site.nodes[0]), &site.folder).await;
    desk.edit(1, "acme", "first").await;
    desk.mirror.catch_up().await.unwrap();
    (site, backend, desk)
}

#[tokio::test]
async fn u84_a_changed_function_and_a_gap_are_corrected_before_the_first_query() {
    let (log, _guard) = Log::capture();
    let (_site, _, mut desk) = start().await;
    let changed = Mirror::builder("desk", SCHEMA)
        .states(&desk.tickets, |id, ticket, rows| {
            rows.insert("tickets", (id, (), ticket.title.to_uppercase()))
        })
        .items(&desk.tickets, &COMMENTS, |_, _, _, _| {});
    desk.replace_mirror(changed).await;
    assert_eq!(desk.titles().await, ["FIRST"]);
    desk.replace_mirror(definition(SCHEMA, &desk.tickets).version(2)).await;
    assert_eq!(desk.titles().await, ["first"]);

    desk.stop_mirror().await;
    desk.tickets.erase(&1).await.unwrap();
    desk.edit(2, "acme", "second").await;
    desk.flood_journal(10).await;
    desk.replace_mirror(definition(SCHEMA, &desk.tickets).version(2)).await;
    assert_eq!(desk.titles().await, ["second"]);
    for (line, count) in [("building the mirror", 1), ("the program has changed", 2), ("journal lacks", 1)] {
        assert_eq!(log.lines_with(line).len(), count, "{line}: {}", log.text());
    }
}

#[tokio::test]
async fn u85_a_changed_table_and_a_damaged_file_are_built_again_and_readiness_waits_for_it() {
    let (site, backend, mut desk) = start().await;
    let path = site.folder.join("desk.sqlite");
    backend.is_down.store(true, SeqCst);
    desk.replace_mirror(definition(&SCHEMA.replace("org", "tenant"), &desk.tickets)).await;
    assert_eq!(readiness::failing(&site.nodes[0]), ["mirror desk"]);
    backend.is_down.store(false, SeqCst);
    assert_eq!(desk.select::<String>("SELECT tenant FROM tickets", ()).await, ["acme"]);
    assert!(readiness::failing(&site.nodes[0]).is_empty());

    for kept_bytes in [0, 5 * 4_096] {
        site.nodes[0].stop(desk.server, Exit::Shutdown, Some(HANG)).await.unwrap();
        eventually("the file is closed", || !site.folder.join("desk.sqlite-wal").exists()).await;
        let mut bytes = fs::read(&path).unwrap();
        bytes[kept_bytes..].fill(7);
        fs::write(&path, bytes).unwrap();
        desk.restart_mirror().await;
        let titles = desk.mirror.query::<String>("SELECT title FROM tickets", ());
        until("the file is replaced", async || {
            titles.all().await.map(|titles| assert_eq!(*titles, ["first"])).is_ok()
        })
        .await;
    }
    fs::remove_file(&path).unwrap();
    desk.edit(1, "acme", "second").await;
    assert_eq!(desk.titles().await, ["second"]);
}

#[tokio::test]
async fn u87_a_query_that_was_quick_does_not_block_its_caller_when_it_is_slow() {
    let (_site, _, desk) = start().await;
    let sql = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ?) SELECT count(*) FROM n";
    let count = |rows: i64| desk.mirror.query::<i64>(sql, rows).allow_stale().timeout(HANG);
    let make_quick = async || {
        for _ in 0..100 {
            assert_eq!(count(1).one().await.unwrap(), 1);
        }
    };
    make_quick().await;
    assert_eq!(count(100_000).one().await.unwrap(), 100_000);
    make_quick().await;
    assert!(count(i64::MAX).one().now_or_never().is_none());
}

#[tokio::test]
async fn u85_a_file_of_version_1_is_kept() {
    opens_without_its_store(include_bytes!("version-1.sqlite")).await;
}

#[tokio::test]
async fn u85_a_file_of_version_2_is_kept() {
    opens_without_its_store(include_bytes!("version-2.sqlite")).await;
}

async fn opens_without_its_store(file: &[u8]) {
    let site = Site::new(Kind::Memory).await;
    fs::write(site.folder.join("desk.sqlite"), file).unwrap();
    let backend = Observed::default();
    backend.is_down.store(true, SeqCst);
    let desk = Desk::start(&backend.open(&site.nodes[0]), &site.folder).await;
    let found = desk.mirror.query::<u32>("SELECT ticket FROM words(search_words('lodz 退款', 'acme'))", ());
    assert_eq!(*found.allow_stale().timeout(HANG).all().await.unwrap(), [1]);
    backend.is_down.store(false, SeqCst);
    assert!(desk.titles().await.is_empty());
}

/// A build would give the rows the rowids 1 and 2.
#[tokio::test]
async fn u85_a_deploy_builds_only_what_has_changed_and_the_same_program_reads_nothing() {
    let (_site, backend, mut desk) = start().await;
    desk.edit(2, "acme", "second").await;
    desk.tickets.via(1).discard().await.unwrap();
    desk.mirror.catch_up().await.unwrap();
    desk.edit(1, "acme", "edited").await;
    desk.comment(1, [0], "text").await;
    let rowids = async |desk: &Desk| desk.select::<u32>("SELECT rowid FROM tickets ORDER BY id", ()).await;
    assert_eq!(rowids(&desk).await, [3, 2]);

    backend.item_scans.store(0, SeqCst);
    let indexed = format!("-- A comment\n{SCHEMA} CREATE INDEX by_id ON tickets (id);")
        .replace("org TEXT", "org\tTEXT");
    for schema in [SCHEMA, &indexed] {
        desk.replace_mirror(definition(schema, &desk.tickets)).await;
        assert_eq!(rowids(&desk).await, [3, 2]);
    }
    assert_eq!(desk.select::<u32>("SELECT id FROM tickets INDEXED BY by_id WHERE id = 2", ()).await, [2]);
    assert_eq!(backend.item_scans.load(SeqCst), 0);

    // The new table comes first among the names.
    let with_table = definition(&format!("{SCHEMA} CREATE TABLE authors (org TEXT)"), &desk.tickets)
        .states(&desk.tickets, |_, ticket, rows| rows.insert("authors", &ticket.org));
    desk.replace_mirror(with_table).await;
    assert_eq!(desk.select::<u32>("SELECT count(*) FROM authors", ()).await, [2]);
    assert_eq!((rowids(&desk).await, desk.search("text").await), (vec![3, 2], vec![1]));

    let without_items = Mirror::builder("desk", SCHEMA)
        .states(&desk.tickets, |id, ticket, rows| rows.insert("tickets", (id, &ticket.org, &ticket.title)));
    desk.replace_mirror(without_items).await;
    assert_eq!((rowids(&desk).await, desk.search("text").await), (vec![3, 2], vec![]));
    desk.tickets.erase(&1).await.unwrap();
    assert_eq!(desk.titles().await, ["second"]);
}

#[tokio::test(start_paused = true)]
async fn u86_a_query_waits_for_a_start_that_takes_longer_than_its_timeout() {
    let backend = Observed::default();
    let mut desk = Desk::start(&backend.open(&Node::new("a")), Path::new("unused")).await;
    desk.comment(1, 0..2_100, "text").await;
    backend.is_slow.store(true, SeqCst);
    desk.restart_mirror().await;
    let count = desk.mirror.query::<u32>("SELECT count(*) FROM words", ());
    assert_fails(count.clone().timeout(Duration::from_secs(1)).all().await, "being built");
    assert_eq!(*count.all().await.unwrap(), [2_100]);
}

/// SQLite leaves copies of the rows that it has moved between pages.
#[tokio::test]
async fn u90_none_of_many_erased_addresses_stays_in_the_file() {
    let (site, _, mut desk) = start().await;
    let schema = "CREATE TABLE people (address TEXT); CREATE INDEX people_address ON people (address)";
    let mirror = Mirror::builder("desk", schema).states(&desk.tickets, |_, ticket, rows| {
        for address in ticket.title.split(' ') {
            rows.insert("people", address);
        }
    });
    desk.replace_mirror(mirror).await;
    let mut rng = Rng::new("u90_none_of_many");
    for id in 0..60 {
        let domain = if id % 2 == 0 { "erased" } else { "kept" };
        let addresses = Vec::from_iter((0..60).map(|_| format!("{}@{domain}.example", rng.below(u64::MAX))));
        desk.edit(id, "acme", &addresses.join(" ")).await;
        desk.mirror.catch_up().await.unwrap();
    }
    desk.stop_mirror().await;
    let ids = Vec::from_iter((0..60).step_by(2));
    join_all(ids.iter().map(|id| desk.tickets.erase(id)))
        .await
        .into_iter()
        .collect::<Result<(), _>>()
        .unwrap();
    desk.store.node().start(&desk.mirror).await.unwrap();
    desk.mirror.catch_up().await.unwrap();
    let count = |part: &str| {
        let files = fs::read_dir(&site.folder).unwrap().map(|file| fs::read(file.unwrap().path()).unwrap());
        files.map(|bytes| String::from_utf8_lossy(&bytes).matches(part).count()).sum::<usize>()
    };
    eventually("the bytes are gone", || count("@erased") == 0).await;
    let sorted = "SELECT count(*) FROM people INDEXED BY people_address WHERE address > ''";
    assert_eq!(desk.select::<u32>(sorted, ()).await, [1_800]);
}

#[tokio::test]
async fn u90_the_bytes_of_erased_rows_leave_all_files() {
    let (site, _, desk) = start().await;
    let has_secret = || {
        let mut files =
            fs::read_dir(&site.folder).unwrap().map(|file| fs::read(file.unwrap().path()).unwrap());
        files.any(|bytes| String::from_utf8_lossy(&bytes).contains("ecret"))
    };
    for id in 2..30 {
        let text = if id == 9 { "secret" } else { "public" };
        desk.edit(id, text, text).await;
        desk.comment(id, 0..5, text).await;
        desk.mirror.catch_up().await.unwrap();
    }
    assert!(has_secret());
    desk.tickets.erase(&9).await.unwrap();
    assert_eq!(desk.search("secret").await, [0_u32; 0]);
    eventually("the bytes are gone", || !has_secret()).await;
}

#[tokio::test]
async fn u84_a_function_that_differs_for_one_late_item_is_noticed_before_the_first_query() {
    let (_site, _, mut desk) = start().await;
    // Release 0.1.4 waited for the first 100,000 values.
    const PARTS: u32 = 210;
    for part in 0..PARTS {
        desk.comment(1, part * 500..(part + 1) * 500, "old").await;
    }
    desk.mirror.catch_up().await.unwrap();
    let changed = Mirror::builder("desk", SCHEMA)
        .states(&desk.tickets, |id, ticket, rows| rows.insert("tickets", (id, &ticket.org, &ticket.title)))
        .items(&desk.tickets, &COMMENTS, |id, number, (org, body), rows| {
            rows.insert("words", (id, number, org, if *number == PARTS * 500 - 1 { "new" } else { body }));
        });
    desk.replace_mirror(changed).await;
    assert_eq!(desk.search("new").await, [1]);
}

#[tokio::test]
async fn u85_a_table_of_constants_follows_its_schema() {
    let (_site, _, mut desk) = start().await;
    for number in [1, 2] {
        let schema = format!("{SCHEMA} CREATE TABLE constants AS SELECT {number} AS n");
        desk.replace_mirror(definition(&schema, &desk.tickets)).await;
        assert_eq!(desk.select::<u8>("SELECT n FROM constants", ()).await, [number]);
    }
}
