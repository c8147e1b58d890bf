//! Decimals, times, UUIDs, enums and large integers, in columns that are declared for them.

use std::{cmp::Ordering, collections::BTreeMap, fmt::Debug, time::SystemTime};

use jiff::Timestamp;
use rust_decimal::Decimal;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::json;
use throng::mirror::{Mirror, Rows};
use throng_test_support::{Log, Rng};
use uuid::Uuid;

use super::desk::*;

const ROWS: usize = 12;
/// A `json!` of these types is a list of numbers, which no column takes for a time.
const WITHOUT_JSON: usize = 5;
const ALL_FORMS: usize = 6;

type Filter = fn(Ordering) -> bool;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Priority {
    Low,
    Normal,
    High,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Named<T> {
    value: T,
}

#[derive(Debug, Serialize, Deserialize)]
struct Flattened<T> {
    #[serde(flatten)]
    inner: Named<T>,
}

#[derive(Serialize)]
struct Wrapped<T>(T);

/// Gives a value to `$use` in one of serde's forms.
macro_rules! in_form {
    ($form:expr, $value:expr, $use:expr) => {
        match $form {
            0 => $use(&($value,)),
            1 => $use(&Named { value: $value }),
            2 => $use(&Flattened { inner: Named { value: $value } }),
            3 => $use(&BTreeMap::from([("value", Some(Box::new($value)))])),
            4 => $use(&vec![Wrapped($value)]),
            _ => $use(&json!({ "value": $value })),
        }
    };
}

async fn with_rows(schema: &str, insert: impl Fn(&mut Rows) + Send + Sync + 'static) -> Desk {
    let mut desk = Desk::with_new_defaults().await;
    desk.edit(1, "acme", "first").await;
    let mirror = Mirror::builder("desk", schema).states(&desk.tickets, move |_, _, rows| insert(rows));
    desk.replace_mirror(mirror).await;
    desk
}

/// Each value is stored in a form of its own, and is compared with the others in each form.
async fn agrees_with_rust<T>(declared: &str, forms: usize, mut values: Vec<T>) -> Desk
where
    T: Clone + Debug + Ord + Serialize + DeserializeOwned + Send + Sync + 'static,
{
    let stored = values.clone();
    let schema = format!("CREATE TABLE t (value {declared}); CREATE INDEX t_value ON t (value)");
    let desk = with_rows(&schema, move |rows| {
        for (index, value) in stored.iter().enumerate() {
            in_form!(index % forms, value, |row| rows.insert("t", row));
        }
    })
    .await;
    values.sort();
    assert_eq!(desk.select::<T>("SELECT value FROM t ORDER BY value", ()).await, values);
    assert_eq!(
        desk.select::<(T, T)>("SELECT min(value), max(value) FROM t", ()).await,
        [(values[0].clone(), values[values.len() - 1].clone())]
    );
    let filters: [(_, Filter); 5] = [
        ("SELECT value FROM t WHERE value < :value ORDER BY 1", Ordering::is_lt),
        ("SELECT value FROM t WHERE :value = t.value ORDER BY 1", Ordering::is_eq),
        ("SELECT value FROM t WHERE value NOT IN (:value) ORDER BY 1", Ordering::is_ne),
        ("SELECT value FROM t GROUP BY rowid HAVING max(value) >= :value ORDER BY 1", Ordering::is_ge),
        (
            "SELECT value FROM t WHERE value BETWEEN (SELECT min(value) FROM t) AND :value ORDER BY 1",
            Ordering::is_le,
        ),
    ];
    for (index, limit) in values.iter().enumerate() {
        for (sql, passes) in filters {
            let query = in_form!(index % forms, limit, |limit| desk.mirror.query::<T>(sql, limit));
            let expected = Vec::from_iter(values.iter().filter(|value| passes(value.cmp(&limit))).cloned());
            assert_eq!(query.all().await.unwrap().rows, expected, "{declared}: {sql} with {limit:?}");
        }
    }
    let sql = "SELECT value FROM t WHERE value IN (SELECT value FROM json_each(?)) ORDER BY 1";
    assert_eq!(desk.select::<T>(sql, &values).await, values);
    desk
}

fn system_time(time: Timestamp) -> SystemTime {
    SystemTime::UNIX_EPOCH + time.duration_since(Timestamp::UNIX_EPOCH).unsigned_abs()
}

/// Times within a few seconds, with and without fractions, and some far from them.
fn times(rng: &mut Rng) -> Vec<Timestamp> {
    let mut time = || {
        let second = if rng.one_in(4) { rng.below(4_000_000_000) } else { 1_803_895_200 + rng.below(3_i64) };
        let any = rng.below(1_000_000_000);
        Timestamp::new(second, rng.one_of([0, 0, 1, 500_000_000, any])).unwrap()
    };
    Vec::from_iter((0..ROWS).map(|_| time()))
}

#[tokio::test(start_paused = true)]
async fn u114_each_filter_order_and_sum_equals_that_of_rust() {
    let rng = &mut Rng::new("u114_each_filter");
    for _ in 0..crate::scale() {
        let scale = rng.below(7);
        let decimals = Vec::from_iter((0..ROWS).map(|_| {
            let limit = 10_i64.pow(rng.between(1, 13));
            Decimal::new(rng.below(2 * limit) - limit, scale)
        }));
        let desk = agrees_with_rust(&format!("DECIMAL(15, {scale})"), ALL_FORMS, decimals.clone()).await;
        let sum: Decimal = decimals.iter().sum();
        assert_eq!(
            desk.select::<Decimal>("SELECT sum(value) FROM t HAVING sum(value) = ?", json!(sum)).await,
            [sum]
        );
        let pairs = "SELECT sum(value) OVER (ORDER BY rowid ROWS 1 PRECEDING) FROM t ORDER BY rowid LIMIT -1 OFFSET 1";
        let expected = Vec::from_iter(decimals.windows(2).map(|pair| pair[0] + pair[1]));
        assert_eq!(desk.select::<Decimal>(pairs, ()).await, expected);

        let times = times(rng);
        let offset = |index: usize| [0, 19_800, -28_800][index % 3];
        let of_chrono = Vec::from_iter(times.iter().enumerate().map(|(index, time)| {
            let utc = chrono::DateTime::<chrono::Utc>::from(system_time(*time));
            utc.with_timezone(&chrono::FixedOffset::east_opt(offset(index)).unwrap())
        }));
        let of_time = Vec::from_iter(times.iter().enumerate().map(|(index, time)| {
            let zone = time::UtcOffset::from_whole_seconds(offset(index)).unwrap();
            time::OffsetDateTime::from(system_time(*time)).to_offset(zone)
        }));
        let civil = Vec::from_iter(times.iter().map(|time| jiff::tz::Offset::UTC.to_datetime(*time)));
        agrees_with_rust("DATE", ALL_FORMS, civil.iter().map(|time| time.date()).collect()).await;
        agrees_with_rust("DATE", ALL_FORMS, of_chrono.iter().map(|time| time.date_naive()).collect()).await;
        agrees_with_rust("DATE", WITHOUT_JSON, of_time.iter().map(|time| time.date()).collect()).await;
        agrees_with_rust("TIMESTAMP", ALL_FORMS, of_chrono.iter().map(|time| time.naive_local()).collect())
            .await;
        agrees_with_rust("TIMESTAMP", WITHOUT_JSON, times.iter().map(|time| system_time(*time)).collect())
            .await;
        agrees_with_rust("TIMESTAMP", ALL_FORMS, civil).await;
        agrees_with_rust("TIMESTAMP", ALL_FORMS, of_chrono).await;
        agrees_with_rust("TIMESTAMP", WITHOUT_JSON, of_time).await;
        agrees_with_rust("TIMESTAMP", ALL_FORMS, times).await;

        let uuids = (0..ROWS).map(|_| Uuid::from_slice(&rng.bytes(16)).unwrap());
        agrees_with_rust("UUID", ALL_FORMS, uuids.collect()).await;
        let priorities = (0..ROWS).map(|_| rng.one_of([Priority::Low, Priority::Normal, Priority::High]));
        agrees_with_rust("ENUM('Low', 'Normal', 'High')", ALL_FORMS, priorities.collect()).await;
        let large = Vec::from_iter((0..ROWS).map(|_| i64::MAX.cast_unsigned() - rng.below(4_u64)));
        let desk = agrees_with_rust("INTEGER", ALL_FORMS, large).await;
        assert_fails(desk.mirror.query::<u64>("SELECT sum(value) FROM t", ()).all().await, "overflow");
        let above = desk.mirror.query::<u64>("SELECT value FROM t WHERE value < ?", u64::MAX);
        assert_fails(above.all().await, "above 2^63");
    }
}

#[tokio::test(start_paused = true)]
async fn u114_decimals_are_exact_or_an_error() {
    let decimal = |text: &str| text.parse::<Decimal>().unwrap();
    let with = async |declared: &str, texts: &'static [&str]| {
        let insert = move |rows: &mut Rows| {
            for text in texts {
                rows.insert("t", decimal(text));
            }
        };
        with_rows(&format!("CREATE TABLE t (price {declared})"), insert).await
    };
    let desk = with("DECIMAL(12, 2)", &["1.10", "2.20"]).await;
    let sql = "SELECT sum(price) > 3.30, sum(price) = '3.30', total(price) = ?, sum(1), sum(0.125) FROM t";
    assert_eq!(
        desk.select::<(bool, bool, bool, u8, f64)>(sql, decimal("3.3")).await,
        [(false, true, true, 2, 0.25)]
    );
    assert_eq!(desk.select::<Decimal>("SELECT price FROM t", ()).await[0].to_string(), "1.10");
    let close = desk.mirror.query::<u8>("SELECT 1 FROM t WHERE price < ?", decimal("1.1000000000000000001"));
    assert_fails(close.all().await, "more than 15 digits");

    let (log, _guard) = Log::capture();
    for (declared, texts, cause) in [
        ("DECIMAL(12, 2)", &["1.005"][..], "more digits than DECIMAL(12, 2)"),
        ("NUMERIC(4, 2)", &["100"], "more digits than DECIMAL(4, 2)"),
        ("DECIMAL(15, 2)", &["9999999999999.99", "1.02"], "a sum of decimals has more than 15 digits"),
        ("REAL", &["12345678.123456789012"], "which SQL would change"),
    ] {
        let desk = with(declared, texts).await;
        assert_fails(desk.mirror.query::<Decimal>("SELECT sum(price) FROM t", ()).all().await, cause);
    }
    assert_eq!(log.lines_with("a decimal in a REAL column").len(), 1, "{}", log.text());
    for (declared, cause) in
        [("DECIMAL(19, 4)", "SQLite keeps 15"), ("DECIMAL", "needs its digits"), ("ENUM", "variants")]
    {
        assert_fails(
            definition(&format!("CREATE TABLE t (a {declared})"), &desk.tickets).build("unused"),
            cause,
        );
    }
}

