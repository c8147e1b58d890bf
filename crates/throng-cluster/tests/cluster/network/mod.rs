//! Nodes on several machines, which are network namespaces: failures without a reset, a slow link, and
//! detection times compared with Erlang.
//!
//! `cargo xtask soak --only network` runs it, and `release-check` ten partitions. Each test starts itself
//! again in a namespace without any connection to the outside.

mod distributed;
mod machine;
mod notebooks;
mod program;

use std::{
    env,
    time::{Duration, Instant},
};

use machine::{Erlang, Line, Machine, Network};
use throng_test_support::network::in_own_network;

/// The program of a node.
#[test]
#[ignore = "needs another test that starts it as a program"]
fn run_as_child() {
    env::var_os("THRONG_NODE").expect("a test has started this program");
    program::run();
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort_unstable();
    times[times.len() / 2]
}

/// Between two nodes, one of which is killed: how long until the other one knows.
#[test]
#[ignore = "needs network namespaces, iproute2 and Erlang"]
fn k9_the_failure_of_a_node_is_known_within_twice_the_time_of_erlang() {
    if !in_own_network() {
        return;
    }
    const ROUNDS: usize = 20;
    let network = Network::new(2);
    let (mut throng, mut erlang) = (Vec::new(), Vec::new());
    let mut observer = network.start(1);
    let mut erlang_observer = Erlang::start(&network, 1);
    for _ in 0..ROUNDS {
        let mut node = network.start(2);
        observer.wait_for("up node-2");
        let killed = Instant::now();
        node.kill();
        throng.push(observer.wait_for("down node-2") - killed);
        erlang.push(erlang_observer.time_to_notice_a_kill(&network));
    }
    let (throng, erlang) = (median(throng), median(erlang));
    println!(
        "a killed node is known to be down after {throng:?}; with Erlang after {erlang:?} (medians of {ROUNDS})"
    );
    assert!(throng <= 2 * erlang);
}

/// Nothing tells that these nodes are gone: they are silent.
#[test]
#[ignore = "needs network namespaces and iproute2"]
fn k9_a_silent_node_is_down_within_three_and_a_half_seconds() {
    if !in_own_network() {
        return;
    }
    let network = Network::new(3);
    let mut nodes: Vec<Machine> = (1..=3).map(|number| network.start(number)).collect();
    for round in 0..5 {
        for number in 1..=3 {
            for other in (1..=3).filter(|other| *other != number) {
                nodes[number - 1].wait_until_up(other);
            }
        }
        let began = Instant::now();
        let how = if round % 2 == 0 {
            nodes[2].freeze();
            "frozen"
        } else {
            network.switch.cut(3);
            "cut off"
        };
        let known = (0..2).map(|observer| nodes[observer].wait_for("down node-3") - began).max().unwrap();
        println!("a node that was {how} is known to be down after {known:?}");
        assert!(known < Duration::from_millis(3_500), "{known:?}");
        if round % 2 == 0 { nodes[2].thaw() } else { network.switch.restore(3) }
    }
}

/// One topic has more to send than the line carries.
#[test]
#[ignore = "needs network namespaces and iproute2"]
fn k6_large_messages_on_a_slow_link_delay_no_other_topic() {
    if !in_own_network() {
        return;
    }
    let network = Network::new(2);
    network.limit_to_10_megabytes_per_second(1);
    let (mut sender, mut receiver) = (network.start(1), network.start(2));
    sender.wait_for("up node-2");
    receiver.wait_for("up node-1");
    // A hundred messages of a megabyte.
    let began = Instant::now();
    sender.tell("large 100 1000000");
    let (mut large, mut small) = (0, 0);
    let mut slowest = Duration::ZERO;
    while large < 100 {
        let sent = Instant::now();
        sender.tell(&format!("say {small}"));
        loop {
            let Line { text, at } = receiver.next();
            assert!(!text.starts_with("down"), "{text}");
            if text == format!("heard {small}") {
                slowest = slowest.max(at - sent);
                break;
            }
            large += u32::from(text.starts_with("large"));
        }
        small += 1;
    }
    println!("100 MB took {:?}; the slowest of {small} small messages {slowest:?}", began.elapsed());
    assert!(began.elapsed() > Duration::from_secs(8), "the line was not slow");
    assert!(slowest < Duration::from_secs(1));
    assert!(sender.seen().iter().all(|line| !line.starts_with("down")), "{:?}", sender.seen());
}

/// A peer that takes nothing costs its budget.
#[test]
#[ignore = "needs network namespaces and iproute2"]
fn k5_broadcasts_to_a_frozen_node_take_bounded_memory() {
    if !in_own_network() {
        return;
    }
    let network = Network::new(2);
    let (mut sender, receiver) = (network.start(1), network.start(2));
    sender.wait_for("up node-2");
    let before = sender.memory();
    receiver.freeze();
    // 10,000 a second, each of 10 KB, for five seconds: more than ten times the budget.
    sender.tell("flood 50000 10000");
    sender.wait_for("flooded");
    let growth = sender.peak_memory().saturating_sub(before);
    println!("{} MiB more", growth >> 20);
    // The budget of 32 MiB, and what is on its way.
    assert!(growth < 48 << 20, "{growth}");
    receiver.thaw();
    sender.wait_for("up node-2");
}

/// No node is declared down by mistake.
#[test]
#[ignore = "needs network namespaces and iproute2"]
fn there_is_no_false_alarm_beside_busy_processes() {
    if !in_own_network() {
        return;
    }
    let minutes = env::var("THRONG_SOAK").ok().and_then(|minutes| minutes.parse().ok()).unwrap_or(1);
    let network = Network::new(3);
    let mut nodes: Vec<Machine> = (1..=3).map(|number| network.start(number)).collect();
    for (number, node) in nodes.iter_mut().enumerate() {
        (1..=3).filter(|other| *other != number + 1).for_each(|other| node.wait_until_up(other));
    }
    let busy: Vec<_> = (0..8).map(|_| machine::busy()).collect();
    std::thread::sleep(Duration::from_secs(60 * minutes));
    drop(busy);
    for node in &mut nodes {
        let events: Vec<_> = node.seen().into_iter().filter(|line| line.starts_with("down")).collect();
        assert!(events.is_empty(), "{events:?}");
    }
}
