//! A durable process on three nodes. Run `cargo run -p tickets -- a`, and likewise `b` and `c`.

use std::time::Duration;

use throng::{cluster::Cluster, prelude::*};

struct Tickets {
    sold: u64,
}

impl GenServer for Tickets {
    type Args = String; // The key: each show has its own process.

    async fn init(_show: String, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Tickets { sold: ctx.load().await? })
    }
}

impl Persist for Tickets {
    type State = u64;

    fn state(&self) -> &u64 {
        &self.sold
    }
}

#[server(durable = "tickets")]
impl Tickets {
    #[call]
    fn sell(&mut self) -> u64 {
        self.sold += 1;
        self.sold // The caller gets this reply after two of the three nodes have saved the state.
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let name = std::env::args().nth(1).ok_or("give the name of this node: a, b or c")?;
    let node = Node::new(name.as_str());
    let cluster = Cluster::local(&node)?; // Finds the other nodes on this machine.
    let store =
        throng::store::replicated::open(&cluster, format!("tickets.data/{name}"), ["a", "b", "c"]).await?;
    let tickets = Durable::<Tickets>::new("tickets", &store).distributed(&cluster);
    node.start(Supervisor::rest_for_one("box-office").child(&cluster).child(&store).child(&tickets)).await?;

    println!("waiting for the other nodes");
    store.wait_until_available().await;
    loop {
        match tickets.via("concert".into()).sell().await {
            Ok(number) => println!("sold ticket {number}"),
            Err(error) => eprintln!("{error}"),
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}
