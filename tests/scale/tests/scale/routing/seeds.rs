//! Seeded runs in which nodes, links and subscriptions come and go.

use std::{collections::BTreeMap, convert::identity, env, sync::Arc, time::Duration};

use parking_lot::Mutex;
use rand::{RngExt, SeedableRng, rngs::SmallRng};
use throng_cluster::PlantedFault;
use throng_pubsub::PubSub;
use throng_test::SimulatedCluster;
use tokio::{task::JoinSet, time::sleep};

use super::nodes::{Chat, Reader, SETTLED};

const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];
const TOPICS: u32 = 30;
const ROUNDS: usize = 8;
const STEPS: usize = 20;

/// The sender and the topic of each broadcast. Its number is its index.
type Ledger = Arc<Mutex<Vec<(String, String)>>>;

struct Run {
    cluster: SimulatedCluster,
    random: SmallRng,
    chats: BTreeMap<&'static str, Chat>,
    ledger: Ledger,
    /// Each reader, with the number of the first broadcast after its confirmation.
    readers: Vec<(usize, Reader)>,
}

#[derive(Debug, Default)]
struct Tally {
    complete: usize,
    told_of_a_gap: usize,
    missed_silently: usize,
}

/// `THRONG_SEEDS` is the number of seeds.
#[test]
fn k34_a_confirmed_subscriber_gets_every_broadcast_or_is_told_of_a_gap() {
    let mut tally = Tally::default();
    for seed in 0..env::var("THRONG_SEEDS").map_or(6, |seeds| seeds.parse().unwrap()) {
        run(seed, None, &mut tally);
        assert_eq!(tally.missed_silently, 0, "seed {seed}");
    }
    println!("{tally:?}");
    assert!(tally.told_of_a_gap > 0 && tally.complete > tally.told_of_a_gap / 2);
}

#[test]
fn k34_a_confirmation_that_comes_too_early_is_noticed() {
    let mut tally = Tally::default();
    run(0, Some(PlantedFault::SubscriptionIsConfirmedEarly), &mut tally);
    assert!(tally.missed_silently > 0, "{tally:?}");
}

#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn run(seed: u64, fault: Option<PlantedFault>, tally: &mut Tally) {
    let cluster = SimulatedCluster::with_seed(seed);
    if let Some(fault) = fault {
        cluster.plant(fault);
    }
    let (chats, ledger, readers) = Default::default();
    let mut run = Run { cluster, random: SmallRng::seed_from_u64(seed), chats, ledger, readers };
    for name in &NAMES[..3] {
        run.start(name).await;
    }
    for _ in 0..ROUNDS {
        run.round().await;
        run.check(tally);
    }
}

impl Run {
    async fn round(&mut self) {
        self.change_members().await;
        let mut joins = JoinSet::new();
        let pause_max = [5, 100, 1_500][self.random.random_range(0..3)];
        for _ in 0..STEPS {
            let topic = format!("brief:{}", self.random.random_range(0..TOPICS));
            let chat = self.any_chat();
            match self.random.random_range(0..12) {
                0 => self.disturb().await,
                1..6 => drop(joins.spawn(join(chat, self.any_chat(), topic, self.ledger.clone()))),
                _ => (0..TOPICS).for_each(|topic| say(&chat, &format!("brief:{topic}"), &self.ledger)),
            }
            sleep(Duration::from_millis(self.random.random_range(0..pause_max))).await;
        }
        self.readers.extend(joins.join_all().await);
        self.cluster.repair().await;
        sleep(SETTLED).await;
    }

    async fn change_members(&mut self) {
        let name = NAMES[self.random.random_range(2..NAMES.len())];
        if self.chats.remove(name).is_some() {
            // Subscriptions end with their node.
            self.readers.clear();
            if self.random.random() {
                self.cluster.crash(name).await
            } else {
                self.cluster.stop(name, &[]).await
            }
        }
        if self.random.random_bool(0.8) {
            self.start(name).await;
        }
    }

    /// Does not wait for the node's links.
    async fn start(&mut self, name: &'static str) {
        let node = self.cluster.start_with_seeds(name, &NAMES[..1]).await;
        let configure = if self.random.random_bool(0.8) { PubSub::with_routing } else { identity };
        self.chats.insert(name, Chat::on(node, configure).await);
    }

    async fn disturb(&mut self) {
        let (one, other) = (self.any_chat(), self.any_chat());
        let (one, other) = (one.node.name(), other.node.name());
        match self.random.random_range(0..5) {
            _ if one == other => self.cluster.repair().await,
            0 => self.cluster.partition(&[one]),
            1 => self.cluster.cut(one, other),
            2 => self.cluster.cut_one_way(one, other),
            3 => self.cluster.reset(one, other),
            _ => self.cluster.delay(one, other, Duration::from_millis(self.random.random_range(0..1_500))),
        }
    }

    fn check(&mut self, tally: &mut Tally) {
        let ledger = self.ledger.lock();
        for (first, reader) in &self.readers {
            let received = reader.numbers();
            for name in NAMES {
                let of_sender = received.iter().filter(|number| ledger[**number as usize].0 == name);
                assert!(of_sender.is_sorted_by(|earlier, later| earlier < later), "{received:?}");
            }
            let mut sent =
                (*first..ledger.len()).filter(|number| ledger[*number].1 == reader.subscription.topic());
            if reader.has_gap() {
                tally.told_of_a_gap += 1;
            } else if sent.all(|number| received.contains(&(number as u64))) {
                tally.complete += 1;
            } else {
                tally.missed_silently += 1;
            }
        }
        self.readers.retain(|(_, reader)| !reader.has_gap() && self.random.random());
    }

    fn any_chat(&mut self) -> Chat {
        self.chats.values().nth(self.random.random_range(0..self.chats.len())).unwrap().clone()
    }
}

/// Joins as a channel does, which goes on without a silent node. Another node broadcasts at once.
async fn join(chat: Chat, other: Chat, topic: String, ledger: Ledger) -> (usize, Reader) {
    let _ = chat.pubsub.confirm_subscriptions(&topic).await;
    let reader = chat.subscribe(&topic);
    let first = ledger.lock().len();
    say(&other, &topic, &ledger);
    (first, reader)
}

fn say(chat: &Chat, topic: &str, ledger: &Ledger) {
    let mut ledger = ledger.lock();
    chat.say(topic, ledger.len() as u64);
    ledger.push((chat.node.name().to_owned(), topic.to_owned()));
}
