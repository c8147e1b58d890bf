//! `count`, `sum` and `reduce` after `key_by`.

use std::collections::BTreeMap;

use throng_flow::{Flow, Position, SmallString, TextFile};
use throng_runtime::Node;

use crate::support::{Counter, Folder, assert_contains, collect, for_seeds, sorted};

#[test]
fn w19_counts_and_sums_equal_those_of_a_loop() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    for_seeds("w19_counts_and_sums", 40, |mut rng| {
        let keys = rng.between(1, 300);
        let items = Vec::from_iter((0..rng.between(0, 3_000)).map(|item| (rng.between(0, keys), item)));
        let (mut counts, mut sums) = (BTreeMap::new(), BTreeMap::new());
        for (key, value) in &items {
            *counts.entry(*key).or_insert(0) += 1;
            *sums.entry(*key).or_insert(0) += value;
        }
        let mut keyed = || {
            let flow =
                Flow::from_iter(items.clone()).stages(rng.between(1, 5)).batch_max(rng.between(1, 600));
            let flow = if rng.one_in(2) { flow.ordered() } else { flow };
            flow.key_by(|(key, _)| *key).stages(rng.between(1, 5))
        };
        assert_eq!(sorted(runtime.block_on(collect(keyed().count()))), Vec::from_iter(counts));
        assert_eq!(sorted(runtime.block_on(collect(keyed().sum(|(_, value)| value)))), Vec::from_iter(sums));
    });
}

#[tokio::test]
async fn w19_a_stage_passes_its_states_on_only_at_the_end_or_with_100_000_keys() {
    for (keys, has_merges) in [(1_000, false), (101_000, true)] {
        let merges = Counter::default();
        let counter = merges.clone();
        let merge = move |a, b| {
            counter.add();
            a + b
        };
        let keyed = Flow::from_iter(0..2 * keys).stages(1).key_by(move |item| item % keys);
        let counts = collect(keyed.reduce(|_| 0, |count, _| *count += 1, merge)).await;
        assert!(sorted(counts).into_iter().eq((0..keys).map(|key| (key, 2))));
        assert_eq!(merges.count() > 0, has_merges);
    }
}

#[tokio::test]
async fn w19_a_panic_in_merge_fails_the_flow_although_failures_are_skipped() {
    // The first `key_by` spreads the items over several stages.
    let spread = Flow::from_iter(0..1_000).key_by(|item| *item).stages(4).group();
    let merged = spread.key_by(|_| ()).reduce(|_| (), |_, _| (), |_, _| panic!("on purpose"));
    let error = merged.collect().skip_failures(1_000).run(&Node::new("test")).await.unwrap_err();
    assert_contains(&error.to_string(), "the step `merge`");
}

#[tokio::test]
async fn w19_a_panic_for_a_word_fails_only_that_word_and_names_its_place() {
    let folder = Folder::new();
    let file = folder.write("numbers", "1 2\r\n\n1 x 1\n");
    for size in [1, 999] {
        let words = Flow::text(TextFile::new(&file).chunk_bytes(size)).words();
        let sums = words.key_by(Clone::clone).sum(|word| word.parse::<u32>().unwrap()).label("total");
        let result = sums.collect().skip_failures(1).run(&Node::new("test")).await.unwrap();
        assert_eq!(sorted(result.value), [("1".into(), 3), ("2".into(), 2)]);
        let failure = &result.failures[0];
        assert_eq!((&*failure.step, failure.line), ("total", Some(3)));
        assert_eq!(failure.position, Some(Position::Byte { path: file.clone().into(), offset: 8 }));
    }
}

#[tokio::test]
async fn small_strings_are_read_and_written_as_strings() {
    let folder = Folder::new();
    let lines = "\"tea\"\n\"a \\\"quoted\\\" name of more than 16 bytes\"\n";
    let names = Flow::<SmallString>::json_lines(folder.write("names.jsonl", lines)).ordered();
    names.write_json_lines(folder.0.join("copy.jsonl")).run(&Node::new("test")).await.unwrap();
    assert_eq!(folder.read("copy.jsonl"), lines);
}
