//! Handlers on three nodes whose transactions all want the same entry (U57).

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::SeqCst},
    },
    time::Duration,
};

use throng::{durable::SharedTable, prelude::*};
use tokio::time::{Instant, sleep};

use crate::simulated::{
    nodes::{Nodes, VOTERS},
    seconds,
};

#[derive(Clone)]
struct Shop {
    /// The holder of each seat, or zero. The entry 0 is the last order number.
    table: SharedTable<u32, u32>,
    runs: Arc<AtomicUsize>,
}

struct Customer {
    taken: Vec<u32>,
    shop: Shop,
}

impl GenServer for Customer {
    type Args = Shop;

    async fn init(shop: Shop, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Customer { taken: ctx.load().await?, shop })
    }
}

impl Persist for Customer {
    type State = Vec<u32>;

    fn state(&self) -> &Vec<u32> {
        &self.taken
    }
}

#[server(durable = "customer")]
impl Customer {
    #[call]
    fn take_seat_later(&mut self, holder: u32, at: std::time::SystemTime, ctx: &mut Ctx<Self>) {
        ctx.schedule_at("seat", at, TakeSeat { holder });
    }

    #[cast]
    async fn take_seat(&mut self, holder: u32, ctx: &mut Ctx<Self>) {
        self.shop.runs.fetch_add(1, SeqCst);
        let taken = ctx.transaction(&self.shop.table, move |seats| {
            let free = seats.iter().filter(|(_, holder)| **holder == 0).map(|(seat, _)| *seat).min();
            let seat = free.ok_or(())?;
            seats.put(seat, holder);
            Ok::<_, ()>(seat)
        });
        self.taken.extend(taken.await.ok().and_then(Result::ok));
    }

    /// Another customer may take the seat between its transactions.
    #[cast]
    async fn take_seat_and_look(&mut self, holder: u32, ctx: &mut Ctx<Self>) {
        self.take_seat(holder, ctx).await;
        sleep(Duration::from_millis(10)).await;
        drop(ctx.transaction(&self.shop.table, |seats| Ok::<_, ()>(seats.get(&0))).await);
    }

    #[call]
    async fn order(&mut self, ctx: &mut Ctx<Self>) -> Option<u32> {
        let taken = ctx.transaction(&self.shop.table, |numbers| {
            let next = numbers.get(&0).unwrap_or(0) + 1;
            numbers.put(0, next);
            Ok::<_, ()>(next)
        });
        taken.await.ok()?.ok()
    }
}

async fn open_shops(nodes: &Nodes) -> (Vec<Durable<Customer, u32>>, Shop) {
    let runs = Arc::<AtomicUsize>::default();
    let mut all = Vec::new();
    let mut last = None;
    for node in nodes.cluster.nodes() {
        let store = nodes.store(node.name());
        let shop =
            Shop { table: SharedTable::builder("shop").open(&store).await.unwrap(), runs: runs.clone() };
        last = Some(shop.clone());
        let customers =
            Durable::with_args("customers", &store, move |_| shop.clone()).distributed(node.cluster());
        node.start(&customers).await.unwrap();
        all.push(customers);
    }
    sleep(seconds(2)).await;
    (all, last.unwrap())
}

async fn assert_fifty_seats_are_taken_within_two_seconds(shop: &Shop) {
    let began = Instant::now();
    let holders = || BTreeSet::from_iter((1..=50).filter_map(|seat| shop.table.get(&seat)));
    while holders() != (1..=50).collect() {
        assert!(began.elapsed() < seconds(2), "{:?}", holders());
        sleep(Duration::from_millis(10)).await;
    }
    println!("{} runs in {:?}", shop.runs.load(SeqCst), began.elapsed());
    assert!(shop.runs.load(SeqCst) < 250);
}

async fn free_fifty_seats(shop: &Shop) {
    for seat in 1..=50 {
        shop.table.put(seat, 0).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn u57_fifty_timers_take_fifty_entries_within_two_seconds() {
    let nodes = Nodes::three().await;
    let (customers, shop) = open_shops(&nodes).await;
    free_fifty_seats(&shop).await;
    let (at, due) = (nodes.node("a").clock().system_time() + seconds(2), Instant::now() + seconds(2));
    for holder in 1..=50 {
        customers[0].via(holder).take_seat_later(holder, at).await.unwrap();
    }
    tokio::time::sleep_until(due).await;
    assert_fifty_seats_are_taken_within_two_seconds(&shop).await;
}

#[tokio::test(start_paused = true)]
async fn u57_no_cast_is_lost_for_the_conflict_of_its_transaction() {
    let nodes = Nodes::three().await;
    let (customers, shop) = open_shops(&nodes).await;
    free_fifty_seats(&shop).await;
    for holder in 1..=50 {
        customers[0].via(holder).take_seat(holder).unwrap();
    }
    assert_fifty_seats_are_taken_within_two_seconds(&shop).await;
}

#[tokio::test(start_paused = true)]
async fn u57_no_cast_is_lost_if_its_second_transaction_finds_the_conflict() {
    let nodes = Nodes::three().await;
    let (customers, shop) = open_shops(&nodes).await;
    free_fifty_seats(&shop).await;
    for holder in 1..=50 {
        customers[0].via(holder).take_seat_and_look(holder).unwrap();
        sleep(Duration::from_millis(5)).await;
    }
    assert_fifty_seats_are_taken_within_two_seconds(&shop).await;
}

/// A commit takes longer than the time between two calls, so the nodes conflict.
#[tokio::test(start_paused = true)]
async fn u57_a_hundred_calls_a_second_each_get_the_next_number() {
    let mut nodes = Nodes::three().await;
    let (customers, _) = open_shops(&nodes).await;
    for name in VOTERS {
        nodes.cluster.disk(name).set_sync_time(Duration::from_millis(2));
    }
    let mut calls = Vec::new();
    for key in 0..1_000 {
        calls.push(tokio::spawn(customers[key as usize % VOTERS.len()].via(key).order().send()));
        sleep(Duration::from_millis(10)).await;
    }
    let last_sent = Instant::now();
    let mut numbers = BTreeSet::new();
    for call in calls {
        numbers.insert(call.await.unwrap().unwrap().unwrap());
    }
    println!("the last reply came {:?} after the last call", last_sent.elapsed());
    assert_eq!(numbers, (1..=1_000).collect());
}
