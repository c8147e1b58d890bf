//! A program that moves money between sharded accounts, and prints when each transfer begins and ends.

use std::{env, process, time::Duration};

use serde::{Deserialize, Serialize};
use throng::{
    durable::Store,
    prelude::*,
    queries::{AnyCollection, Collection},
};
use throng_backup::{BackupOptions, Backups};
use throng_cluster::{Cluster, ClusterOptions};
use throng_console::{Console, ConsoleArgs};
use throng_test_support::Rng;
use tokio::time::interval;

use super::support::now;

pub(super) const NODES: [&str; 3] = ["a", "b", "c"];
pub(super) const PURPOSE: &str = "a confidential purpose";
const ACCOUNTS: u32 = 40;
const TRANSFER_INTERVAL: Duration = Duration::from_millis(20);
const TRANSFERS: Collection<Account, String, String> = Collection::new("transfers");

#[derive(Default, Serialize, Deserialize)]
struct Balance {
    sent: u64,
    received: u64,
}

struct Account(Balance);

impl GenServer for Account {
    type Args = u32;

    async fn init(_number: u32, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Account(ctx.load().await?))
    }
}

impl Persist for Account {
    type State = Balance;
    const COLLECTIONS: &[&dyn AnyCollection<Self>] = &[&TRANSFERS];

    fn state(&self) -> &Balance {
        &self.0
    }
}

#[server(durable = "bank.account")]
impl Account {
    #[call]
    fn transfer(&mut self, id: String, to: u32, ctx: &mut Ctx<Self>) {
        self.0.sent += 1;
        ctx.collection(&TRANSFERS).insert(id, PURPOSE.to_owned());
        ctx.post(&ctx.via(to), Credit);
    }

    #[cast]
    fn credit(&mut self) {
        self.0.received += 1;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the variables of the test that runs it as a program"]
async fn run_as_child() {
    let [Ok(name), Ok(url), Ok(public_key)] = ["NODE", "BACKUP_URL", "PUBLIC_KEY"].map(env::var) else {
        return;
    };
    let node = Node::new(&*name);
    let cluster = Cluster::new(&node, ClusterOptions::default()).unwrap();
    let open = async |shard: &str| {
        let options = throng_raft::RaftOptions::default().with(|options| options.name = shard.to_owned());
        throng_raft::open_with(&cluster, format!("{name}/{shard}"), NODES, options).await.unwrap()
    };
    let store = Store::sharded(open("home").await).shard("two", open("two").await).open().await.unwrap();
    let options =
        BackupOptions::new(url, public_key).with(|options| options.interval = Duration::from_millis(100));
    let accounts = Durable::<Account>::new("accounts", &store).sharded().distributed(&cluster);
    let console = Console::child(
        ConsoleArgs::new(&node).socket(env::current_dir().unwrap().join(format!("{name}.sock"))),
    );
    let tree = Supervisor::rest_for_one("bank").child(console).child(&cluster).child(&store);
    node.start(tree.child(&Backups::new(&store, options).unwrap()).child(&accounts)).await.unwrap();

    let mut rng = Rng::new(&name);
    let mut ticks = interval(TRANSFER_INTERVAL);
    for number in 0..100_000 {
        ticks.tick().await;
        let id = format!("{}-{number}", process::id());
        println!("began {id} {}", now().0);
        if accounts.via(rng.below(ACCOUNTS)).transfer(id.clone(), rng.below(ACCOUNTS)).await.is_ok() {
            println!("acknowledged {id} {}", now().0);
        }
    }
}
