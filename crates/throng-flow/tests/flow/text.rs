//! Text files.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process,
};

use throng_flow::{Flow, Position, TextFile};
use throng_runtime::Node;

use crate::support::{Rng, collect, for_seeds, variable};

/// A file that is removed when this is dropped.
struct TempFile(PathBuf);

impl TempFile {
    fn new(name: &str, bytes: &[u8]) -> Self {
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("flow-{}-{name}", process::id()));
        fs::write(&path, bytes).unwrap();
        Self(path)
    }
}

impl Drop for TempFile {
    fn drop(&mut self) {
        fs::remove_file(&self.0).unwrap();
    }
}

type Counts = BTreeMap<String, usize>;

fn add(counts: &mut Counts, word: &str, times: usize) {
    *counts.entry(word.to_owned()).or_default() += times;
}

/// Words with characters of one to four bytes, and all kinds of line breaks.
fn generate(rng: &mut Rng, parts_max: usize) -> String {
    const PARTS: [&str; 14] =
        ["a", "bc", "ä", "€", "語", "🦀", " ", " ", "\t", "\u{a0}", "\n", "\r\n", "\r", "\n\n"];
    (0..rng.between(0, parts_max)).map(|_| rng.one_of(PARTS)).collect()
}

/// Each file is read with every chunk size from one byte to more than its length.
#[test]
fn words_and_lines_equal_those_of_one_thread_for_every_chunk_size() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let node = runtime.block_on(async { Node::new("test") });
    for_seeds("words_and_lines", variable("THRONG_FILES").unwrap_or(50), |mut rng| {
        let text = generate(&mut rng, 30);
        let bytes = format!("{}{text}", rng.one_of(["", "\u{feff}"])).into_bytes();
        let (file, mut words) = (TempFile::new("generated", &bytes), Counts::new());
        text.split_whitespace().for_each(|word| add(&mut words, word, 1));
        let lines = Vec::from_iter(text.replace("\r\n", "\n").replace('\r', "\n").lines().map(str::to_owned));
        for size in 1..=bytes.len() + 1 {
            let chunks = TextFile::new(&file.0).chunk_bytes(size);
            let source = if rng.one_in(2) { chunks.clone() } else { chunks.clone().split_at_whitespace() };
            let counted = Flow::text(source)
                .fold(Counts::new, |counts, text| text.words().for_each(|word| add(counts, word, 1)));
            let counted = counted.merge(|mut all, part| {
                part.iter().for_each(|(word, times)| add(&mut all, word, *times));
                all
            });
            assert_eq!(runtime.block_on(counted.run(&node)).unwrap(), words, "{text:?} in chunks of {size}");
            let read = Flow::text(chunks).lines().ordered().collect();
            assert_eq!(runtime.block_on(read.run(&node)).unwrap(), lines, "{text:?} in chunks of {size}");
        }
    });
}

#[tokio::test]
async fn w13_a_failure_names_the_file_and_the_byte_of_its_line() {
    let file = TempFile::new("numbers", b"\xEF\xBB\xBF1\r\n22\r\nx\r\n\xE4\r\n5");
    let numbers =
        Flow::text(&file.0).lines().try_map(|line| line.parse::<u8>()).ordered().collect().skip_failures(2);
    let result = numbers.run(&Node::new("test")).await.unwrap();
    let mut failures = Vec::from_iter(
        result.failures.iter().map(|failure| (&*failure.step, failure.position.clone().unwrap())),
    );
    failures.sort_by_key(|(step, _)| *step);
    let byte = |offset| Position::Byte { path: file.0.clone().into(), offset };
    assert_eq!((result.value, failures), (vec![1, 22, 5], vec![("text", byte(13)), ("try_map", byte(10))]));
}

#[tokio::test]
async fn other_encodings_are_named_or_replaced() {
    let (latin, wide) = (TempFile::new("latin", b"K\xE4se\n"), TempFile::new("wide", b"\xFF\xFEK\0\n\0"));
    let error = async |file: &TempFile| {
        Flow::text(&file.0).collect().run(&Node::new("test")).await.unwrap_err().to_string()
    };
    assert!(
        error(&latin)
            .await
            .ends_with("the text is not UTF-8; convert the file, or read it with `TextFile::lossy`")
    );
    assert!(error(&wide).await.ends_with("the file is UTF-16; save it as UTF-8"));
    assert_eq!(collect(Flow::text(TextFile::new(&latin.0).lossy()).lines()).await, ["K\u{fffd}se"]);
}
