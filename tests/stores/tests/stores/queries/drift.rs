//! Indexes whose entries change without a new version of the index (U40, U54).

use std::time::Duration;

use throng::{
    durable::{MigrateError, Stored},
    queries::{AnyIndex, Index},
    store::Store,
};
use throng_test_support::Log;
use tokio::time::sleep;

use super::support::*;

const SETTLE_TIME: Duration = Duration::from_secs(10);

holder!(plain, String, const INDEXES: &[&dyn AnyIndex<Self>] = &[&PLAIN];);
holder!(lowercase, String, const INDEXES: &[&dyn AnyIndex<Self>] = &[&LOWERCASE];);
holder! {
    migrated, String,
    const INDEXES: &[&dyn AnyIndex<Self>] = &[&MIGRATED];
    const VERSION: u32 = 2;
    fn migrate(_: u32, stored: Stored<'_>) -> Result<String, MigrateError> {
        Ok(stored.decode::<String>()?.to_lowercase())
    }
}

const PLAIN: Index<plain::Holder, String> = Index::new("name", |name: &String| vec![(name.clone(), ())]);
const LOWERCASE: Index<lowercase::Holder, String> =
    Index::new("name", |name: &String| vec![(name.to_lowercase(), ())]);
const MIGRATED: Index<migrated::Holder, String> =
    Index::new("name", |name: &String| vec![(name.clone(), ())]);

/// Stores 300 names with a ready index. These keys have the name "Ann".
async fn fill(store: &Store, anns: &[u32]) {
    let names = Durable::<plain::Holder>::new("names", store);
    for key in 100..400 {
        seed_state(&names.via(key), 1, &(if anns.contains(&key) { "Ann" } else { "bob" }).to_owned()).await;
    }
    let host = store.node().start(&names).await.unwrap();
    assert_eq!(keys(names.query(&PLAIN).eq("Ann")).await, anns);
    store.node().stop(host, Exit::Shutdown, None).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn u40_a_new_version_of_the_states_repairs_their_index_which_keeps_serving() {
    let store = Store::in_memory(&Node::new("shop"));
    fill(&store, &[398, 399]).await;
    let names = Durable::<migrated::Holder>::new("names", &store);
    store.node().start(&names).await.unwrap();
    let outdated = names.query(&MIGRATED).eq("Ann").allow_stale();
    assert!(!matches!(names.erase_all(&outdated, drop).await, Ok(1..)));
    until("the index has the migrated names", async || {
        keys(names.query(&MIGRATED).eq("ann")).await == [398, 399]
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn u40_u54_a_changed_function_fails_check_data_and_is_noticed_by_a_starting_process() {
    let (log, _guard) = Log::capture();
    let site = Site::new(Kind::Memory).await;
    let store = &site.stores[0];
    fill(store, &[398, 399]).await;
    let backup = site.folder.join("backup");
    store.backup(&backup).await.unwrap();
    assert!(store.schema().check_backup(&backup).unwrap().is_ok());
    let names = Durable::<lowercase::Holder>::new("names", store);
    assert_says(store.schema().check_backup(&backup).unwrap(), "computes other entries");

    store.node().start(&names).await.unwrap();
    sleep(SETTLE_TIME).await;
    names.via(399).sync().await.unwrap();
    sleep(SETTLE_TIME).await;
    assert_eq!(keys(names.query(&LOWERCASE).eq("ann")).await, [398, 399]);
    assert_eq!(log.lines_with("outdated entries").len(), 1);
}
