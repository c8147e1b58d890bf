//! Clusters of brokers that lose servers (B17).

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use async_nats::jetstream::stream::{self, RetentionPolicy};
use throng::flow::{Delivery, Flow, MemorySource, Outgoing, RetryPolicy};
use throng_test_support::{
    BrokerKind, BrokerServer, HANG, free_port,
    network::{Switch, in_own_network},
    soon, until,
};
use tokio::{
    task::{JoinHandle, block_in_place},
    time::{sleep, timeout},
};

use crate::{
    program::{LOG, Program, Seen, logged, number, sorted_numbers},
    queue::{MILLISECOND, Queue},
};

/// The server accepted each connection, so the source never tried the next one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs NATS"]
async fn b17_a_source_and_a_sink_pass_over_a_nats_server_without_its_cluster() {
    let [own, second, third] = [(); 3].map(|()| format!("127.0.0.1:{}", free_port()));
    let routes = format!("[nats://{second}, nats://{third}]");
    let settings = format!("server_name: first\ncluster {{ name: shop, listen: {own}, routes: {routes} }}");
    let mut lonely = BrokerServer::stopped(BrokerKind::Nats, &settings);
    lonely.restart();
    let queue = Queue::new(BrokerKind::Nats);
    let both = Queue { url: format!("{},{}", lonely.url(), queue.url), ..queue };
    let seen = Seen::new();
    let program = Program::start(seen.sink(both.flow())).await;
    both.publish(0..1).await;
    assert_eq!(sorted_numbers(&seen.at_least(1).await), [0]);
    program.stop().await;
}

/// The server sent heartbeats, so the source stayed ready and logged nothing.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs RabbitMQ"]
async fn b17_a_source_leaves_a_rabbitmq_server_whose_queue_cannot_commit() {
    let stalled = BrokerServer::start(BrokerKind::RabbitMq);
    let queue = Queue::new(BrokerKind::RabbitMq);
    let both = Queue { url: format!("{},{}", stalled.url(), queue.url), ..queue.clone() };
    let seen = Seen::new();
    let program = Program::start(seen.sink(both.flow()).name(&*queue.name)).await;
    program.wait_for_readiness(true).await;
    stalled.call_erlang("sys", "suspend", "[ra_log_wal]");
    queue.publish(0..1).await;
    assert_eq!(sorted_numbers(&seen.at_least(1).await), [0]);
    logged(&queue.name, "failed to fetch").await;
    program.stop().await;
}

/// lapin kept the connection of a consumer whose start had timed out. It later took messages, and held them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs RabbitMQ"]
async fn b17_a_consumer_whose_start_has_timed_out_holds_no_messages() {
    let server = BrokerServer::start(BrokerKind::RabbitMq);
    let queue = Queue::on(&server);
    queue.publish(0..10).await;
    server.call_erlang("sys", "suspend", "[ra_log_wal]");
    let seen = Seen::new();
    let program = Program::start(seen.sink(queue.flow()).name(&*queue.name)).await;
    logged(&queue.name, "failed to fetch").await;
    server.call_erlang("sys", "resume", "[ra_log_wal]");
    assert_eq!(sorted_numbers(&seen.at_least(10).await), Vec::from_iter(0..10));
    program.stop().await;
}

/// A steady stream of messages, which one program publishes, a second forwards to another queue, and a third
/// receives. A message has one attempt, so a single failure would make it a dead letter.
struct Traffic {
    input: MemorySource<Outgoing>,
    sent: Seen<u32>,
    seen: Seen<Delivery>,
    programs: [Program; 3],
    sender: JoinHandle<()>,
}

impl Traffic {
    async fn start([orders, invoices]: &[Queue; 2]) -> Self {
        let input = MemorySource::new();
        let seen = Seen::new();
        let sent = Seen::new();
        let target = invoices.clone();
        let forwarded = orders.flow().map(move |order| target.message(number(&order)));
        let programs = [
            Program::start(orders.sink(Flow::from_source(input.clone()))).await,
            Program::start(invoices.sink(forwarded)).await,
            Program::start(seen.sink(invoices.flow())).await,
        ];
        let sender = tokio::spawn(Self::send(orders.clone(), input.clone(), sent.clone()));
        Self { input, sent, seen, programs, sender }
    }

    async fn send(orders: Queue, input: MemorySource<Outgoing>, sent: Seen<u32>) {
        for number in 0.. {
            input.push(orders.message(number));
            sent.push(number);
            sleep(50 * MILLISECOND).await;
        }
    }

    /// Waits for all messages so far, and for this many further ones. A server that is cut off can cost each
    /// of the three programs its timeouts.
    async fn arrives(&self, further: usize, situation: &str) {
        let began = Instant::now();
        let count = (self.sent.values().len() + further) as u32;
        while BTreeSet::from_iter(sorted_numbers(&self.seen.values())).range(..count).count() < count as usize
        {
            assert!(
                began.elapsed() < 3 * HANG,
                "messages are missing {situation}:\n{}",
                LOG.lines_with("WARN").join("\n")
            );
            sleep(200 * MILLISECOND).await;
        }
        println!("{situation}: {count} messages had arrived after {:.0?}", began.elapsed());
    }

