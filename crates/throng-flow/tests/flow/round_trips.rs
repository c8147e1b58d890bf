//! What a flow writes as CSV or JSON Lines, a flow reads back equal.

use std::fmt::Debug;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use throng_flow::{CsvOutput, Files, Flow, Item};
use throng_runtime::Node;

use crate::support::{Folder, Rng, collect, for_seeds};

/// Parts of text that a reader could take for something else.
const PARTS: [&str; 20] = [
    "name", "City", "ä", " ", "\u{a0}", "\u{feff}", "\u{2028}", "\"", ",", ";", "\t", "|", "\n", "\r", "=",
    "'", "1.234", "1,5", "TRUE", "\\",
];

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Person {
    name: String,
    city: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Reading {
    note: Option<String>,
    value: Option<f64>,
    count: Option<i64>,
    is_valid: Option<bool>,
}

fn text(rng: &mut Rng) -> String {
    (0..rng.one_of([0, 1, 1, 2, 5])).map(|_| rng.one_of(PARTS)).collect()
}

fn float(rng: &mut Rng) -> f64 {
    let arbitrary = f64::from_le_bytes(rng.bytes(8).try_into().unwrap());
    if arbitrary.is_finite() && rng.one_in(2) { arbitrary } else { f64::from(rng.below(9_999_u32)) / 1_000.0 }
}

fn reading(rng: &mut Rng) -> Reading {
    Reading {
        // CSV has one form for `None` and for an empty text.
        note: Some(text(rng)).filter(|text| !text.is_empty()),
        value: rng.one_in(2).then(|| float(rng)),
        count: rng.one_in(2).then(|| rng.one_of([i64::MIN, -1, 0, 1_234, i64::MAX])),
        is_valid: rng.one_of([None, Some(true), Some(false)]),
    }
}

fn rows<T>(rng: &mut Rng, row: impl Fn(&mut Rng) -> T) -> Vec<T> {
    (0..rng.one_of([0, 1, 2, 40])).map(|_| row(rng)).collect()
}

async fn assert_round_trip<T>(rows: Vec<T>, delimiter: char, options: impl Fn(Files) -> Files)
where
    T: Item + Clone + Debug + PartialEq + Sync + Serialize + DeserializeOwned,
{
    let folder = Folder::new();
    let node = Node::new("test");
    let [csv, json] = ["rows.csv", "rows.jsonl"].map(|name| folder.0.join(name));
    let output = CsvOutput::new(&csv).delimiter(delimiter).keep_formulas();
    Flow::from_iter(rows.clone()).ordered().write_csv(output).run(&node).await.unwrap();
    Flow::from_iter(rows.clone()).ordered().write_json_lines(&json).run(&node).await.unwrap();

    let read = Flow::<T>::csv(options(Files::new(csv))).ordered().collect().run(&node).await;
    assert_eq!(read.as_ref().map_err(ToString::to_string), Ok(&rows), "{:?}", folder.read("rows.csv"));
    assert_eq!(collect(Flow::<T>::json_lines(json).ordered()).await, rows);
}

#[test]
fn i8_arbitrary_rows_are_read_back_equal() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    for_seeds("i8_arbitrary_rows", 40, |mut rng| {
        let rng = &mut rng;
        let delimiter = rng.one_of([',', ';', '\t', '|']);
        let with_header = |files: Files| if delimiter == ';' { files.decimal_mark('.') } else { files };
        let without_header = |files: Files| with_header(files).no_header().delimiter(delimiter);
        runtime.block_on(async {
            let people = rows(rng, |rng| Person { name: text(rng), city: text(rng) });
            assert_round_trip(people, delimiter, with_header).await;
            assert_round_trip(rows(rng, reading), delimiter, with_header).await;
            assert_round_trip(rows(rng, |rng| (text(rng), text(rng))), delimiter, without_header).await;
            assert_round_trip(rows(rng, text), delimiter, without_header).await;
        });
    });
}

/// Such records were skipped.
#[tokio::test]
async fn i8_records_that_look_like_an_empty_row_or_a_header_are_read_back() {
    assert_round_trip(vec![Some(1), None, Some(3)], ',', Files::no_header).await;
    assert_round_trip(vec![(None::<u8>, None::<u8>)], ';', Files::no_header).await;
    assert_round_trip(vec![(String::new(), " ".to_owned())], ',', Files::no_header).await;
    let cells = [("", ""), ("name", "city"), ("City", "Name")];
    let people = cells.map(|(name, city)| Person { name: name.into(), city: city.into() });
    assert_round_trip(people.to_vec(), ',', |files| files).await;
}
