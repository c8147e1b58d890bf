//! Runs a short campaign as the README describes: on three nodes, of which one is killed.

use std::{
    env, fs,
    path::Path,
    process::{self, Command},
    time::Duration,
};

use throng_test_support::{program::Program, until};
use tokio::time::sleep;

const READERS: usize = 200;

fn start(folder: &Path, name: &str) -> Program {
    let mut command = Command::new(env!("CARGO_BIN_EXE_mailer"));
    // The variable keeps these nodes apart from other clusters on this machine.
    command.arg(name).arg(READERS.to_string()).current_dir(folder).env("XDG_RUNTIME_DIR", folder);
    Program::start(&mut command)
}

/// Waits until the provider has this many newsletters, and returns them sorted.
async fn newsletters(folder: &Path, count: usize) -> Vec<String> {
    let mut sent = Vec::new();
    until("the newsletters are sent", async || {
        sleep(Duration::from_millis(100)).await;
        let files = fs::read_dir(folder.join("mailer.data/sent")).into_iter().flatten().flatten();
        sent = files.flat_map(|file| fs::read_to_string(file.path())).collect();
        sent.retain(|text| text.starts_with("News"));
        sent.len() >= count
    })
    .await;
    sent.sort();
    sent
}

#[tokio::test]
async fn h13_each_reader_gets_one_newsletter_although_a_node_is_killed() {
    let folder = env::temp_dir().join(format!("throng-mailer-{}", process::id()));
    fs::create_dir(&folder).unwrap();
    let [mut a, mut b, mut c] = ["a", "b", "c"].map(|name| start(&folder, name));
    newsletters(&folder, READERS / 4).await;
    a.kill();

    let mut expected = Vec::from_iter((1..=READERS).map(|reader| format!("News for reader {reader}\n")));
    expected.sort();
    assert_eq!(newsletters(&folder, READERS).await, expected);
    b.wait_for("password reset").await;

    b.kill();
    c.kill();
    fs::remove_dir_all(folder).unwrap();
}
