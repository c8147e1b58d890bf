//! CSV as people and spreadsheets save it.

use std::collections::BTreeMap;

use serde::{Deserialize, de::DeserializeOwned};
use throng_flow::{FileProgress, Files, Flow, Item};
use throng_runtime::Node;

use crate::support::{Folder, assert_contains, collect, for_seeds};

#[derive(Debug, PartialEq, Deserialize)]
struct Sale {
    shop: String,
    net_amount: f64,
    is_paid: Option<bool>,
}

/// The records, and each failure as its line and reason; or the error of the flow.
async fn read<T: Item + DeserializeOwned>(
    bytes: impl AsRef<[u8]>,
    options: fn(Files) -> Files,
) -> Result<(Vec<T>, Vec<String>), String> {
    let folder = Folder::new();
    let rows = Flow::<T>::csv(options(Files::new(folder.write("sales.csv", bytes))))
        .ordered()
        .collect()
        .skip_failures(99);
    let result = rows.run(&Node::new("test")).await.map_err(|error| error.to_string())?;
    Ok((
        result.value,
        result
            .failures
            .iter()
            .map(|failure| format!("{}: {}", failure.line.unwrap(), failure.reason()))
            .collect(),
    ))
}

fn clean() -> Result<(Vec<Sale>, Vec<String>), String> {
    let sale = |shop: &str, net_amount, is_paid| Sale { shop: shop.into(), net_amount, is_paid };
    Ok((vec![sale("Köln", 1_234.5, Some(true)), sale("Oslo", -2.0, None)], vec![]))
}

#[tokio::test]
async fn i3_files_as_spreadsheets_save_them_give_the_result_of_the_clean_file() {
    let files = [
        "shop,net_amount,is_paid\nKöln,1234.5,true\nOslo,-2,\n",
        "\u{feff}shop,net_amount,is_paid\r\nKöln,1234.5,TRUE\r\nOslo,-2,",
        "shop;net_amount;is_paid\rKöln;1.234,50;True\rOslo;-2,00;\r",
        "Net Amount\tSHOP\tisPaid\tNote\n1,234.50\tKöln\ttrue\t\"a\tb\nc\"\n-2\tOslo\t\t5\" disk\n",
        "sep=|\nshop|net-amount|is_paid\nKöln|1234.5|true\nOslo|-2|\n",
        "\"Sales, by shop\",,\nShop,,\n,,\n\nshop,net_amount,is_paid\n\nKöln,1234.5,true\n,,\n  \nOslo,-2,\n,,\n",
        "\"shop\",\"net_amount\",\"is_paid\",,\n\"Köln\",\"1,234.5\",\"true\",,\n\"Oslo\" ,-2,\"\"\n",
        "shop , net_amount , is_paid\n Köln , 1234.5 , true\nOslo, \"-2\", \n",
        ",shop,net_amount,is_paid\n0,Köln,1234.5,true\n1,Oslo,-2,\n",
        "\u{feff}shop,net_amount,is_paid\nKöln,1234.5,true\n\u{feff}\"shop\",net_amount,is_paid\nOslo,-2,\n",
    ];
    for file in files {
        assert_eq!(read(file, |files| files).await, clean(), "{file:?}");
    }
    for file in ["", "\u{feff}\r\n", "shop,net_amount\n"] {
        assert_eq!(read::<Sale>(file, |files| files).await, Ok((vec![], vec![])), "{file:?}");
    }
}

#[tokio::test]
async fn i3_an_ambiguous_file_names_the_cause_and_the_option_that_reads_it() {
    type Case = (&'static [u8], &'static str, fn(Files) -> Files);
    let cases: [Case; 6] = [
        (b"K\xC3\xB6ln,1234.5,true\nOslo,-2,\n", "`Files::no_header`", Files::no_header),
        (b"shop:net_amount:is_paid\nK\xC3\xB6ln:1234.5:true\nOslo:-2:", "`Files::delimiter`", |files| {
            files.delimiter(':')
        }),
        (
            b"a,1,true\nshop,net_amount,is_paid\nK\xC3\xB6ln,1234.5,true\nOslo,-2,",
            "`Files::header_line(2)`",
            |files| files.header_line(2),
        ),
        (
            b"shop,net_amount,is_paid\nK\xF6ln,1234.5,true\nOslo,-2,",
            "`Files::windows_1252`",
            Files::windows_1252,
        ),
        (
            b"shop;net_amount;is_paid\nK\xC3\xB6ln;1234,5;true\nOslo;-2,000;",
            "`Files::decimal_mark`",
            |files| files.decimal_mark(','),
        ),
        (
            b"shop,net_amount,is_paid,note\nK\xC3\xB6ln,1234.5,true,\"a\nOslo,-2,,\"b\"\n",
            "`Files::no_quotes`",
            Files::no_quotes,
        ),
    ];
    for (file, option, set_option) in cases {
        assert_contains(&format!("{:?}", read::<Sale>(file, |files| files).await), option);
        assert_eq!(read(file, set_option).await, clean(), "{option}");
    }
}