#[tokio::test(start_paused = true)]
async fn u114_a_time_has_one_spelling_that_agrees_with_the_functions_of_sql() {
    let ten: Timestamp = "2027-03-01T10:00:00Z".parse().unwrap();
    let schema = "CREATE TABLE t (at TIMESTAMP, old TEXT, note TEXT, times JSON, seconds INTEGER)";
    let desk =
        with_rows(schema, move |rows| rows.insert("t", (json!(ten), ten, ten.to_string(), [ten], 5))).await;
    let (log, _guard) = Log::capture();
    for (condition, expected) in [
        ("at > datetime('2027-03-01 10:00') AND ?1 = ?1", 0),
        ("at = datetime(?1)", 1),
        ("at = '2027-03-01T11:00+01:00' AND at >= ?1", 1),
        ("datetime(at) = ?1 AND date(at) = '2027-03-01'", 1),
        ("?1 IN (SELECT value FROM json_each(times))", 1),
        ("times ->> 0 <= ?1", 1),
        ("old = ?1 AND note = '2027-03-01T10:00:00Z'", 1),
    ] {
        let query =
            desk.mirror.query_unchecked::<u8>(&format!("SELECT count(*) FROM t WHERE {condition}"), ten);
        assert_eq!(query.all().await.unwrap()[0], expected, "{condition}");
    }
    assert_eq!(desk.select::<String>("SELECT note FROM t", ()).await, ["2027-03-01T10:00:00Z"]);
    assert!(log.lines_with("WARN").is_empty(), "{}", log.text());
    desk.select::<u8>("SELECT 1 FROM t WHERE old > datetime('2027-03-01 10:00')", ()).await;
    desk.select::<u8>("SELECT 1 FROM t WHERE note >= ?", ten).await;
    assert_eq!(log.lines_with("declare the column as TIMESTAMP").len(), 2, "{}", log.text());

    for (condition, cause) in [
        ("at > 'yesterday' AND ?", "is no time"),
        ("at < '2021' AND ?", "is no time such as '2027-03-01'"),
        ("at > unixepoch() AND ?", "is a number"),
        ("seconds < ?", "is compared with a number"),
        ("seconds < datetime(?)", "is compared with a number"),
    ] {
        let query = desk.mirror.query_unchecked::<u8>(&format!("SELECT 1 FROM t WHERE {condition}"), ten);
        assert_fails(query.all().await, cause);
    }
}

