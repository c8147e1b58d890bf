//! A flow over 10,000 files. It runs in a program of its own, because its sections fill the status table of
//! all pipelines.
#![cfg(target_os = "linux")]

use std::{fs, path::Path, process};

use throng_flow::Flow;
use throng_runtime::Node;
use throng_test_support::in_own_program;

const FILES: u32 = 10_000;

/// The files of this folder that the program has open.
fn open_files(folder: &Path) -> usize {
    let links =
        fs::read_dir("/proc/self/fd").unwrap().filter_map(|entry| fs::read_link(entry.ok()?.path()).ok());
    links.filter(|path| path.starts_with(folder)).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn i1_few_of_ten_thousand_files_are_open_at_a_time() {
    if !in_own_program() {
        return;
    }
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR"))
        .canonicalize()
        .unwrap()
        .join(format!("many-{}", process::id()));
    fs::create_dir(&folder).unwrap();
    let path_of = |number: u32| folder.join(number.to_string());
    (0..FILES).for_each(|number| fs::write(path_of(number), format!("{number}\n")).unwrap());
    let union = (0..FILES).map(path_of).map(Flow::text).reduce(Flow::union).unwrap();
    for flow in [union, Flow::text(&folder)] {
        let folder = folder.clone();
        let numbers = flow.lines().try_map(|line| line.parse::<u32>());
        let checked = numbers.inspect(move |number| assert!(number % 100 > 0 || open_files(&folder) <= 32));
        let mut numbers = checked.collect().run(&Node::new("test")).await.unwrap();
        numbers.sort();
        assert!(numbers.into_iter().eq(0..FILES));
    }
    fs::remove_dir_all(folder).unwrap();
}
