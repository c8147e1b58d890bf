//! All costs of one cluster size, and the Markdown tables that compare several sizes.

use crate::{
    Traffic,
    costs::{self, APPLICATION, BroadcastCosts, DistributedCosts, MemberCosts},
    home::{self, HomeCosts},
    simulate,
};

/// The results of all scenarios for one number of nodes.
#[derive(Debug)]
pub struct Measurement {
    nodes: usize,
    bare: MemberCosts,
    application: MemberCosts,
    idle_durable: Traffic,
    distributed: DistributedCosts,
    busy_presence: Traffic,
    idle_raft: Traffic,
    due_timer: Traffic,
    broadcasts: BroadcastCosts,
}

type Figure = fn(&Measurement) -> f64;

const ROWS: &[(&str, Figure)] = &[
    ("idle membership, KB/s per node", |m| kilobytes(&m.bare.idle)),
    ("one idle `Durable`, KB/s per node", |m| kilobytes(&m.idle_durable)),
    ("one idle `Distributed`, KB/s per node", |m| kilobytes(&m.distributed.idle)),
    ("the idle application, KB/s per node", |m| kilobytes(&m.application.idle)),
    ("the idle application, bytes/s from one node to another", Measurement::idle_link_bytes),
    ("presence with one join per node in 1.5 s, KB/s per node", |m| kilobytes(&m.busy_presence)),
    ("an idle Raft store, KB/s from its busiest voter", |m| kilobytes(&m.idle_raft)),
    ("one due timer, KB from the leader", |m| kilobytes(&m.due_timer)),
    ("a broadcast of 100 bytes without subscribers, KB", |m| kilobytes(&m.broadcasts.unwanted)),
    ("the same with subscribers on two nodes, KB", |m| kilobytes(&m.broadcasts.to_two_nodes)),
    ("one distributed start, KB in all", |m| kilobytes(&m.distributed.start)),
    ("a bare node joins, address frames in all", |m| m.bare.join.addresses().frames()),
    ("a bare node joins, frames in all", |m| m.bare.join.frames()),
    ("a bare node leaves, frames in all", |m| m.bare.leave.frames()),
    ("a node of the application joins, frames in all", |m| m.application.join.frames()),
    ("a node of the application joins, KB in all", |m| kilobytes(&m.application.join)),
    ("a node of the application leaves, frames in all", |m| m.application.leave.frames()),
];

impl Measurement {
    /// Runs all scenarios, and names each on standard error.
    pub fn take(nodes: usize) -> Measurement {
        Measurement {
            nodes,
            bare: run(nodes, "membership", costs::members(nodes, &[])),
            application: run(nodes, "the application", costs::members(nodes, APPLICATION)),
            idle_durable: run(nodes, "a `Durable`", costs::idle_durable(nodes)),
            distributed: run(nodes, "a `Distributed`", costs::distributed(nodes)),
            busy_presence: run(nodes, "presence", costs::busy_presence(nodes)),
            idle_raft: run(nodes, "a Raft store", costs::idle_raft(nodes)),
            due_timer: run(nodes, "timers", costs::due_timer(nodes)),
            broadcasts: run(nodes, "broadcasts", costs::broadcasts(nodes)),
        }
    }

    fn idle_link_bytes(&self) -> f64 {
        self.application.idle.bytes() / (self.nodes - 1) as f64
    }
}

/// The table of all costs, with a column for each size.
pub fn cost_table(measurements: &[Measurement]) -> String {
    let mut table = line("cost", measurements.iter().map(|size| format!("{} nodes", size.nodes)));
    table += &line("---", measurements.iter().map(|_| "---:".to_owned()));
    for (name, figure) in ROWS {
        table += &line(name, measurements.iter().map(|size| rounded(figure(size))));
    }
    table
}

/// Measures the load on the home for each size, and returns its table.
pub fn home_table(sizes: impl IntoIterator<Item = usize>) -> String {
    let columns = ["an idle node, a second", "a job", "an idle watch, a second"];
    let mut table = line("frames and syncs of the home's leader", columns.map(str::to_owned));
    table += &line("---", columns.map(|_| "---:".to_owned()));
    for nodes in sizes {
        let HomeCosts { node, job, watch } = run(nodes, "the home", home::measure(nodes));
        let cells =
            [node, job, watch].map(|load| format!("{}; {}", rounded(load.frames), rounded(load.syncs)));
        table += &line(&format!("{nodes} nodes"), cells);
    }
    table
}

/// The table that compares the growth from `small` to `large` with its musts and goals.
///
/// They are set for 100 nodes against 25. The limits of what grows with the nodes are scaled for other sizes.
pub fn target_table(small: &Measurement, large: &Measurement) -> String {
    let growth = |what: &str, figure: Figure, must: f64, goal: f64| {
        let name = format!("{what}, against {} nodes", small.nodes);
        target_line(&name, figure(large) / figure(small), must, goal)
    };
    let nodes = large.nodes as f64;
    let factor = nodes / small.nodes as f64;
    let idle = kilobytes(&large.application.idle);
    let broadcast: Figure = |m| m.broadcasts.to_two_nodes.bytes();
    [
        format!("| at {nodes} nodes | measured | must | goal |\n| --- | ---: | ---: | ---: |\n"),
        growth("idle bytes on a link of the application", Measurement::idle_link_bytes, 1.2, 1.0),
        target_line("the idle application, KB/s per node", idle, 0.3 * nodes, 0.1 * nodes),
        growth("frames for a join of a bare node", |m| m.bare.join.frames(), 1.25 * factor, factor),
        growth(
            "frames for a join with the application",
            |m| m.application.join.frames(),
            1.25 * factor,
            factor,
        ),
        growth("bytes for a broadcast with subscribers on two nodes", broadcast, 1.2, 1.0),
        growth("bytes from the leader for a due timer", |m| m.due_timer.bytes(), 1.2, 1.0),
    ]
    .concat()
}

fn run<T>(nodes: usize, name: &str, scenario: impl Future<Output = T>) -> T {
    eprint!("{nodes} nodes: {name} ... ");
    let began = std::time::Instant::now();
    let result = simulate(scenario);
    eprintln!("{:.1} s", began.elapsed().as_secs_f64());
    result
}

fn target_line(name: &str, figure: f64, must: f64, goal: f64) -> String {
    let hundredths = |figure: f64| (figure * 100.0).round() / 100.0;
    let cell = |limit: f64| {
        let verdict = if hundredths(figure) <= hundredths(limit) { "" } else { " (**not reached**)" };
        format!("at most {}{verdict}", hundredths(limit))
    };
    line(name, [format!("{figure:.2}"), cell(must), cell(goal)])
}

fn line(name: &str, cells: impl IntoIterator<Item = String>) -> String {
    format!("| {name} | {} |\n", Vec::from_iter(cells).join(" | "))
}

fn kilobytes(traffic: &Traffic) -> f64 {
    traffic.bytes() / 1_000.0
}

fn rounded(figure: f64) -> String {
    match figure.abs() {
        20.0.. => format!("{figure:.0}"),
        2.0.. => format!("{figure:.1}"),
        _ => format!("{figure:.2}"),
    }
}