#[tokio::test(start_paused = true)]
async fn u114_parameters_give_the_right_rows_or_an_error() {
    let desk = Desk::with_new_defaults().await;
    desk.edit(1, "acme", "first").await;
    desk.comment(1, [7], "refund").await;
    let ids = |sql, parameters| desk.mirror.query::<u32>(sql, parameters).all_tenants();
    assert_fails(
        desk.mirror.query::<u32>("SELECT id FROM tickets WHERE id = ?", ()).all().await,
        "but got 0",
    );
    let range = "SELECT id FROM tickets WHERE id < :high AND id > :low";
    assert_fails(ids(range, json!([0, 5])).all().await, "the parameters have names");
    assert_eq!(*ids(range, json!({ "low": 0, "high": 5 })).all().await.unwrap(), [1]);
    assert_eq!(*ids("SELECT number FROM words WHERE ticket = ?", json!("1")).all().await.unwrap(), [7]);
    assert_eq!(*ids("SELECT number FROM words WHERE ticket = '1'", json!([])).all().await.unwrap(), [7]);
    assert_eq!(
        *ids("SELECT count(*) AS n FROM tickets HAVING n < ?", json!("1")).all().await.unwrap(),
        [0; 0]
    );
    assert_eq!(desk.select::<u32>("SELECT id FROM tickets WHERE id < ?", f64::INFINITY).await, [1]);
    assert_fails(
        desk.mirror.query::<u32>("SELECT id FROM tickets WHERE id < ?", f64::NAN).all().await,
        "is NaN",
    );
}