#[tokio::test]
async fn i3_a_point_between_semicolons_may_group_digits_but_text_stays_text() {
    let file = "a;b;c\n1,5;1.234;1.234\n";
    let (rows, failures) = read::<(f32, String, f32)>(file, |files| files).await.unwrap();
    assert!(
        rows.is_empty()
            && failures[0].starts_with("2: column `c` is \"1.234\": cannot tell whether the comma"),
        "{failures:?}"
    );
    assert_eq!(
        read::<(f32, String, f32)>(file, |files| files.decimal_mark(',')).await.unwrap().0,
        [(1.5, "1.234".to_owned(), 1_234.0)]
    );
    assert_eq!(
        read::<(f32, String, f32)>(file, |files| files.decimal_mark('.')).await.unwrap().0,
        [(1.5, "1.234".to_owned(), 1.234)]
    );
}

#[tokio::test]
async fn i3_a_bad_row_fails_alone_with_its_line_and_column() {
    let file = "shop,Net Amount\r\n\"a\r\nb\",1\r\n\r\nc,\x1B[2J\r\nd\r\ne,1,2\r\nf,\r\n\"g\"h,1\r\ni,2";
    let (rows, failures) = read::<Sale>(file, |files| files).await.unwrap();
    assert_eq!(Vec::from_iter(rows.iter().map(|sale| &*sale.shop)), ["a\r\nb", "i"]);
    let expected = [
        "5: column `Net Amount` is \"\\u{1b}[2J\": it is not a number",
        "6: the header has 2 columns, but the row has 1",
        "7: the header has 2 columns, but the row has 3",
        "8: column `Net Amount` is empty",
    ];
    assert!(
        failures[..4] == expected && failures[4].starts_with("9: a quote is not closed"),
        "{failures:#?}"
    );
}

#[tokio::test]
async fn i3_a_header_that_would_spoil_every_row_fails_the_flow() {
    let cases = [
        ("shop,total\na,1\n", "line 2: the header [\"shop\", \"total\"] has no column `net_amount`"),
        ("shop,net_amount,shop\na,1,b\n", "has two columns named `shop`"),
        (
            "shop,net_amount\na,1\nnet_amount,shop\n2,b\n",
            "line 3: a second header has the columns in another order",
        ),
    ];
    for (file, expected) in cases {
        assert_contains(&read::<Sale>(file, |files| files).await.unwrap_err(), expected);
    }
}

#[tokio::test]
async fn i3_the_header_of_maps_and_tuples_is_found_by_its_shape() {
    let (rows, _) = read::<BTreeMap<String, String>>("Report;\na;b\n1,5;2,5\n", |files| files).await.unwrap();
    assert_eq!(
        rows,
        [[("a", "1,5"), ("b", "2,5")].map(|(name, text)| (name.to_owned(), text.to_owned())).into()]
    );
    assert_contains(
        &read::<(String, u8)>("a,1\nb,2\n", |files| files).await.unwrap_err(),
        "it may be data or a header",
    );
    assert_contains(
        &read::<Vec<String>>("a,b;c\nd,e;f\n", |files| files).await.unwrap_err(),
        "whether the delimiter is ',' or ';'",
    );
}

/// Fault 65. The files have several chunks.
#[test]
fn i3_line_breaks_in_quotes_stay_in_their_record_wherever_a_chunk_ends() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    for_seeds("i3_line_breaks", 5, |mut rng| {
        let (folder, line_break) = (Folder::new(), rng.one_of(["\n", "\r\n", "\r"]));
        let (mut file, mut rows, mut lines, mut line) =
            (format!("number,text{line_break}"), Vec::new(), Vec::new(), 2);
        for number in 0..10_000 {
            let text = String::from_iter(
                (0..rng.between(0, 9)).map(|_| rng.one_of(["ä", "\"", ",", " ", line_break])),
            );
            file += &format!("{number},\"{}\"{line_break}", text.replace('"', "\"\""));
            lines.push(Some(line));
            line += 1 + text.matches(line_break).count() as u64;
            rows.push((number, text));
        }
        let records = || Flow::<(u32, String)>::csv(folder.write("a.csv", &file)).ordered();
        assert!(runtime.block_on(collect(records())) == rows);
        let failing = records().try_map(|_| Err::<(), _>("")).collect().skip_failures(usize::MAX);
        let failures = runtime.block_on(async { failing.run(&Node::new("test")).await }).unwrap().failures;
        assert!(crate::support::sorted(failures.iter().map(|failure| failure.line).collect()) == lines);
    });
}

