//! Real programs and the `throng` command, as in the guide.

use std::{
    cell::Cell,
    collections::{BTreeMap, BTreeSet},
    env, fs, io,
    path::{Path, PathBuf},
    process::{self, Command},
    time::Duration,
};

use throng::{
    cluster::{Cluster, ClusterOptions},
    console::{Console, ConsoleArgs},
    prelude::*,
    readiness,
    sql::Database,
    store::{postgres, replicated},
};
use throng_test_support::{
    HANG, Postgres, eventually, free_port,
    program::{self, Program},
    rerun, until,
};
use tokio::{sync::mpsc, time::interval};

use super::{
    ledger::{Bank, Books},
    nodes::names,
};

const SECRET: &str = "5f0c1b7e9a3d4c62b8e7f1a09d3c5b7e2a4f6c8e0b1d3f5a7c9e2b4d6f8a0c1e";
const CALL_INTERVAL: Duration = Duration::from_millis(50);

struct Site {
    folder: PathBuf,
    /// The port of `a`, which is the only seed.
    port: u16,
    database_url: Option<String>,
}

#[derive(Default)]
struct Clients {
    programs: BTreeMap<String, Program>,
    acknowledged: BTreeSet<u64>,
}

#[tokio::test]
#[ignore = "needs PostgreSQL and the `throng` command"]
async fn z13_z14_z17_one_program_becomes_three_six_and_three_and_moves_to_postgres() {
    let folder = env::temp_dir().join(format!("throng-growth-{}", process::id()));
    fs::create_dir(&folder).unwrap();
    let mut site = Site { folder, port: free_port(), database_url: None };
    let mut clients = Clients { programs: site.start("a").await, ..Clients::default() };
    for (letters, step) in [("bc", "copy the shard home to b, c"), ("def", "on d, e, f")] {
        let started = clients.deposit_during(site.start(letters)).await;
        clients.programs.extend(started);
        let said = clients.deposit_during(site.throng("grow --node b")).await.unwrap();
        assert!(said.contains(step) && said.contains("the store has grown"), "{said}");
    }
    assert!(site.throng("shards --node f").await.unwrap().contains("512 on home, 512 on s2-"));
    assert!(site.throng("auto-replace 10m --node a").await.unwrap().contains("Spares: none"));
    clients.decommission(&site, "cde").await;
    clients.audit().await;

    let mut stopped = clients.programs.remove("b").unwrap();
    stopped.stop().await;
    assert!(site.throng("backup last.backup --folder b").await.unwrap_err().contains("only voter"));
    clients.programs.extend(site.start("b").await);
    clients.decommission(&site, "bf").await;
    clients.programs.remove("a").unwrap().kill();
    site.throng("backup last.backup --folder a").await.unwrap();
    let server = Postgres::start().await;
    site.throng(&format!("restore last.backup --database {}", server.url())).await.unwrap();
    site.database_url = Some(server.url());
    clients.programs = site.start("a").await;
    clients.audit().await;
    fs::remove_dir_all(&site.folder).unwrap();
}

/// Each line of its input is the id of a deposit, or asks for the books.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the variables of the test that runs it as a program"]
async fn run_as_child() {
    let [Ok(name), Ok(seed)] = ["NODE", "SEED"].map(env::var) else { return };
    let node = Node::new(&*name);
    let mut options = ClusterOptions::default();
    options.secrets.push(SECRET.parse().unwrap());
    options.listen = if name == "a" { &seed } else { "127.0.0.1:0" }.parse().unwrap();
    options.seeds.extend((name != "a").then_some(seed));
    let cluster = Cluster::new(&node, options).unwrap();
    let home = match env::var("STORE_URL") {
        Ok(url) => postgres::open(&node, &Database::builder(&*url).open(&node).await.unwrap()).await.unwrap(),
        Err(_) => replicated::open(&cluster, &name, ["a"]).await.unwrap(),
    };
    let bank = Bank::open(home, &cluster).await;
    let tree =
        Supervisor::rest_for_one("bank").child(Console::child(ConsoleArgs::new(&node))).child(&cluster);
    tokio::select! {
        ended = node.run(bank.add_to(tree)) => ended.unwrap(),
        () = answer_input(&bank) => {}
    }
}

