//! The commands of the program, its store, and its supervision tree.

use std::{env, error::Error};

use throng::store::{Store, replicated::open_with};
use throng::{cluster::Cluster, console::Console, dashboard::Dashboard, prelude::*};

use crate::settings::{self, Settings};
use crate::{accounts::Mailer, shop::Shop, web};

pub async fn run() -> Result<(), Box<dyn Error>> {
    let settings = settings::sources().load()?;
    match &Vec::from_iter(env::args().skip(1))[..] {
        [] => serve(settings).await,
        [command, backup] if command == "check-data" => {
            let report = Shop::schema(&settings)?.check_backup(backup)?;
            println!("{report}");
            if report.is_ok() { Ok(()) } else { Err("this program cannot read some of the data".into()) }
        }
        _ => Err("usage: delivery [check-data BACKUP]".into()),
    }
}

async fn serve(settings: Settings) -> Result<(), Box<dyn Error>> {
    tracing_subscriber::fmt().with_ansi(false).with_env_filter(&settings.log).init();
    let node = Node::new(&settings.node);
    let cluster = Cluster::new(&node, settings.cluster.clone())?;
    let pubsub = PubSub::over(cluster.clone());
    let store = open_store(&cluster, &settings).await?;
    let mut shop = Shop::new(&store, &pubsub, Mailer::terminal(), &settings);
    shop.accounts = shop.accounts.distributed(&cluster);
    shop.orders = shop.orders.distributed(&cluster);
    let endpoint = web::endpoint(&pubsub, &shop, &settings.web)?;

    if let Some(address) = settings.web.dashboard {
        let dashboard = Dashboard::builder(&node).endpoint(&endpoint).build()?;
        node.start(dashboard.listen(address)?).await?;
        println!("Dashboard: {}", dashboard.url().unwrap_or_default());
    }
    println!("Page:      {}\nStaff:     sign up as {}", settings.web.url, settings.staff.join(" or "));
    // Children stop in reverse order, so requests and jobs end before the processes that they call.
    let tree = Supervisor::rest_for_one("delivery")
        .child(Console::child(&node))
        .child(&cluster)
        .child(&store)
        .child(shop.accounts.processes())
        .child(&shop.orders)
        .child(shop.worker()?)
        .child(endpoint.listen(settings.web.address));
    Ok(node.run(tree).await?)
}

async fn open_store(cluster: &Cluster, settings: &Settings) -> Result<Store, Box<dyn Error>> {
    let folder = settings.folder.join(&settings.node);
    let home = open_with(cluster, &folder, &settings.store.voters, settings.store.options.clone()).await?;
    let mut store = Store::sharded(home);
    for (name, shard) in &settings.shards {
        let folder = folder.join("shards").join(name);
        let options = shard.options.clone().with(|options| options.name = format!("shard-{name}"));
        store = store.shard(name, open_with(cluster, folder, &shard.voters, options).await?);
    }
    Ok(store.open().await?)
}
