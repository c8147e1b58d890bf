//! Sources that block: pipes and iterators.

use std::{
    fs::File,
    io::{BufRead, BufReader, Write},
    path::PathBuf,
    process::Command,
    time::Duration,
};

use throng_flow::{Flow, Pipeline};
use throng_runtime::{Exit, Node, Supervisor};
use throng_test_support::{eventually, soon};

use crate::{
    files::{gzip, zstd},
    support::{Counter, Folder, Log, assert_contains, error_of, record_events},
};

/// A named pipe, with a writer that keeps it open.
fn pipe(folder: &Folder) -> (PathBuf, File) {
    let path = folder.0.join("pipe");
    assert!(Command::new("mkfifo").arg(&path).status().unwrap().success());
    (path.clone(), File::options().read(true).write(true).open(path).unwrap())
}

fn line_sources(path: &PathBuf) -> [Flow<String>; 2] {
    let file = path.clone();
    let lines = move || File::open(&file).map(|file| BufReader::new(file).lines().map(Result::unwrap));
    [Flow::text(path).lines(), Flow::from_blocking_iter(lines)]
}

fn counted_sink(lines: Flow<String>, read: &Counter, log: &Log<Vec<String>>) -> Pipeline {
    let read = read.clone();
    log.sink(lines.ordered().inspect(move |_| _ = read.add()).batch(100, Duration::MAX))
}

/// Fault 55.
#[tokio::test(flavor = "multi_thread")]
async fn i6_a_stop_does_not_wait_for_an_idle_pipe_and_finishes_what_was_read() {
    let events = record_events("idle pipe");
    for index in 0..2 {
        let (folder, node, read, log) = (Folder::new(), Node::new("test"), Counter::default(), Log::new());
        let (path, mut writer) = pipe(&folder);
        let lines = line_sources(&path).into_iter().nth(index).unwrap();
        let pipeline = node.start(counted_sink(lines, &read, &log).name("idle pipe")).await.unwrap();
        writer.write_all(b"a\nb\n").unwrap();
        eventually("both lines are read", || read.count() == 2).await;
        node.stop(pipeline, Exit::Shutdown, None).await.unwrap();
        assert_eq!(
            (log.values().concat().concat(), events.take()),
            ("ab".to_owned(), vec!["drained finished".to_owned()])
        );
    }
}

/// Fault 55.
#[tokio::test(flavor = "multi_thread")]
async fn i6_an_error_does_not_wait_for_an_idle_pipe() {
    for index in 0..2 {
        let folder = Folder::new();
        let (path, mut writer) = pipe(&folder);
        writer.write_all(b"1\nx\n").unwrap();
        let numbers =
            line_sources(&path).into_iter().nth(index).unwrap().buffer(1).try_map(|line| line.parse::<u8>());
        assert_contains(&soon("the flow fails", error_of(numbers)).await, "invalid digit");
    }
}

#[tokio::test]
async fn i6_a_pipe_may_deliver_compressed_csv_byte_by_byte() {
    let text = "\u{feff}Title\r\nnumber;text\r\n1;\"a\r\nb\"\r\n2;c";
    for bytes in [text.as_bytes().to_vec(), gzip(text), zstd(text)] {
        let folder = Folder::new();
        let (path, mut writer) = pipe(&folder);
        let progress = throng_flow::FileProgress::new();
        let files = throng_flow::Files::new(path).progress(&progress).header_line(2).delimiter(';');
        let writing = async {
            for (written, byte) in (1..).zip(&bytes) {
                writer.write_all(&[*byte]).unwrap();
                eventually("the byte is read", || progress.counts().bytes_read == written).await;
            }
            drop(writer);
        };
        let (rows, ()) =
            tokio::join!(crate::support::collect(Flow::<(u8, String)>::csv(files).ordered()), writing);
        assert_eq!(rows, [(1, "a\r\nb".to_owned()), (2, "c".to_owned())]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn i6_a_pipe_may_pause_within_a_frame_of_zstd() {
    let (folder, bytes) = (Folder::new(), zstd("some text"));
    let (path, mut writer) = pipe(&folder);
    let writing = async {
        writer.write_all(&bytes[..10]).unwrap();
        // zstd gave up after 16 polls of 20 ms.
        tokio::time::sleep(Duration::from_millis(600)).await;
        writer.write_all(&bytes[10..]).unwrap();
        drop(writer);
    };
    assert_eq!(tokio::join!(crate::support::collect(Flow::text(path).lines()), writing).0, ["some text"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn i7_a_restart_writes_no_file_from_the_rest_of_a_pipe() {
    let (folder, node) = (Folder::new(), Node::new("test"));
    let (path, mut writer) = pipe(&folder);
    writer.write_all(b"1\nbad\n").unwrap();
    let job = Flow::<u8>::json_lines(path).write_json_lines(folder.0.join("out"));
    let supervisor = node.start(Supervisor::one_for_one("jobs").child(job)).await.unwrap();
    soon("the supervisor gives up", node.wait(supervisor)).await;
    assert_eq!(folder.names(), ["pipe"]);
}