async fn answer_input(bank: &Bank) {
    let (sender, mut lines) = mpsc::unbounded_channel();
    std::thread::spawn(move || {
        for line in io::stdin().lines() {
            drop(sender.send(line.unwrap()));
        }
    });
    eventually("the node is ready", || readiness::failing(bank.store.node()).is_empty()).await;
    // A store in PostgreSQL is ready before the accounts have started.
    until("the accounts answer", async || bank.annotate(0, String::new()).await.is_ok()).await;
    println!("serving");
    while let Some(line) = lines.recv().await {
        match line.parse() {
            // The timeout is long enough for a busy machine. The simulation shows that the default is enough.
            Ok(id) => println!("answer {:?}", bank.deposit(id, HANG / 2).await),
            Err(_) => println!("answer {}", serde_json::to_string(&bank.books().await).unwrap()),
        }
    }
}

impl Site {
    async fn start(&self, letters: &str) -> BTreeMap<String, Program> {
        let mut programs = BTreeMap::new();
        for name in names(letters) {
            let mut command = rerun("growth::programs::run_as_child");
            command
                .current_dir(&self.folder)
                .env("XDG_RUNTIME_DIR", &self.folder)
                .stdin(process::Stdio::piped());
            command.env("NODE", &name).env("SEED", format!("127.0.0.1:{}", self.port));
            let mut program =
                Program::start(command.envs(self.database_url.iter().map(|url| ("STORE_URL", url))));
            program.wait_for("serving").await;
            programs.insert(name, program);
        }
        programs
    }

    async fn throng(&self, words: &str) -> Result<String, String> {
        let mut command =
            Command::new(Path::new(env!("CARGO_BIN_EXE_bench-shards")).with_file_name("throng"));
        command.current_dir(&self.folder).env("XDG_RUNTIME_DIR", &self.folder);
        let output = program::run(command.arg("store").args(words.split(' '))).await;
        let said = String::from_utf8([output.stderr, output.stdout].concat()).unwrap();
        println!("$ throng store {words}\n{said}");
        if output.status.success() { Ok(said) } else { Err(said) }
    }
}

impl Clients {
    async fn deposit_during<T>(&mut self, work: impl Future<Output = T>) -> T {
        let is_done = Cell::new(false);
        let work = async {
            let result = work.await;
            is_done.set(true);
            result
        };
        let deposits = async {
            let mut ticks = interval(CALL_INTERVAL);
            while !is_done.get() {
                for program in self.programs.values_mut() {
                    ticks.tick().await;
                    let id = self.acknowledged.len() as u64;
                    assert_eq!(ask(program, &id.to_string()).await, "Ok(())");
                    self.acknowledged.insert(id);
                }
            }
        };
        tokio::join!(work, deposits).0
    }

    async fn decommission(&mut self, site: &Site, letters: &str) {
        let words = format!("decommission {} --node a", Vec::from_iter(names(letters)).join(" "));
        assert!(self.deposit_during(site.throng(&words)).await.unwrap().contains("can stop now"));
        for name in names(letters) {
            let mut program = self.programs.remove(&name).unwrap();
            self.deposit_during(program.stop()).await;
        }
    }

    async fn audit(&mut self) {
        let program = self.programs.get_mut("a").unwrap();
        until("all credits and receipts arrive", async || {
            serde_json::from_str::<Books>(&ask(program, "books").await).unwrap().audit(&self.acknowledged)
        })
        .await;
        println!("{} deposits, none failed, lost or doubled", self.acknowledged.len());
    }
}

async fn ask(program: &mut Program, request: &str) -> String {
    program.send_line(request);
    program.wait_for("answer ").await.trim_start_matches("answer ").to_owned()
}
