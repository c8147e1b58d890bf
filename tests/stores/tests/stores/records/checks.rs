//! A record saves no value that would break its table, or that would cross into another tenant (U119, U122).

use std::collections::BTreeMap;

use rust_decimal::Decimal;
use serde::{Deserialize, Serialize};
use throng::{
    durable::Store,
    mirror::Table,
    prelude::*,
    records::{FieldError, Id, Item, Record, Records, methods},
    web::HttpError,
};
use throng_test_support::Log;

use super::blog::cause;

#[derive(Clone, Serialize, Deserialize, Record, Table)]
#[record("shops")]
#[table(tenant = id)]
struct Shop {}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Record, Table)]
#[record("products")]
struct Product {
    #[record(on_delete = delete)]
    #[table(tenant)]
    shop: Id<Shop>,
    #[table(flatten)]
    stock: Stock,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, Table)]
struct Stock {
    #[table(column = "DECIMAL(6, 2)")]
    price: Option<Decimal>,
    count: u64,
    due: Option<jiff::Timestamp>,
    #[table(index)]
    batches: Vec<u64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Record, Table)]
#[record("orders", collection(lines: u64 => Line))]
struct Order {
    #[table(tenant)]
    shop: String,
    #[record(on_delete = clear)]
    gifts: Vec<Id<Product>>,
    #[record(on_delete = clear)]
    branch: Option<Id<Shop>>,
    #[record(on_delete = clear)]
    #[table(shared)]
    supplier: Option<Id<Shop>>,
}

#[derive(Clone, Serialize, Deserialize, Item, Table)]
struct Line {
    #[table(tenant)]
    shop: String,
    #[record(on_delete = delete)]
    product: Id<Product>,
    count: u64,
}

#[methods]
impl Product {
    #[call]
    fn restock(&mut self, stock: Stock) {
        self.stock = stock;
    }
}

#[methods]
impl Order {
    #[call]
    fn add(&mut self, line: Line, ctx: &mut Ctx<Self>) {
        ctx.collection(&Order::LINES).insert(1, line);
    }

    #[call]
    async fn has_lines(&self, ctx: &mut Ctx<Self>) -> Result<bool, Halt> {
        Ok(ctx.collection(&Order::LINES).get(&1).await?.is_some())
    }

    #[cast]
    fn give(&mut self, gift: Id<Product>) {
        self.gifts.push(gift);
    }

    #[call]
    fn move_to(&mut self, shop: String) {
        self.shop = shop;
    }
}

/// Two shops with a product each, and an order of the first.
struct Mall {
    products: Records<Product>,
    orders: Records<Order>,
    own: (Id<Shop>, Id<Product>),
    other: (Id<Shop>, Id<Product>),
    order: Id<Order>,
}

impl Mall {
    async fn start() -> Mall {
        let store = Store::in_memory(&Node::new("mall"));
        let (shops, products, orders) = (Records::new(&store), Records::new(&store), Records::new(&store));
        let tree = Supervisor::one_for_one("mall").child(&shops).child(&products).child(&orders);
        store.node().start(tree).await.unwrap();
        let open_shop = async || {
            let shop = shops.create(Shop {}).await.unwrap();
            (shop, products.create(Product { shop, stock: Stock::default() }).await.unwrap())
        };
        let (own, other) = (open_shop().await, open_shop().await);
        Mall { order: orders.create(order(own.0)).await.unwrap(), products, orders, own, other }
    }

    fn line(&self) -> Line {
        Line { shop: self.own.0.to_string(), product: self.own.1, count: 1 }
    }
}

fn order(shop: Id<Shop>) -> Order {
    Order { shop: shop.to_string(), gifts: Vec::new(), branch: None, supplier: None }
}

fn refused_field<T: std::fmt::Debug>(result: Result<T, CallError>) -> String {
    let error = result.unwrap_err();
    let field = FieldError::of_call(&error).unwrap_or_else(|| panic!("{error}")).field;
    assert_eq!(HttpError::from(error).status(), 422);
    field
}