#[tokio::test(start_paused = true)]
async fn u114_a_flattened_row_gets_what_a_plain_one_gets() {
    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    struct Order {
        is_paid: bool,
        at: Timestamp,
        price: Decimal,
        tags: Vec<String>,
    }
    #[derive(Deserialize)]
    struct Line {
        #[serde(flatten)]
        order: Order,
    }
    let order = Order {
        is_paid: true,
        at: Timestamp::UNIX_EPOCH,
        price: Decimal::new(995, 2),
        tags: vec!["a".into()],
    };
    let stored = order.clone();
    let schema = "CREATE TABLE t (is_paid BOOLEAN, at TIMESTAMP, price DECIMAL(6, 2), tags JSON)";
    let desk = with_rows(schema, move |rows| rows.insert("t", &stored)).await;
    assert_eq!(desk.select::<Line>("SELECT * FROM t", ()).await[0].order, order);
    assert_eq!(desk.select::<Order>("SELECT * FROM t", ()).await, [order]);
}

#[tokio::test(start_paused = true)]
async fn u114_a_value_gets_the_form_only_of_what_it_is_really_compared_with() {
    let schema =
        "CREATE TABLE t (n INTEGER, value TEXT, seen TEXT, tags JSON, day DATE, p ENUM('Low', 'High'));
        CREATE VIEW years AS SELECT strftime('%Y', day) AS n FROM t";
    let desk = with_rows(schema, |rows| {
        rows.insert("t", (1, "12345", (), [5], "2027-03-01", "High"));
        rows.insert("t", (2, "[x]", (), [0; 0], (), "Low"));
    })
    .await;
    for (sql, parameter, expected) in [
        ("SELECT n FROM years WHERE n = ?", json!("2027"), json!(["2027"])),
        ("SELECT n FROM (SELECT 'x' || 1 n FROM t LIMIT 1) WHERE n <> ?", json!("1"), json!(["x1"])),
        ("WITH c(n) AS (SELECT '7') SELECT c.n FROM c, t WHERE c.n = ? LIMIT 1", json!("7"), json!(["7"])),
        ("SELECT n FROM t, json_each(tags) j WHERE j.value = ?", json!(5), json!([1])),
        ("SELECT n FROM t WHERE ? IN (n, value)", json!("12345"), json!([1])),
        ("SELECT n FROM t WHERE value IN (SELECT value FROM json_each(?))", json!(["[x]"]), json!([2])),
        ("SELECT n FROM t WHERE (day IS NULL) = ? AND tags = '[ ]'", json!(true), json!([2])),
        ("SELECT sum(?1 IS NULL OR n) FROM t", json!(1), json!([2])),
        ("SELECT n FROM t GROUP BY n HAVING max(day) >= datetime(?)", json!("2027-03-01"), json!([1])),
        ("SELECT max(p) AS top FROM t GROUP BY n ORDER BY top", json!([]), json!(["Low", "High"])),
        ("SELECT n FROM t ORDER BY coalesce(p, 'Low')", json!([]), json!([2, 1])),
    ] {
        assert_eq!(json!(desk.select::<serde_json::Value>(sql, parameter).await), expected, "{sql}");
    }
    let unseen = "SELECT count(*) FROM t WHERE coalesce(seen, '') < ?";
    assert_eq!(desk.select::<u8>(unseen, Timestamp::UNIX_EPOCH).await, [2]);
}