#[tokio::test]
async fn i3_no_row_is_lost_in_or_above_the_header() {
    let cases = [
        ("shop,net_amount,\"note\na,1,x\nb,2,y\n", "in or above the header, a quote is not closed"),
        ("shop,net_amount\na,1\nshop,net_amount,is_paid\nb,2,true\n", "rows above it look like data"),
    ];
    for (file, expected) in cases {
        assert_contains(&read::<Sale>(file, |files| files).await.unwrap_err(), expected);
    }
    assert_contains(
        &read::<BTreeMap<String, u8>>("a,a\n1,2", |files| files).await.unwrap_err(),
        "two columns named \"a\"",
    );
}

#[tokio::test]
async fn i3_no_cell_is_dropped_or_changed_silently() {
    let file = "a,12,5\n\u{feff}\"b\",1,\nc\n \"d \"\"e\"\"\",1\n";
    let (rows, failures) =
        read::<(String, f32)>(file, |files| files.no_header().delimiter(',')).await.unwrap();
    assert_eq!((rows, failures.len()), (vec![("b".to_owned(), 1.0)], 3), "{failures:?}");
    assert_eq!(failures[0], "1: the row has more columns than the type has fields");

    let (rows, failures) =
        read::<(String, i64)>("a;b\nc;1.000.000\nd;2,500\n", |files| files.decimal_mark(',')).await.unwrap();
    assert_eq!((rows.len(), &*failures[0]), (1, "3: column `b` is \"2,500\": invalid digit found in string"));
}

#[tokio::test]
async fn i3_types_that_parse_their_own_text_have_numbers_and_columns_too() {
    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(try_from = "String")]
    struct Decimal(f64);
    impl TryFrom<String> for Decimal {
        type Error = std::num::ParseFloatError;
        fn try_from(text: String) -> Result<Self, Self::Error> {
            text.parse().map(Self)
        }
    }
    #[derive(Debug, PartialEq, Deserialize)]
    struct Price {
        price: Decimal,
    }
    let (rows, failures) =
        read::<Price>("id;price\n1;1.234\n2;12,5\n3;x", |files| files.decimal_mark(',')).await.unwrap();
    assert_eq!(rows, [1_234.0, 12.5].map(|price| Price { price: Decimal(price) }));
    assert_eq!(failures, ["4: column `price` is \"x\": it is not a number"]);
}

/// Between tabs, `2.000` was read as 2 below `1.234,50`.
#[tokio::test]
async fn i3_a_point_is_not_taken_for_the_decimal_mark_in_a_file_with_decimal_commas() {
    // With this many rows between them, the two numbers are in different chunks.
    let distances = [(',', 0), ('|', 0), ('\t', 0), ('\t', 300)];
    let numbers = [("1.234,50", "2.000"), ("2.000", "12,5"), ("+2.000", "1.234.567")];
    for (delimiter, distance) in distances {
        for (first, last) in numbers {
            let between = format!("{}:1\n", "b".repeat(1_000)).repeat(distance);
            let file = format!("shop:net_amount\na:\"{first}\"\n{between}c:\"{last}\"\n");
            let file = file.replace(':', &delimiter.to_string());
            assert_contains(&read::<Sale>(&file, |files| files).await.unwrap_err(), "`Files::decimal_mark`");
            let (sales, _) = read::<Sale>(&file, |files| files.decimal_mark(',')).await.unwrap();
            assert!(sales.iter().any(|sale| sale.net_amount == 2_000.0), "{first}, {last}");
        }
    }
}

#[tokio::test]
async fn i3_text_that_looks_like_a_number_says_nothing_about_the_decimal_mark() {
    for (text, cell, number) in [("1,5", "2.125", 2.125), ("2.000", "1,5", 1.5)] {
        let read = read::<(String, f64)>(format!("a\tb\n{text}\t{cell}\n"), |files| files).await;
        assert_eq!(read, Ok((vec![(text.to_owned(), number)], vec![])));
    }
}

/// That value became the header, and the rows above it were dropped as a title.
#[tokio::test]
async fn i3_a_value_with_a_delimiter_is_not_taken_for_the_header_of_a_single_column() {
    for values in [["red", "yellow", "green;blue"], ["a,b", "c", "d"], ["a|b", "c|d", "e"]] {
        let file = format!("colour\n{}\n", values.join("\n"));
        assert_contains(&read::<String>(&file, |files| files).await.unwrap_err(), "in a file of one column");
        assert_eq!(read::<String>(&file, |files| files.delimiter('\t')).await.unwrap().0, values);
    }
}

#[tokio::test]
async fn i3_the_rows_of_a_title_are_counted() {
    let folder = Folder::new();
    let progress = FileProgress::new();
    let file = folder.write("a.csv", "Sales\n\nMay\nshop,net_amount\na,1\n");
    assert_eq!(collect(Flow::<Sale>::csv(Files::new(file).progress(&progress))).await.len(), 1);
    assert_eq!(progress.counts().title_rows, 2);
}