#[tokio::test(start_paused = true)]
async fn u122_a_value_that_does_not_fit_its_column_is_an_error_of_its_field() {
    let mall = Mall::start().await;
    let (shop, product) = mall.own;
    let price = |text: &str| Stock { price: Some(text.parse().unwrap()), ..Stock::default() };
    for (field, stock) in [
        ("price", price("0.333")),
        ("price", price("10000")),
        ("count", Stock { count: u64::MAX, ..Stock::default() }),
        ("batches", Stock { batches: vec![1, 1 << 63], ..Stock::default() }),
        ("due", Stock { due: Some(jiff::Timestamp::MIN), ..Stock::default() }),
    ] {
        assert_eq!(refused_field(mall.products.via(product).restock(stock.clone()).await), field);
        assert_eq!(refused_field(mall.products.create(Product { shop, stock }).await), field);
    }
    assert_eq!(mall.products.get(product).await.unwrap().stock, Stock::default());
    mall.products.via(product).restock(price("-9999.990")).await.unwrap();

    let order = mall.orders.via(mall.order);
    assert_eq!(refused_field(order.add(Line { count: u64::MAX, ..mall.line() }).await), "count");
    assert!(!order.has_lines().await.unwrap());
}

#[tokio::test(start_paused = true)]
async fn u122_the_record_of_another_tenant_is_a_missing_target_unless_the_reference_is_shared() {
    let mall = Mall::start().await;
    let ((shop, product), (other_shop, other_product)) = (mall.own, mall.other);
    let create = |order| mall.orders.create(order);
    assert_eq!(
        refused_field(create(Order { gifts: vec![product, other_product], ..order(shop) }).await),
        "gifts"
    );
    assert_eq!(refused_field(create(Order { branch: Some(other_shop), ..order(shop) }).await), "branch");
    let allowed =
        Order { gifts: vec![product], branch: Some(shop), supplier: Some(other_shop), ..order(shop) };
    create(allowed).await.unwrap();

    let process = mall.orders.via(mall.order);
    assert_eq!(refused_field(process.add(Line { product: other_product, ..mall.line() }).await), "product");
    let (log, _guard) = Log::capture();
    process.give(other_product).unwrap();
    throng_test::advance(std::time::Duration::from_secs(1)).await;
    assert_eq!(mall.orders.get(mall.order).await.unwrap(), order(shop));
    assert!(log.text().contains("belongs to another tenant"), "{}", log.text());
}

#[tokio::test(start_paused = true)]
async fn u122_an_item_has_the_tenant_of_its_record_and_that_never_changes() {
    let mall = Mall::start().await;
    let process = mall.orders.via(mall.order);
    for shop in [mall.other.0.to_string(), String::new()] {
        let error = cause(process.add(Line { shop: shop.clone(), ..mall.line() }).await);
        assert!(error.to_string().contains("another tenant than its record"), "{error}");
        let error = cause(process.move_to(shop).await);
        assert!(error.to_string().contains("its tenant has changed"), "{error}");
    }
    assert!(!process.has_lines().await.unwrap());
    process.add(mall.line()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn u122_a_blank_tenant_is_a_tenant_too_but_may_be_filled() {
    let mall = Mall::start().await;
    for shop in ["", "0"] {
        let foreign = Order { shop: shop.into(), gifts: vec![mall.own.1], ..order(mall.own.0) };
        assert_eq!(refused_field(mall.orders.create(foreign).await), "gifts");
    }
    let blank = mall.orders.create(Order { shop: String::new(), ..order(mall.own.0) }).await.unwrap();
    mall.orders.via(blank).move_to(mall.own.0.to_string()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn u119_an_id_within_a_type_without_a_derive_is_reported_unless_it_is_kept() {
    #[derive(Clone, Serialize, Deserialize)]
    enum Payer {
        Cash,
        Shop { ids: BTreeMap<u8, Id<Shop>> },
    }

    #[derive(Clone, Serialize, Deserialize, Record)]
    #[record("receipts")]
    struct Receipt {
        payer: Payer,
        #[record(on_delete = keep)]
        earlier_payer: Payer,
    }

    let store = Store::in_memory(&Node::new("mall"));
    let receipts = Records::new(&store);
    store.node().start(&receipts).await.unwrap();
    let shop = Payer::Shop { ids: [(1, "acme".parse().unwrap())].into() };
    let (log, _guard) = Log::capture();
    receipts.create(Receipt { payer: Payer::Cash, earlier_payer: shop.clone() }).await.unwrap();
    assert_eq!(log.text(), "");
    receipts.create(Receipt { payer: shop, earlier_payer: Payer::Cash }).await.unwrap();
    assert_eq!(log.lines_with("Receipt::payer").len(), 1, "{}", log.text());
}
