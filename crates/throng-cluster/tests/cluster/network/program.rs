//! The program of a node: prints its events, and executes commands.

use std::{
    env,
    io::{BufRead, Write, stdin, stdout},
    net::Ipv4Addr,
    time::Duration,
};

use serde_json::json;
use throng_cluster::{Cluster, ClusterOptions, NodeEvent};
use throng_pubsub::{OtherProcess, PubSub};
use throng_runtime::{Node, Pid, Raw};
use throng_test_support::network::address;

use crate::network::notebooks::Notebooks;

/// Runs until its standard input is closed.
pub(crate) fn run() {
    // The machine is connected now.
    let mut lines = stdin().lock().lines();
    assert_eq!(lines.next().unwrap().unwrap(), "start");
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().unwrap();
    let (node, cluster, pubsub) = runtime.block_on(start());
    let mut notebooks = Notebooks::new(&node, &cluster);
    for line in lines.map_while(Result::ok) {
        let words: Vec<&str> = line.split(' ').collect();
        let number = |index: usize| words[index].parse::<usize>().unwrap();
        match words[0] {
            "say" => pubsub.broadcast("small", "said", json!({ "number": number(1) })).unwrap(),
            "large" => {
                // Slower than the line at first, so that its queue fills while the small messages are sent.
                let (pubsub, count, text) = (pubsub.clone(), number(1), "x".repeat(number(2)));
                std::thread::spawn(move || {
                    for _ in 0..count {
                        pubsub.broadcast("large", "said", json!({ "text": text })).unwrap();
                        std::thread::sleep(Duration::from_millis(90));
                    }
                });
            }
            "flood" => {
                let text = "x".repeat(number(2));
                for count in 0..number(1) {
                    pubsub.broadcast("flood", "said", json!({ "text": text })).unwrap();
                    if count % 100 == 99 {
                        std::thread::sleep(Duration::from_millis(10));
                    }
                }
                println!("flooded");
            }
            _ => runtime.block_on(notebooks.execute(&words)),
        }
    }
}

async fn start() -> (Node, Cluster, PubSub) {
    let number: u8 = env::var("THRONG_NODE").unwrap().parse().unwrap();
    let node = Node::new(format!("node-{number}"));
    let options = ClusterOptions::default().with(|options| {
        options.certificates = Some(env::var_os("CERTIFICATES").unwrap().into());
        options.listen = (Ipv4Addr::UNSPECIFIED, 7400).into();
        options.seeds = vec![format!("{}:7400", address(1))];
    });
    let cluster = Cluster::new(&node, options).unwrap();
    let pubsub = PubSub::over(cluster.clone());
    let events: Pid<Raw<NodeEvent>> = node.spawn_receiver(async |mut mailbox| {
        let text = |event| match event {
            NodeEvent::Up { node, .. } => format!("up {node}"),
            NodeEvent::Down { node, .. } => format!("down {node}"),
            _ => String::new(),
        };
        while writeln!(stdout(), "{}", text(mailbox.recv().await)).is_ok() {}
    });
    cluster.subscribe(events);
    let listener = node.spawn(async |_| std::future::pending::<()>().await);
    let listener = OtherProcess::new(&node, listener);
    for topic in ["small", "large"] {
        let subscription = pubsub.subscribe_with(&listener, topic, move |message| {
            let number = message.payload().parse::<serde_json::Value>().unwrap()["number"].clone();
            if number.is_null() { println!("large") } else { println!("heard {number}") }
        });
        std::mem::forget(subscription);
    }
    node.start(&cluster).await.unwrap();
    (node, cluster, pubsub)
}
