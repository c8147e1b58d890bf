//! Writes to shared tables in the commit of a durable process (U25).

use std::sync::{
    Arc,
    atomic::{AtomicU32, Ordering::SeqCst},
};

use futures_util::future::join_all;
use throng::{
    durable::{SharedTable, Store},
    prelude::*,
};
use throng_test_support::{HANG, backend::Link, eventually};

use crate::{
    site::{Kind, Site, table},
    tables::entries,
};

on_each_back_end!(
    u25_a_checkout_takes_from_the_stock_and_empties_the_cart_in_one_commit,
    u25_the_writes_of_a_failed_handler_are_dropped,
    u25_a_checkout_whose_answer_is_lost_takes_effect_once,
);
on_each_back_end!(shared: u25_a_duplicate_of_a_process_conflicts_alone);

#[derive(Clone)]
pub(crate) struct Shop {
    pub(crate) stock: SharedTable<String, u32>,
    orders: SharedTable<u32, String>,
    starts: Arc<AtomicU32>,
}

pub(crate) struct Cart {
    customer: u32,
    teas: u32,
    shop: Shop,
}

impl GenServer for Cart {
    type Args = (u32, Shop);

    async fn init((customer, shop): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        shop.starts.fetch_add(1, SeqCst);
        Ok(Cart { customer, teas: ctx.load().await?, shop })
    }
}

impl Persist for Cart {
    type State = u32;

    fn state(&self) -> &u32 {
        &self.teas
    }
}

#[server(durable = "test.cart")]
impl Cart {
    #[call]
    pub(crate) fn add(&mut self, teas: u32) -> u32 {
        self.teas += teas;
        self.teas
    }

    /// Takes the teas one by one, so that each transaction has to see the one before. Returns how many are
    /// left.
    #[call]
    pub(crate) async fn check_out(&mut self, note: String, ctx: &mut Ctx<Self>) -> u32 {
        while self.teas > 0 {
            let taken = ctx.transaction(&self.shop.stock, |stock| {
                let left = stock.get("tea").unwrap_or(0).checked_sub(1).ok_or(())?;
                stock.put("tea".into(), left);
                Ok::<_, ()>(())
            });
            if taken.await != Ok(Ok(())) {
                return self.teas;
            }
            self.teas -= 1;
        }
        ctx.put(&self.shop.orders, self.customer, note.clone());
        assert_ne!(note, "crash", "planted");
        0
    }

    #[call]
    pub(crate) fn cancel(&self, ctx: &mut Ctx<Self>) {
        ctx.remove(&self.shop.orders, self.customer);
    }
}

pub(crate) async fn open_shop(node: &Node, store: &Store, name: &str) -> (Durable<Cart, u32>, Shop) {
    let shop = Shop {
        stock: table(store, "stock").await,
        orders: table(store, "orders").await,
        starts: Arc::default(),
    };
    let own = shop.clone();
    let carts = Durable::<Cart, u32>::with_args(name, store, move |customer| (customer, own.clone()));
    node.start(&carts).await.unwrap();
    (carts, shop)
}

async fn u25_a_checkout_takes_from_the_stock_and_empties_the_cart_in_one_commit(kind: Kind) {
    let site = Site::new(kind).await;
    let shops =
        join_all((0..3).map(async |node| {
            open_shop(&site.nodes[node], &site.stores[node], &format!("carts {node}")).await
        }))
        .await;
    let buy = async |customer: u32| {
        let cart = shops[customer as usize % 3].0.via(customer);
        cart.add(2).timeout(HANG).await.unwrap();
        let left = cart.check_out("thanks".into()).timeout(HANG).await.unwrap();
        assert_eq!(cart.add(0).timeout(HANG).await.unwrap(), left);
        left
    };
    let (stock, orders) = (&shops[0].1.stock, &shops[0].1.orders);
    stock.put("tea".into(), 85).await.unwrap();

    // While the stock is enough, no process conflicts.
    assert_eq!(join_all((0..30).map(buy)).await, [0; 30]);
    assert_eq!(shops.iter().map(|(_, shop)| shop.starts.load(SeqCst)).sum::<u32>(), 30);
    assert_eq!(stock.get_latest("tea").await, Ok(Some(25)));

    let left = join_all((30..60).map(buy)).await;
    assert_eq!((left.iter().sum::<u32>(), stock.get_latest("tea").await), (35, Ok(Some(0))));
    assert_eq!(orders.len(), 30 + left.iter().filter(|left| **left == 0).count());
}

