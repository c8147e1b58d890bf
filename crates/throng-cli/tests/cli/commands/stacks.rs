//! `throng stack` and `throng memory` on durable processes and workflows (Y4, Y6, Y7).

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng::{
    durable::{Space, Store, Transaction},
    prelude::*,
};
use throng_jobs::{Job, JobCtx, JobOptions, JobResult, Jobs, Worker};
use throng_test_support::{Log, in_own_program, until};
use tokio::sync::Semaphore;

use super::{answer, say};
use crate::{mill::mill, store_command::support::Place};

/// No test adds a permit to it.
static BANK: Semaphore = Semaphore::const_new(0);
static PRINTER: Semaphore = Semaphore::const_new(0);

struct Wallet(u64);

impl GenServer for Wallet {
    type Args = String;

    async fn init(_owner: String, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Wallet(ctx.load().await?))
    }
}

impl Persist for Wallet {
    type State = u64;

    fn state(&self) -> &u64 {
        &self.0
    }
}

#[server(durable = "stacks.wallet")]
impl Wallet {
    #[call]
    async fn pay(&mut self) {
        ask_bank().await;
    }
}

async fn ask_bank() {
    drop(BANK.acquire().await);
}

#[derive(Serialize, Deserialize)]
struct Receipt;

impl Job for Receipt {
    const NAME: &str = "receipt";
    type Env = ();
    type Output = u32;

    fn options(&self) -> JobOptions {
        JobOptions::new().id("first")
    }

    async fn run(self, _: &(), job: &JobCtx) -> JobResult<u32> {
        let number = job.step("number", async |_| Ok(7)).await?;
        job.step("print", async |_| print(number).await).await
    }
}

async fn print(number: u32) -> JobResult<u32> {
    PRINTER.acquire().await?.forget();
    Ok(number)
}

/// Repeats a command until it prints this text.
async fn answer_with(socket: &std::path::Path, words: &str, part: &str) -> String {
    let has_part = async || String::from_utf8_lossy(&say(socket, words).await.stdout).contains(part);
    until(&format!("`throng {words}` prints {part}"), has_part).await;
    answer(socket, words).await
}

#[tokio::test(flavor = "multi_thread")]
async fn y4_y6_a_durable_process_is_found_by_its_key_and_as_a_callee() {
    let place = Place::of_command("stack", "durable");
    let node = place.node().await;
    let socket = place.0.join("console");
    let store = place.open(&node, "data").await;
    let wallets = Durable::<Wallet>::new("wallets", &store);
    node.start(&wallets).await.unwrap();
    let alice = wallets.via("alice".to_owned());
    node.spawn(async move |ctx| {
        ctx.set_label("checkout");
        drop(alice.call(Pay).timeout(Duration::from_secs(3_600)).await);
    });

    let chain = answer_with(&socket, "stack checkout", "ask_bank").await;
    assert!(chain.contains("Waits for the reply of wallets[alice] <"), "{chain}");
    let stack = answer(&socket, "stack wallets[alice]").await;
    assert!(stack.starts_with("wallets[alice] <") && stack.contains("stacks::Pay\n"), "{stack}");
    assert!(stack.contains("::ask_bank\n    cli::commands::stacks::Wallet::pay\n"), "{stack}");
    assert!(stack.contains("The program has no line tables"), "{stack}");
    place.expect_refusal("wallets[bob]", "runs only while it is in use").await;

    // A store has a buffer from 4 MB on.
    for round in 0..6 {
        let write = |all: Transaction, key| all.put(&Space::new("filler"), [round, key], vec![7; 60_000]);
        store.commit((0..20).fold(Transaction::new(), write)).await.unwrap();
    }
    let memory = answer(&socket, "memory").await;
    for part in ["write buffer", "page cache", "durable processes", "has another allocator"] {
        assert!(memory.contains(part), "{memory}");
    }
    assert!(!answer(&socket, "memory wallets").await.contains("write buffer"));
}

#[tokio::test(flavor = "multi_thread")]
async fn y4_a_workflow_shows_the_awaits_of_its_step_and_then_finishes() {
    let place = Place::of_command("stack", "workflow");
    let node = place.node().await;
    let socket = place.0.join("console");
    let store = Store::in_memory(&node);
    node.start(Worker::new(&store).job::<Receipt>(())).await.unwrap();
    let jobs = Jobs::new(&store);
    let job = jobs.enqueue(Receipt).await.unwrap();

    let listed = answer_with(&socket, "ps first", "job ").await;
    let id = listed.lines().nth(1).unwrap().split(' ').next().unwrap();
    let stack = answer_with(&socket, &format!("stack {id}"), "stacks::print\n").await;
    assert!(stack.contains("<Receipt as Job>::run") && !stack.contains("  and\n"), "{stack}");
    PRINTER.add_permits(1);
    assert_eq!(job.result().await.unwrap(), 7);
}

#[tokio::test(flavor = "multi_thread")]
async fn y7_the_warning_of_a_durable_call_that_has_timed_out_names_the_place() {
    if !in_own_program() {
        return;
    }
    let log = Log::global();
    let node = Node::new("shop");
    let wallets = Durable::<Wallet>::new("wallets", &Store::in_memory(&node));
    node.start(&wallets).await.unwrap();
    let alice = wallets.via("alice".to_owned());
    let _first = alice.call(Pay).timeout(Duration::from_secs(3_600)).send();
    until("a warning names the place", async || {
        assert!(alice.call(Pay).timeout(Duration::from_millis(500)).await.is_err());
        !log.lines_with("place=\"cli::commands::stacks::ask_bank\"").is_empty()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn y5_a_profile_names_the_functions_of_a_busy_process() {
    let (_node, socket) = mill("functions").await;
    answer_with(&socket, "flame Miller --for 1", "<Miller as Handler<Mill>>::handle").await;
    let unknown = say(&socket, "flame Baker").await;
    assert!(String::from_utf8_lossy(&unknown.stderr).contains("no process is named Baker"), "{unknown:?}");
}
