//! A program that writes is killed, or fills its disk. The program is this one, with `WRITES_TO` set.
#![cfg(unix)]

use std::{
    collections::BTreeMap,
    env,
    path::Path,
    process::{Command, Stdio},
};

use throng_runtime::Node;
use throng_store::{Table, WriteError};
use throng_test_support::{Rng, program::Program};
use tokio::task::JoinSet;

use crate::table::Folder;

const WRITERS: u64 = 4;

/// Each value is one number, repeated.
async fn open(path: impl AsRef<Path>) -> Table<u64, Vec<u64>> {
    Table::builder("numbers").disk(path.as_ref()).open(&Node::new("test")).await.unwrap()
}

/// Runs a test in a program of its own, after a command of the shell.
fn program(test: &str, path: &Path, before: &str) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", &format!("{before} exec \"$0\" --exact table::crashes::{test} --nocapture")]);
    command.arg(env::current_exe().unwrap()).env("WRITES_TO", path).stdout(Stdio::piped());
    command
}

/// Reads `synced KEY NUMBER`.
fn synced(line: &str) -> Option<(u64, u64)> {
    let (key, number) = line.split_once("synced ")?.1.split_once(' ')?;
    key.parse().ok().zip(number.parse().ok())
}

async fn write_until_killed(table: Table<u64, Vec<u64>>, key: u64) {
    for number in table.get(&key).map_or(0, |value| value[0] + 1).. {
        let value = vec![number; 1 + (number * 37 % 900) as usize];
        table.put(WRITERS + number % 50, value.clone());
        table.put(key, value).await.unwrap();
        println!("synced {key} {number}");
    }
}

/// `THRONG_KILLS` sets the number of kills. The first ones may come while the file is created.
#[tokio::test]
async fn q11_after_kill_9_awaited_writes_are_there_and_none_is_half_there() {
    if let Some(path) = env::var_os("WRITES_TO") {
        let table = open(path).await;
        JoinSet::from_iter((0..WRITERS).map(|key| write_until_killed(table.clone(), key))).join_all().await;
    }
    let (folder, kills) =
        (Folder::new("killed"), env::var("THRONG_KILLS").map_or(10, |kills| kills.parse().unwrap()));
    let (mut awaited, mut writes) = (BTreeMap::new(), 0);
    let mut rng = Rng::new("table crashes");
    for _ in 0..kills {
        let test = "q11_after_kill_9_awaited_writes_are_there_and_none_is_half_there";
        let mut child = Program::start(&mut program(test, &folder.file(), ""));
        let lines_before_kill = rng.between(1, 40_u64);
        for _ in 0..=lines_before_kill {
            child.next_line_blocking().expect("it ended by itself");
        }
        child.kill();
        for line in child.lines().into_blocking_iter() {
            awaited.extend(synced(&line).inspect(|_| writes += 1));
        }
        assert_eq!(child.wait_blocking().status.code(), None, "it ended by itself");

        // A copy, so that the next program has to recover the file, too.
        let copy = folder.0.join("copy");
        if std::fs::copy(folder.file(), &copy).is_ok() || !awaited.is_empty() {
            let table = open(&copy).await;
            assert!(
                awaited.iter().all(|(key, number)| table.get(key).is_some_and(|value| value[0] >= *number))
            );
            table.for_each(|_, value| assert_eq!(*value, vec![value[0]; 1 + (value[0] * 37 % 900) as usize]));
            table.close().await.unwrap();
        }
    }
    println!("{kills} kills, {writes} awaited writes");
    assert!(writes > 0);
}

#[tokio::test]
async fn a_full_disk_is_an_error_and_loses_no_awaited_write() {
    if let Some(path) = env::var_os("WRITES_TO") {
        let (table, mut key) = (open(path).await, 0);
        let error = loop {
            match table.put(key, vec![u64::MAX; 10_000]).await {
                Ok(()) => println!("synced {key} 0"),
                Err(error) => break error,
            }
            key += 1;
        };
        assert!(matches!(&error, WriteError::NotSynced(cause) if cause.contains("table.redb")), "{error}");
        assert!(matches!(table.put(0, vec![]).await, Err(WriteError::Unavailable(_))));
        // Without the entry that does not fit, the table recovers by itself.
        table.remove(&key).await.unwrap();
        return table.put(0, vec![]).await.unwrap();
    }
    let folder = Folder::new("full");
    let limit = "trap '' XFSZ; ulimit -f 6000;";
    let output = program("a_full_disk_is_an_error_and_loses_no_awaited_write", &folder.file(), limit)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let (text, table) = (String::from_utf8(output.stdout).unwrap(), open(folder.file()).await);
    let keys = Vec::from_iter(text.lines().filter_map(synced).map(|(key, _)| key));
    assert!(keys.len() > 1 && keys.len() == table.len() && keys.iter().all(|key| table.get(key).is_some()));
}