#[tokio::test(start_paused = true)]
async fn u114_the_sql_of_an_invoice_is_exact_or_an_error() {
    let schema =
        "CREATE TABLE t (price DECIMAL(12, 2), paid DECIMAL(12, 2), due DATE, status ENUM('Open', 'Paid'),
        open DECIMAL(12, 2) AS (price - paid))";
    let desk = with_rows(schema, |rows| rows.insert("t", ("2.01", "1.81", "2027-03-31", "Paid"))).await;
    for (sql, parameter, expected) in [
        ("SELECT sum(round(price * ?, 2)) FROM t", json!("0.5"), "1.01"),
        ("SELECT round(round(1.15 * -0.1, 2) + round(2.5) + round(7, 2), 2)", json!([]), "9.88"),
        ("SELECT open FROM t WHERE open = ?", json!("0.20"), "0.20"),
        ("SELECT max(price, ?) FROM t", json!("1"), "2.01"),
        ("SELECT sum(price) total FROM t HAVING total > ?", json!("2"), "2.01"),
        ("SELECT paid FROM t WHERE date(due) >= ?", json!("2027-03-31T00:00:00Z"), "1.81"),
    ] {
        assert_eq!(desk.select::<Decimal>(sql, parameter).await, [expected.parse().unwrap()], "{sql}");
    }
    let zoned: jiff::ZonedDateTime = "2027-04-01T10:00:00+00:00[UTC]".parse().unwrap();
    assert_eq!(desk.select::<u8>("SELECT 1 FROM t WHERE due < date(?)", zoned).await, [1]);
    for (sql, cause) in [
        ("SELECT 1 FROM t WHERE strftime('%m', due) = ?", "CAST"),
        ("SELECT ? FROM t WHERE strftime('%Y', due) > 2026", "CAST"),
        ("SELECT CASE status WHEN 'Open' THEN ? WHEN 'paid' THEN 1 END FROM t", "does not fit ENUM"),
        ("SELECT ? - due FROM t", "julianday"),
    ] {
        assert_fails(desk.mirror.query::<u8>(sql, 3).all().await, cause);
    }
}
