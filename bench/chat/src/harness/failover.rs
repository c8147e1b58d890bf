//! Kills the leader of three voters under load, and audits the rooms.
//!
//! The scenario's users do not repeat a push. So each room has one more user, who repeats each message until
//! it is acknowledged, and keeps a ledger.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use tokio::time::sleep;

use crate::{
    Result,
    bench::Bench,
    client::{Client, Message, history_page},
    console, ledger, node,
    options::USERS_PER_ROOM,
    server::Server,
    table::{Table, Target},
};

const USERS_MAX: usize = 500;
/// It keeps a user within the chat's limit of ten messages a second.
const PAUSE: Duration = Duration::from_millis(110);

#[derive(Default)]
struct Ledger {
    acknowledged: Vec<Message>,
    repeats: u64,
    longest_wait: Duration,
}

pub(crate) fn run(bench: &Bench, table: &mut Table) -> Result<()> {
    let users = bench.options.users.map_or(USERS_MAX, |users| USERS_MAX.min(users as usize));
    let rooms = 1..=users.div_ceil(USERS_PER_ROOM);
    let mut server = Server::start_three_voters(bench)?;
    let has_ended = Arc::new(AtomicBool::new(false));
    let start = |room| bench.runtime.spawn(keep_ledger(server.addresses(), room, has_ended.clone()));
    let writers = Vec::from_iter(rooms.clone().map(start));

    eprintln!("a failover with {users} users");
    let seconds = bench.options.seconds;
    let mut killed = Err("the load has ended before the kill".into());
    let trial = server.load(users, &[(2 * seconds + 10, 1.0)], |server, second| {
        if second == seconds {
            killed = kill_leader(server);
        }
    });
    has_ended.store(true, Relaxed);
    // The scenario's users stay with their node, so its thresholds cannot hold.
    trial?;
    killed?;

    let mut total = Ledger::default();
    let filled = bench.options.messages_per_room() as u64;
    for (room, writer) in rooms.zip(writers) {
        let ledger = bench.runtime.block_on(writer)??;
        let history = history_after(server.nodes[0].address, room, filled)?;
        ledger::audit(&ledger.acknowledged, &history, filled)
            .map_err(|error| format!("room {room}: {error}"))?;
        total.acknowledged.extend(ledger.acknowledged);
        total.repeats += ledger.repeats;
        total.longest_wait = total.longest_wait.max(ledger.longest_wait);
    }
    for (measurement, figure) in [
        ("failover: acknowledged messages, each found once", total.acknowledged.len() as f64),
        ("failover: repeated pushes", total.repeats as f64),
        ("failover: the longest wait for an acknowledgement, in s", total.longest_wait.as_secs_f64()),
    ] {
        table.add(measurement, &[figure], Target::None);
    }
    Ok(())
}

fn kill_leader(server: &mut Server) -> Result<()> {
    let leader = console::leader(&server.nodes[0])?;
    let index = (0..server.nodes.len()).find(|index| node::name(*index) == leader);
    server.nodes.remove(index.ok_or("the leader is none of the nodes")?).program.kill();
    eprintln!("  killed the leader, {leader}");
    Ok(())
}

async fn keep_ledger(nodes: Vec<SocketAddr>, room: usize, has_ended: Arc<AtomicBool>) -> Result<Ledger> {
    // The ids of the first messages are lower, and those of the scenario higher.
    let mut id = 1 << 40;
    let mut client = Client::new(&nodes, room);
    let mut ledger = Ledger::default();
    while !has_ended.load(Relaxed) {
        id += 1;
        let text = format!("entry {id} of the ledger");
        let began = Instant::now();
        let Message { number, .. } = client.say(id, &text).await?;
        ledger.acknowledged.push(Message { number, text });
        ledger.longest_wait = ledger.longest_wait.max(began.elapsed());
        sleep(PAUSE).await;
    }
    Ok(Ledger { repeats: client.repeats, ..ledger })
}

/// All messages after a number, with the oldest first.
fn history_after(node: SocketAddr, room: usize, start: u64) -> Result<Vec<Message>> {
    let mut history = Vec::new();
    let mut before = None;
    loop {
        let mut page = history_page(node, room, before)?;
        page.retain(|message| message.number > start && before.is_none_or(|before| message.number < before));
        let Some(oldest) = page.first() else { return Ok(history) };
        before = Some(oldest.number);
        history.splice(..0, page);
    }
}
