//! A program that `one_dependency.rs` builds outside the checkout: it calls a second node, and opens a table.

use std::{error::Error, time::Duration};

use throng::cluster::{Authority, Cluster, ClusterOptions, Identity};
use throng::{prelude::*, store::Table};

const ADDER: Name<Adder> = Name::new("adder");
const HOUR: Duration = Duration::from_secs(3_600);

struct Adder(u64);

impl GenServer for Adder {
    type Args = u64;
    async fn init(first: u64, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Adder(first))
    }
}

#[server(remote = "adder")]
impl Adder {
    #[call]
    fn add(&self, more: u64) -> u64 {
        self.0 + more
    }
}

async fn join(node: &Node, authority: &Authority, seeds: Vec<String>) -> Result<Cluster, Box<dyn Error>> {
    let issued = authority.issue(node.name(), HOUR)?;
    let identity =
        Identity::from_pem(node.name(), authority.certificate(), &issued.certificate, &issued.key)?;
    let cluster =
        Cluster::with_identity(node, identity, ClusterOptions::default().with(|o| o.seeds = seeds))?;
    node.start(&cluster).await?;
    Ok(cluster)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let authority = Authority::new(HOUR)?;
    let (a, b) = (Node::new("a"), Node::new("b"));
    let second = join(&b, &authority, Vec::new()).await?;
    b.start(Adder::child(40).name(ADDER)).await?;
    second.serve(ADDER);
    let first = join(&a, &authority, vec![second.address().ok_or("no address")?.to_string()]).await?;
    first.wait_for("b").await;
    let sum = first.remote("b", ADDER).add(2).await?;
    let table = Table::<u8, u64>::builder("sums").disk("sums.table").open(&a).await?;
    table.put(1, sum).await?;
    println!("{:?}", table.get(&1));
    Ok(table.close().await?)
}
