//! Upgrades from the released help desk, and rollbacks to it.
//!
//! Its store has a write buffer, saved checksums, a continuous backup, a mirror, stored files and a layout.

use std::fs;

use throng_test_support::{Postgres, released_program, released_version};

use super::machines::{Machines, RELEASE as CURRENT, recipe, until};
use super::tenant::Tenant;
use super::{BACKUPS, audit, begin_import, finish_import, grow};

/// The old tickets of one import.
const TICKETS: u64 = 300;
/// The data then exceeds the cache, and so gets saved checksums.
const SMALL_CACHE_BYTES: usize = 256 << 10;

#[tokio::test]
#[ignore = "needs Mailpit and the released programs"]
async fn one_voter_opens_whole_after_an_upgrade_and_a_rollback() {
    let mut machines = Machines::set_up(1).await;
    machines.environment.push(("DESK__STORE__OPTIONS__CACHE_BYTES_MAX", SMALL_CACHE_BYTES.to_string()));
    let company = start_release(&machines).await;
    let checksums = machines.path("data/desk-1/replica-checksums.redb");
    until("a checkpoint has saved checksums", async || checksums.exists()).await;
    replace_during_imports(&machines, &company).await;
}

/// There the journal, which the mirror follows, is a table.
#[tokio::test]
#[ignore = "needs Mailpit, PostgreSQL and the released programs"]
async fn a_store_in_postgres_opens_whole_after_an_upgrade_and_a_rollback() {
    let server = Postgres::start().await;
    let mut machines = Machines::set_up(1).await;
    machines.environment.push(("DESK__STORE__URL", server.url()));
    replace_during_imports(&machines, &start_release(&machines).await).await;
}

#[tokio::test]
#[ignore = "needs Mailpit and the released programs"]
async fn a_continuous_backup_is_continued_and_restored_whole_after_an_upgrade() {
    continue_backup_and_restore(&[CURRENT], "throng").await;
}

#[tokio::test]
#[ignore = "needs Mailpit and the released programs"]
async fn a_continuous_backup_is_continued_and_restored_whole_after_a_rollback() {
    continue_backup_and_restore(&[CURRENT, &released("desk")], &released("throng")).await;
}

#[tokio::test]
#[ignore = "needs two idle processors, Mailpit and the released programs"]
async fn three_nodes_are_upgraded_in_turn_and_rolled_back_while_agents_work() {
    let machines = Machines::set_up(3).await;
    let company = start_release(&machines).await;
    grow(&machines, 1..3, &released("desk")).await;
    for desk in [CURRENT, &released("desk")] {
        company.work_during(machines.deploy(desk)).await;
        audit(&machines, &company, TICKETS).await;
    }
    assert_eq!(mirror_builds(&machines), 6);
}

/// No setting names the voters or the second shard: only the store's layout has them.
#[tokio::test]
#[ignore = "needs two idle processors, Mailpit and the released programs"]
async fn a_grown_layout_opens_whole_after_an_upgrade_and_a_rollback() {
    let machines = Machines::set_up(6).await;
    let company = start_release(&machines).await;
    grow(&machines, 1..6, &released("desk")).await;
    for desk in [CURRENT, &released("desk")] {
        company.handle_ticket().await;
        machines.kill_all();
        machines.start_all(0..6, desk).await;
        let shards = machines.run("throng store shards").await;
        assert!(shards.contains("512 on s2-"), "{shards}");
        audit(&machines, &company, TICKETS).await;
    }
}

/// Starts the first node of the release, and imports tickets.
async fn start_release(machines: &Machines) -> Tenant<'_> {
    machines.start(0, &released("desk")).await;
    let company = Tenant::sign_up(machines, "company").await;
    begin_import(&company, 0..TICKETS).await;
    finish_import(&company, TICKETS).await;
    company
}

/// Each program is killed when it has stored the file of an import. The next program reads that file.
async fn replace_during_imports(machines: &Machines, company: &Tenant<'_>) {
    let mut old_tickets = TICKETS;
    for desk in [CURRENT, &released("desk")] {
        company.handle_ticket().await;
        begin_import(company, old_tickets..old_tickets + TICKETS).await;
        old_tickets += TICKETS;
        machines.kill_all();
        machines.start(0, desk).await;
        finish_import(company, TICKETS).await;
        audit(machines, company, old_tickets).await;
    }
    assert_eq!(mirror_builds(machines), 2);
}

/// Each program adds points to the backup of the release. The last one runs on the restored store.
async fn continue_backup_and_restore(desks: &[&str], throng: &str) {
    let machines = Machines::set_up(1).await;
    let company = start_release(&machines).await;
    back_up_a_ticket(&machines, &company).await;
    for desk in desks {
        machines.kill_all();
        machines.start(0, desk).await;
        back_up_a_ticket(&machines, &company).await;
    }
    machines.lose_disk();
    let restore = recipe(BACKUPS, "throng store restore").replace("--at \"yesterday 14:05\"", "");
    machines.run(&restore.replacen("throng", throng, 1)).await;
    machines.start(0, desks[desks.len() - 1]).await;
    audit(&machines, &company, TICKETS).await;
}

/// Handles a ticket, and waits for a restore point that has it with its comment.
async fn back_up_a_ticket(machines: &Machines, company: &Tenant<'_>) {
    let subject = company.handle_ticket().await;
    until("the ticket is in the backup", async || {
        machines.run(r#"throng store export point --from "$URL" --key ~/backup.key"#).await;
        let tickets = fs::read_to_string(machines.path("point/states/tickets.jsonl")).unwrap_or_default();
        fs::remove_dir_all(machines.path("point")).unwrap();
        tickets.lines().any(|line| line.contains(&subject) && line.contains(r#""comments":1"#))
    })
    .await;
}

/// A node that cannot use its mirror's file builds a new one. The upgrade changes the file in place, and
/// the release builds it again for its own schema.
fn mirror_builds(machines: &Machines) -> usize {
    fs::read_to_string(machines.path("log")).unwrap().matches("building the mirror").count()
}

fn released(name: &str) -> String {
    released_program(&released_version(), name).display().to_string()
}