async fn u25_the_writes_of_a_failed_handler_are_dropped(kind: Kind) {
    let site = Site::new(kind).await;
    let (carts, Shop { stock, orders, .. }) = open_shop(&site.nodes[0], &site.stores[0], "carts").await;
    let cart = carts.via(7);
    stock.put("tea".into(), 3).await.unwrap();
    cart.add(2).timeout(HANG).await.unwrap();
    assert!(cart.check_out("crash".into()).timeout(HANG).await.is_err());
    let error = cart.check_out("x".repeat(2 << 20)).timeout(HANG).await.unwrap_err();
    assert!(error.to_string().contains("cannot write to a shared table"), "{error}");
    assert_eq!((stock.get_latest("tea").await, orders.len()), (Ok(Some(3)), 0));

    assert_eq!(cart.check_out("thanks".into()).timeout(HANG).await.unwrap(), 0);
    assert_eq!((stock.get("tea"), entries(&orders)), (Some(1), [(7, "thanks".into())].into()));
    cart.cancel().timeout(HANG).await.unwrap();
    assert!(orders.is_empty());
}

async fn u25_a_checkout_whose_answer_is_lost_takes_effect_once(kind: Kind) {
    let site = Site::new(kind).await;
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    let (carts, shop) = open_shop(&site.nodes[0], &store, "carts").await;
    shop.stock.put("tea".into(), 9).await.unwrap();
    carts.via(7).add(2).timeout(HANG).await.unwrap();
    link.set(|faults| faults.loses_answer_in = Some("stock"));
    assert_eq!(carts.via(7).check_out("thanks".into()).timeout(HANG).await.unwrap(), 0);
    assert_eq!((shop.stock.get_latest("tea").await, shop.starts.load(SeqCst)), (Ok(Some(7)), 2));
}

async fn u25_a_duplicate_of_a_process_conflicts_alone(kind: Kind) {
    let site = Site::new(kind).await;
    let (one, shop) = open_shop(&site.nodes[0], &site.stores[0], "carts").await;
    let (two, _) = open_shop(&site.nodes[1], &site.stores[1], "carts").await;
    shop.stock.put("tea".into(), 99).await.unwrap();
    join_all((0..9).map(async |customer| one.via(customer).add(1).timeout(HANG).await.unwrap())).await;
    assert_eq!(two.via(4).add(10).timeout(HANG).await.unwrap(), 11);
    join_all(
        (0..9).map(async |customer| one.via(customer).check_out(String::new()).timeout(HANG).await.unwrap()),
    )
    .await;
    assert_eq!((shop.stock.get_latest("tea").await, shop.starts.load(SeqCst)), (Ok(Some(80)), 10));
}

#[tokio::test(start_paused = true)]
async fn u25_an_outage_in_a_transaction_is_not_stored_as_the_reply_to_an_idempotency_key() {
    let site = Site::new(Kind::Memory).await;
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    let (carts, shop) = open_shop(&site.nodes[0], &store, "carts").await;
    shop.stock.put("tea".into(), 9).await.unwrap();
    carts.via(7).add(2).await.unwrap();
    link.set(|faults| faults.is_cut = true);
    eventually("the table has noticed", || shop.stock.failure().is_some()).await;
    // The table refuses writes until its next read.
    link.set(|faults| faults.is_cut = false);
    assert_eq!(carts.via(7).check_out(String::new()).idempotency_key("once").await.unwrap(), 0);
}
