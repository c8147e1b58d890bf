//! Three programs share a table, and one of them is cut off now and then (Q14). They are this program, with
//! `SHARES` set.

use std::{collections::BTreeMap, env, time::Duration};

use rand::{RngExt, SeedableRng, rngs::StdRng};
use throng_sql::{SharedTable, SharedTableError};
use throng_test_support::{
    Postgres,
    program::Program,
    proxy::{Mode, Proxy},
    rerun,
};
use tokio::{
    task::JoinSet,
    time::{sleep, timeout},
};

use crate::{
    HANG, seed,
    shared_tables::{connect, entries, open},
    size, until,
};

const TEST: &str = "programs::q14_three_programs_end_with_the_same_table_and_lose_no_update";
const KEYS: u8 = 50;
const WRITERS: u8 = 10;

/// For each writer of a key: the number of its last update, and how many it has made.
type Counts = SharedTable<u8, BTreeMap<u8, (u64, u64)>>;

/// Makes an update, and repeats it until it is confirmed. Only an unconfirmed one may be found to be there
/// already.
async fn update(table: &Counts, key: u8, writer: u8, number: u64) {
    let mut may_be_there = false;
    loop {
        let written = table.update(key, move |counts| {
            let (last, count) = counts.get_or_insert_default().entry(writer).or_default();
            let is_new = *last < number;
            (*last, *count) = (number, *count + u64::from(is_new));
            is_new
        });
        match written.await {
            Ok(is_new) => return assert!(is_new || may_be_there, "a refused write was committed"),
            Err(SharedTableError::Unconfirmed(_)) => may_be_there = true,
            Err(SharedTableError::Unavailable(_)) if table.age() > Duration::from_millis(200) => {
                println!("refused, with {} entries of age {:.1?}", entries(table).len(), table.age());
            }
            Err(error) => assert!(matches!(error, SharedTableError::Unavailable(_)), "{error}"),
        }
        sleep(Duration::from_millis(50)).await;
    }
}

fn total(table: &Counts) -> u64 {
    entries(table).values().flat_map(BTreeMap::values).map(|(_, count)| count).sum()
}

async fn run_program(program: u8, url: String, seed: u64, updates: u64) {
    let table: Counts = open(&connect(url).await, "counts").await;
    let write = |writer: u8| {
        let (table, mut random) = (table.clone(), StdRng::seed_from_u64(seed ^ u64::from(writer)));
        async move {
            for number in 1..=updates / u64::from(WRITERS) {
                update(&table, random.random_range(0..KEYS), writer, number).await;
                if writer == 2 && number % (updates / 50) == 1 {
                    println!("progress");
                }
            }
        }
    };
    JoinSet::from_iter((0..WRITERS).filter(|writer| writer % 3 == program).map(write)).join_all().await;
    until("all updates have arrived", async || total(&table) >= updates).await;
    println!("content {:?}", entries(&table));
}

fn start(program: u8, url: &str, seed: u64) -> Program {
    Program::start(rerun(TEST).env("SHARES", format!("{program} {seed} {url}")))
}

/// Returns the program's last content. With a proxy, it cuts the program off after its progress, until a
/// write is refused.
async fn follow(mut program: Program, proxy: Option<&Proxy>) -> String {
    let (mut lines, mut refusals) = (program.lines(), Vec::new());
    let (mut content, mut is_cut) = (String::new(), false);
    loop {
        // The program may have made its last update before the cut.
        let Ok(line) = timeout(if is_cut { Duration::from_secs(5) } else { HANG }, lines.next()).await else {
            assert!(std::mem::take(&mut is_cut), "a program hangs");
            proxy.unwrap().set(Mode::Open);
            continue;
        };
        let Some(line) = line else { break };
        if let Some((_, found)) = line.split_once("content ") {
            found.clone_into(&mut content);
        } else if let Some(proxy) = proxy
            && line.contains(if is_cut { "refused" } else { "progress" })
        {
            refusals.extend(is_cut.then_some(line));
            is_cut = !is_cut;
            proxy.set(if is_cut { Mode::Cut } else { Mode::Open });
        }
    }
    let output = program.wait().await;
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    if proxy.is_some() {
        println!("{} cuts, the last: {}", refusals.len(), refusals.last().expect("no write was refused"));
    }
    content
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q14_three_programs_end_with_the_same_table_and_lose_no_update() {
    let updates = size(20_000);
    if let Ok(share) = env::var("SHARES") {
        let [program, seed, url] = share.split(' ').collect::<Vec<_>>()[..] else { panic!("{share}") };
        return run_program(program.parse().unwrap(), url.to_owned(), seed.parse().unwrap(), updates).await;
    }
    let (server, seed) = (Postgres::start().await, seed("programs"));
    let proxy = Proxy::start(server.port);
    let contents = tokio::join!(
        follow(start(0, &server.url(), seed), None),
        follow(start(1, &server.url(), seed), None),
        follow(start(2, &proxy.postgres_url(), seed), Some(&proxy)),
    );
    let table: Counts = open(&connect(server.url()).await, "counts").await;
    let stored = format!("{:?}", entries(&table));
    assert!(<[String; 3]>::from(contents).iter().all(|content| *content == stored));
    assert_eq!((total(&table), table.len()), (updates, KEYS.into()));
    println!("three programs have the same {updates} updates of {KEYS} keys");
}
