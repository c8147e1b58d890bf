//! Text files.

use std::collections::BTreeMap;

use throng_flow::{Flow, Position, TextFile};
use throng_runtime::Node;

use crate::support::{Folder, Rng, assert_contains, collect, error_of, for_seeds, variable};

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
        let (folder, mut words) = (Folder::new(), Counts::new());
        let file = folder.write("generated", &bytes);
        text.split_whitespace().for_each(|word| add(&mut words, word, 1));
        let lines = Vec::from_iter(text.replace("\r\n", "\n").replace('\r', "\n").lines().map(str::to_owned));
        for size in 1..=bytes.len() + 1 {
            let chunks = TextFile::new(&file).chunk_bytes(size);
            let source = if rng.one_in(2) { chunks.clone() } else { chunks.clone().split_at_whitespace() };
            let counted = Flow::text(source)
                .fold(Counts::new, |counts, text| text.words().for_each(|word| add(counts, word, 1)));
            let counted = counted.merge(|mut all, part| {
                for (word, times) in part.iter() {
                    add(&mut all, word, *times);
                }
                all
            });
            assert_eq!(runtime.block_on(counted.run(&node)).unwrap(), words, "{text:?} in chunks of {size}");
            let read = runtime.block_on(Flow::text(chunks.clone()).words().ordered().collect().run(&node));
            assert_eq!(
                read.unwrap(),
                Vec::from_iter(text.split_whitespace()),
                "{text:?} in chunks of {size}"
            );
            let read = Flow::text(chunks).lines().ordered().collect();
            assert_eq!(runtime.block_on(read.run(&node)).unwrap(), lines, "{text:?} in chunks of {size}");
        }
    });
}

#[tokio::test]
async fn w13_a_failure_names_the_file_and_the_byte_of_its_line() {
    let folder = Folder::new();
    let file = folder.write("numbers", b"\xEF\xBB\xBF1\r\n22\r\nx\r\n\xE4\r\n5");
    let numbers =
        Flow::text(&file).lines().try_map(|line| line.parse::<u8>()).ordered().collect().skip_failures(2);
    let result = numbers.run(&Node::new("test")).await.unwrap();
    let mut failures = Vec::from_iter(
        result.failures.iter().map(|failure| (&*failure.step, failure.position.clone().unwrap())),
    );
    failures.sort_by_key(|(step, _)| *step);
    let byte = |offset| Position::Byte { path: file.clone().into(), offset };
    assert_eq!((result.value, failures), (vec![1, 22, 5], vec![("text", byte(13)), ("try_map", byte(10))]));
}

#[tokio::test]
async fn other_encodings_are_named_or_replaced() {
    let folder = Folder::new();
    let (latin, wide) = (folder.write("latin", b"K\xE4se\n"), folder.write("wide", b"\xFF\xFEK\0\n\0"));
    let error = async |file| error_of(Flow::text(file)).await;
    assert!(
        error(&latin)
            .await
            .ends_with("the text is not UTF-8; convert the file, or read it with `TextFile::lossy`")
    );
    assert!(error(&wide).await.ends_with("the file is UTF-16; save it as UTF-8"));
    assert_eq!(collect(Flow::text(TextFile::new(&latin).lossy()).lines()).await, ["K\u{fffd}se"]);
}

/// Fault 62.
#[tokio::test]
async fn i4_blank_lines_are_skipped_and_a_bad_line_has_its_number() {
    let folder = Folder::new();
    let file = folder.write("numbers.jsonl", "1\n\n \t\r\n2\nx\n");
    for size in [1, 5, 999] {
        let lines = Flow::text(TextFile::new(&file).chunk_bytes(size)).lines().json::<u8>();
        let result = lines.ordered().collect().skip_failures(1).run(&Node::new("test")).await.unwrap();
        let expected = format!("at line 5, byte 9 of {file:?}: error: expected value at column 1");
        assert!(result.value == [1, 2] && result.failures[0].to_string().ends_with(&expected), "{result:?}");
    }
}

/// Fault 63.
#[tokio::test]
async fn i2_the_byte_order_marks_of_joined_files_are_skipped() {
    let folder = Folder::new();
    let file = folder.write("joined", "\u{feff}a b\n\u{feff}a\r\n\u{feff}\u{feff}b\n\u{feff}");
    for size in 1..25 {
        let lines = Flow::text(TextFile::new(&file).chunk_bytes(size)).lines().ordered();
        assert_eq!(collect(lines).await, ["a b", "a", "b"]);
    }
    let wide = folder.write("wide", "a b\n".encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>());
    assert_contains(&error_of(Flow::text(TextFile::new(wide).lossy())).await, "UTF-16");
}
