//! Tables that follow from types (U121).

use std::{
    collections::BTreeMap,
    time::{Duration, SystemTime},
};

use jiff::Timestamp;
use rust_decimal::Decimal;
use serde::{Deserialize, Serialize};
use throng::{
    durable::Store,
    mirror::{Column, Mirror, MirrorBuilder, Table},
    prelude::*,
    records::{Id, Item, Record, Records, WithId},
};
use tokio::time::{Instant, sleep};

use super::blog::{Article, Author, Blog, Comment, DurableArticleClient, article};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Record, Table)]
#[record("orders", collection(lines: u64 => Line))]
#[serde(rename_all = "camelCase")]
#[table(index = [stage, placed_at])]
struct Order {
    #[table(tenant)]
    shop: String,
    stage: Stage,
    placed_at: Timestamp,
    seen_at: Option<SystemTime>,
    paid_at: chrono::DateTime<chrono::Utc>,
    due: time::Date,
    parcel: Option<uuid::Uuid>,
    #[table(column = "DECIMAL(12, 2)")]
    total: Decimal,
    group: Cents,
    is_gift: bool,
    #[table(index)]
    tags: Vec<String>,
    address: Address,
    #[table(skip)]
    #[serde(default)]
    remark: String,
    #[serde(default)]
    door_code: Option<Secret>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, Column)]
#[serde(rename_all = "snake_case")]
enum Stage {
    Open,
    InTransit,
    Delivered,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Column)]