    async fn finish(self) {
        self.sender.abort();
        self.arrives(0, "at the end").await;
        assert_eq!(soon("all messages are confirmed", self.input.settled()).await.failed, 0);
        for program in self.programs {
            program.wait_for_readiness(true).await;
            program.stop().await;
        }
        println!("{} sent, none lost, {} deliveries", self.sent.values().len(), self.seen.values().len());
    }
}

/// Creates two queues with a replica on each server.
async fn replicated_queues(servers: &[BrokerServer; 3]) -> [Queue; 2] {
    let queues = [(); 2].map(|()| Queue {
        url: servers.each_ref().map(BrokerServer::url).join(","),
        policy: RetryPolicy::attempts(1),
        ack_timeout: if servers[0].kind == BrokerKind::Nats { Duration::from_secs(10) } else { 10 * HANG },
        ..Queue::on(&servers[0])
    });
    for queue in &queues {
        if queue.kind == BrokerKind::Nats {
            let jetstream = queue.jetstream().await;
            let name = queue.name.clone();
            let config = stream::Config {
                name,
                num_replicas: 3,
                retention: RetentionPolicy::Limits,
                ..Default::default()
            };
            // A cluster that has no leader yet does not answer.
            let create =
                async || timeout(Duration::from_secs(5), jetstream.create_stream(config.clone())).await;
            until("the stream is created", async || matches!(create().await, Ok(Ok(_)))).await;
        }
        until("the queue is prepared", async || queue.check().await.is_ok()).await;
    }
    queues
}

/// Publishes a marker as a dead letter, which has to be the first.
async fn assert_no_dead_letters(queue: &Queue) {
    let subject = match queue.kind {
        BrokerKind::RabbitMq => format!("{}.dead", queue.name),
        BrokerKind::Nats => format!("dead.{}.workers", queue.name),
    };
    queue.publish_messages(vec![Outgoing::new(subject, "").with_id("marker")]).await;
    let dead_letters = queue.dead_letters(1).await;
    assert!(dead_letters.iter().all(|letter| letter.id() == "marker"), "{dead_letters:?}");
}

async fn lose_servers(servers: &mut [BrokerServer; 3]) {
    let queues = replicated_queues(servers).await;
    let traffic = Traffic::start(&queues).await;
    traffic.arrives(20, "at the start").await;
    for (number, server) in (1..).zip(servers.iter_mut()) {
        server.kill();
        traffic.arrives(20, &format!("without server {number}")).await;
        block_in_place(|| server.restart());
        traffic.arrives(100, &format!("with server {number} again")).await;
    }
    servers[1].kill();
    servers[2].kill();
    traffic.programs[2].wait_for_readiness(false).await;
    // The outage lasts longer than any timeout of a sink.
    sleep(Duration::from_secs(70)).await;
    block_in_place(|| servers[1].restart());
    block_in_place(|| servers[2].restart());
    traffic.arrives(20, "after the loss of the majority").await;
    traffic.finish().await;
    assert_no_dead_letters(&queues[0]).await;
}

/// The first server of the list stays reachable for clients.
async fn cut_off_first_server(servers: &[BrokerServer; 3], switch: &Switch) {
    let queues = [replicated_queues(servers).await, replicated_queues(servers).await];
    let running = Traffic::start(&queues[0]).await;
    running.arrives(20, "before the cut").await;
    switch.set_blackholes(&[(1, 2), (1, 3), (2, 1), (3, 1)], true);
    let starting = Traffic::start(&queues[1]).await;
    tokio::join!(
        running.arrives(20, "with server 1 cut off"),
        starting.arrives(20, "started with server 1 cut off")
    );
    running.finish().await;
    starting.finish().await;
    for [orders, _] in queues {
        assert_no_dead_letters(&Queue { url: servers[1].url(), ..orders }).await;
    }
}

async fn survive_faults(kind: BrokerKind) {
    if in_own_network() {
        let switch = Switch::new(3);
        let mut servers = BrokerServer::cluster(kind, &switch);
        lose_servers(&mut servers).await;
        cut_off_first_server(&servers, &switch).await;
        println!("{kind:?}: no dead letters");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs NATS, network namespaces and some minutes"]
async fn b17_soak_three_nats_servers_lose_no_message_through_kills_and_a_cut() {
    survive_faults(BrokerKind::Nats).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs RabbitMQ, network namespaces and some minutes"]
async fn b17_soak_three_rabbitmq_nodes_lose_no_message_through_kills_and_a_cut() {
    survive_faults(BrokerKind::RabbitMq).await;
}
