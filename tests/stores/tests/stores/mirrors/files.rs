//! The file of a mirror, through deploys, damage and erasures.

use std::{fs, sync::atomic::Ordering::SeqCst};

use throng::{mirror::Mirror, prelude::*, readiness};
use throng_test_support::{HANG, Log, eventually, until};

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
    for line in
        ["building the mirror", "a row function has changed", "a version has changed", "journal lacks"]
    {
        assert_eq!(log.lines_with(line).len(), 1, "{line}: {}", log.text());
    }
}

#[tokio::test]
async fn u85_another_schema_and_damage_replace_the_file_and_readiness_waits_for_it() {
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
async fn u85_a_file_of_version_1_is_kept() {
    let site = Site::new(Kind::Memory).await;
    fs::write(site.folder.join("desk.sqlite"), include_bytes!("version-1.sqlite")).unwrap();
    let backend = Observed::default();
    backend.is_down.store(true, SeqCst);
    let desk = Desk::start(&backend.open(&site.nodes[0]), &site.folder).await;
    let found = desk.mirror.query::<u32>("SELECT ticket FROM words(search_words('lodz 退款', 'acme'))", ());
    assert_eq!(*found.allow_stale().timeout(HANG).all().await.unwrap(), [1]);
    backend.is_down.store(false, SeqCst);
    assert!(desk.titles().await.is_empty());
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
    for part in 0..6 {
        desk.comment(1, part * 500..(part + 1) * 500, "old").await;
    }
    desk.mirror.catch_up().await.unwrap();
    let changed = Mirror::builder("desk", SCHEMA)
        .states(&desk.tickets, |id, ticket, rows| rows.insert("tickets", (id, &ticket.org, &ticket.title)))
        .items(&desk.tickets, &COMMENTS, |id, number, (org, body), rows| {
            rows.insert("words", (id, number, org, if *number == 2_999 { "new" } else { body }));
        });
    desk.replace_mirror(changed).await;
    assert_eq!(desk.search("new").await, [1]);
}