struct Cents(i64);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Column)]
struct Address {
    lines: Vec<String>,
    extras: BTreeMap<String, u8>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Secret(String);

#[derive(Serialize, Deserialize, Item, Table)]
struct Line {
    count: u8,
}

fn order(shop: &str, stage: Stage, tags: &[&str]) -> Order {
    Order {
        shop: shop.into(),
        stage,
        placed_at: "2030-01-02T03:04:05.678Z".parse().unwrap(),
        seen_at: Some(SystemTime::UNIX_EPOCH),
        paid_at: "2030-01-02T03:04:05Z".parse().unwrap(),
        due: time::Date::from_ordinal_date(2030, 40).unwrap(),
        parcel: Some(uuid::Uuid::from_u128(7)),
        total: "1.10".parse().unwrap(),
        group: Cents(-5),
        is_gift: true,
        tags: tags.iter().map(|tag| (*tag).to_owned()).collect(),
        address: Address { lines: vec!["1 Main Street".into()], extras: [("floor".into(), 2)].into() },
        remark: String::new(),
        door_code: None,
    }
}

async fn start(store: &Store, builder: MirrorBuilder) -> Mirror {
    let mirror = builder.build("unused").unwrap();
    store.node().start(&mirror).await.unwrap();
    mirror
}

async fn shop() -> (Records<Order>, Mirror) {
    let store = Store::in_memory(&Node::new("shop"));
    let orders = Records::new(&store);
    store.node().start(&orders).await.unwrap();
    let schema = "CREATE VIEW gifts AS SELECT id FROM orders WHERE isGift";
    let mirror = start(&store, Mirror::builder("shop", schema).records(&orders)).await;
    (orders, mirror)
}

#[tokio::test(start_paused = true)]
async fn u121_a_record_is_its_own_row_without_its_skipped_and_secret_fields() {
    let (orders, mirror) = shop().await;
    let shown = order("a", Stage::InTransit, &["red"]);
    let whole = Order { remark: "private".into(), door_code: Some(Secret("1234".into())), ..shown.clone() };
    let id = orders.create(whole).await.unwrap();

    let row = mirror.query::<WithId<Order>>("SELECT * FROM orders", ()).tenant("a").one().await.unwrap();
    assert_eq!(row, WithId { id, record: shown.clone() });
    assert_eq!(serde_json::to_value(&row).unwrap()["id"], id.as_str());
    assert_eq!(mirror.query::<Order>("SELECT * FROM orders", ()).tenant("a").one().await.unwrap(), shown);
    assert_eq!(mirror.query::<Id<Order>>("SELECT id FROM gifts", ()).tenant("a").one().await.unwrap(), id);
    for sql in ["SELECT remark FROM orders", "SELECT doorCode FROM orders"] {
        let error = mirror.query::<String>(sql, ()).tenant("a").all().await.unwrap_err();
        assert!(error.to_string().contains("no such column"), "{error}");
    }

    orders.delete(id).await.unwrap();
    assert!(mirror.query::<Order>("SELECT * FROM orders", ()).tenant("a").all().await.unwrap().is_empty());
}

#[tokio::test(start_paused = true)]
async fn u121_columns_compare_as_their_types_and_a_list_has_a_table_within_the_tenant() {
    let (orders, mirror) = shop().await;
    let delivered = orders.create(order("a", Stage::Delivered, &["red", "big", "red"])).await.unwrap();
    let open = orders.create(order("a", Stage::Open, &["red"])).await.unwrap();
    orders.create(order("a", Stage::InTransit, &[])).await.unwrap();
    orders.create(order("b", Stage::Open, &["red", "other"])).await.unwrap();

    let red =
        "SELECT o.id FROM orders o JOIN orders_tags t ON t.id = o.id WHERE t.value = ? ORDER BY o.stage";
    assert_eq!(*mirror.query::<Id<Order>>(red, ("red",)).tenant("a").all().await.unwrap(), [open, delivered]);
    let tags = mirror.query::<String>("SELECT DISTINCT value FROM orders_tags ORDER BY 1", ());
    assert_eq!(*tags.tenant("a").all().await.unwrap(), ["big", "red"]);
    let sums = mirror.query::<(Decimal, i64)>("SELECT sum(total), sum(\"group\") FROM orders", ());
    assert_eq!(sums.tenant("a").one().await.unwrap(), ("3.30".parse().unwrap(), -15));
}

#[tokio::test(start_paused = true)]
async fn u121_a_collection_has_a_table_that_follows_its_references() {
    let blog = Blog::in_memory().await;
    let builder = Mirror::builder("blog", "")
        .records(&blog.authors)
        .records(&blog.articles)
        .collection(&blog.articles, &Article::COMMENTS)
        .collection(&blog.articles, &Article::FAVOURITES);
    let mirror = start(&blog.store, builder).await;
    let (ada, bob) = (blog.author("Ada").await, blog.author("Bob").await);
    let id = blog.articles.create(article(ada)).await.unwrap();
    let comment = Comment { author: bob, mentions: vec![ada], text: "Hi".into() };
    blog.articles.via(id).comment(7, comment.clone()).await.unwrap();
    blog.articles.via(id).favour(bob).await.unwrap();

    let comments =
        mirror.query::<Comment>("SELECT * FROM articles_comments WHERE article = ? AND key = 7", (id,));
    assert_eq!(*comments.all().await.unwrap(), [comment]);
    let fans =
        mirror.query::<Author>("SELECT a.* FROM articles_favourites f JOIN authors a ON a.id = f.key", ());
    assert_eq!(*fans.all().await.unwrap(), [Author { name: "Bob".into() }]);
    blog.authors.erase(bob).await.unwrap();
    assert!(comments.all().await.unwrap().is_empty());
}

#[tokio::test(start_paused = true)]
async fn u86_a_query_waits_only_for_the_records_that_fill_its_tables() {
    let blog = Blog::in_memory().await;
    let schema = "CREATE VIEW readers AS SELECT value FROM articles_readers; CREATE TABLE names (name TEXT)";
    let builder = Mirror::builder("blog", schema)
        .records(&blog.articles)
        .rows(&blog.authors, |_, author, rows| rows.insert("names", &author.name))
        .records(&blog.authors);
    let mirror = start(&blog.store, builder).await;
    let count = |table: &str| mirror.query_unchecked::<u32>(&format!("SELECT count(*) FROM {table}"), ());
    let add_article = async |name: &str| {
        let author = blog.author(name).await;
        blog.articles.create(Article { readers: [author].into(), ..article(author) }).await.unwrap();
    };
    mirror.catch_up().await.unwrap();

    let began = Instant::now();
    for (number, table) in (1..).zip(["articles", "articles_readers", "readers", "authors", "names"]) {
        add_article(table).await;
        assert_eq!(count(table).one().await.unwrap(), number, "{table}");
    }
    let author = blog.author("Ada").await;
    mirror.catch_up().await.unwrap();
    blog.articles.create(article(author)).await.unwrap();
    assert_eq!(count("authors").one().await.unwrap(), 6);
    assert_eq!(count("articles").allow_stale().one().await.unwrap(), 5);
    assert!(began.elapsed() < Duration::from_millis(100), "no query has waited for the follower's pause");

    // Queries of other tables do not keep the article out.
    for _ in 0..12 {
        sleep(Duration::from_millis(10)).await;
        count("authors").one().await.unwrap();
    }
    assert_eq!(count("articles").allow_stale().one().await.unwrap(), 6);
}

#[tokio::test(start_paused = true)]
async fn u121_a_table_that_cannot_be_right_is_refused_with_its_remedy() {
    #[derive(Clone, Serialize, Deserialize, Record, Table)]
    #[record("seats", key = (String, u8))]
    struct Seat {
        is_taken: bool,
    }

    #[derive(Clone, Serialize, Deserialize, Record, Table)]
    #[record("rooms")]
    #[table(index = [flor])]
    struct Room {
        floor: u8,
    }

    #[derive(Clone, Serialize, Deserialize, Record, Table)]
    #[record("invoices")]
    struct Invoice {
        #[record(on_delete = delete)]
        order: Id<Order>,
    }

    let store = Store::in_memory(&Node::new("shop"));
    let orders = Records::<Order>::new(&store);
    let new = || Mirror::builder("shop", "");
    for (builder, remedy) in [
        (new().records(&orders).collection(&orders, &Order::LINES), "its items need one too"),
        (new().records(&Records::<Invoice>::new(&store)).records(&orders), "`#[table(shared)]`"),
        (new().records(&Records::<Seat>::new(&store)), "name each with `#[table(key = […])]`"),
        (new().records(&Records::<Room>::new(&store)), "`flor`"),
    ] {
        let error = builder.build("unused").unwrap_err().to_string();
        assert!(error.contains(remedy), "{error}");
    }
}
