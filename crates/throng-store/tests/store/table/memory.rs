//! Names, atomic updates, limits and expiry.

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        atomic::{AtomicUsize, Ordering},
        mpsc,
    },
    thread,
    time::Duration,
};

use throng_runtime::{Exit, Node, status};
use throng_store::{OpenError, Table, TableBuilder, WriteError};
use tokio::time::sleep;

fn counts(name: &str) -> TableBuilder<String, u64> {
    Table::builder(name)
}

#[tokio::test]
async fn o35_a_table_belongs_to_its_node_and_outlives_a_crash() {
    let node = Node::new("test");
    let process = node.spawn(async |ctx| -> Result<(), Exit> {
        counts("visits").open(ctx.node()).await?.put("home".into(), 1).await?;
        panic!("after the write");
    });
    assert!(matches!(node.wait(process).await, Exit::Panic(_)));
    assert_eq!(counts("visits").open(&node).await.unwrap().get("home"), Some(1));
    assert!(counts("visits").open(&Node::new("other")).await.unwrap().is_empty());
}

#[tokio::test]
async fn o35_a_name_has_one_type_and_one_set_of_options_until_it_is_closed() {
    let node = Node::new("test");
    let table = counts("names").open(&node).await.unwrap();
    assert!(matches!(Table::<u8, u8>::builder("names").open(&node).await, Err(OpenError::Conflict { .. })));
    assert!(matches!(counts("names").disk("unused").open(&node).await, Err(OpenError::Conflict { .. })));
    assert!(matches!(counts("zero").entries_max(0).open(&node).await, Err(OpenError::Invalid { .. })));
    table.close().await.unwrap();
    assert_eq!(table.put("a".into(), 1).await, Err(WriteError::Closed));
    Table::<u8, u8>::builder("names").open(&node).await.unwrap();
}

#[tokio::test]
async fn q10_updates_are_atomic_and_run_their_closure_once() {
    let (table, calls) = (counts("atomic").open(&Node::new("test")).await.unwrap(), AtomicUsize::new(0));
    let add = |count: &mut Option<u64>| {
        calls.fetch_add(1, Ordering::Relaxed);
        *count.get_or_insert(0) += 1;
    };
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                (0..3_000).for_each(|index| table.update(format!("{}", index % 3), add).in_memory().unwrap())
            });
        }
    });
    let mut values = Vec::new();
    table.for_each(|_, value| values.push(*value));
    assert_eq!((values, calls.into_inner(), table.len()), (vec![4_000; 3], 12_000, 3));
}

#[tokio::test]
async fn q10_a_read_does_not_wait_for_a_write() {
    let table = counts("readers").open(&Node::new("test")).await.unwrap();
    table.put("key".into(), 1);
    let ((entered, has_entered), (read, has_read)) = (mpsc::channel(), mpsc::channel());
    thread::scope(|scope| {
        let table = &table;
        scope.spawn(move || {
            table.update("key".into(), |value| {
                *value = Some(2);
                entered.send(()).unwrap();
                assert_eq!(has_read.recv().unwrap(), Some(1));
            });
        });
        has_entered.recv().unwrap();
        read.send(table.get("key")).unwrap();
    });
    assert_eq!(table.remove("key").await, Ok(Some(2)));
}

#[tokio::test]
async fn an_update_that_panics_or_writes_changes_nothing() {
    let table = counts("nested").open(&Node::new("test")).await.unwrap();
    let nested = || table.update("a".into(), |value| (*value = Some(1), table.put("b".into(), 2)));
    let panic = catch_unwind(AssertUnwindSafe(nested)).unwrap_err();
    assert_eq!(panic.downcast_ref(), Some(&"the closure of `Table::update` must not write to a table"));
    assert!(table.is_empty() && table.put("a".into(), 1).await.is_ok());
}

#[tokio::test]
async fn q13_growth_beyond_a_limit_is_refused_and_shown() {
    let builder = Table::<u8, String>::builder("limited").entries_max(2).bytes_max(100);
    let (table, text) = (builder.open(&Node::new("test")).await.unwrap(), |length| "x".repeat(length));
    assert_eq!(table.put(1, text(200)).await, Err(WriteError::Full { option: "bytes_max", limit: 100 }));
    table.put(1, text(60)).await.unwrap();
    table.put(2, text(10)).await.unwrap();
    assert_eq!(table.put(3, text(0)).in_memory(), Err(WriteError::Full { option: "entries_max", limit: 2 }));
    assert!(table.put(2, text(60)).await.is_err() && table.get(&2) == Some(text(10)));
    table.put(1, text(10)).await.unwrap();
    table.put(2, text(60)).await.unwrap();

    let rows = status::read().into_iter().find(|table| table.name == "table").unwrap().rows;
    let row = rows.into_iter().find(|row| row.labels == ["limited"]).unwrap();
    assert_eq!(row.values, [Some(2.0), Some(91.0), Some(1.0), None, Some(3.0), Some(0.0)]);
    assert_eq!(row.warning.as_deref(), Some("nearly full"));
}

#[tokio::test(start_paused = true)]
async fn q13_entries_expire_after_their_last_write_and_a_sweep_removes_them() {
    let (node, second) = (Node::new("test"), Duration::from_secs(1));
    let table = counts("expiring").expire_after(100 * second).open(&node).await.unwrap();
    // Far ahead of the real clock, and just after a sweep.
    sleep(1_001 * second).await;
    table.put("old".into(), 1);
    table.put("renewed".into(), 1);
    sleep(50 * second).await;
    table.update("renewed".into(), |_| ());
    sleep(51 * second).await;
    assert_eq!((table.get("old"), table.get("renewed"), table.len()), (None, Some(1), 2));
    sleep(10 * second).await;
    assert_eq!(table.len(), 1);
}
