//! Each recipe of the operations pages and of a new project's README runs as typed (U8).
//!
//! The test starts and stops the nodes where a page says so in words. It replaces only values that a reader
//! would replace too, such as a port, a URL or the name of a `Durable`.

use std::{collections::BTreeMap, fs, net::SocketAddr, process::Command};

use serde_json::json;
use throng::prelude::Node;
use throng_sql::Database;
use throng_test_support::{Postgres, eventually_blocking, program::Program};

use crate::new_project::{
    client::Member,
    cluster::bodies,
    program::ProgramExt,
    project::{assert_has, fails, succeeds},
    recipe::{Recipe, Recipes, Shell},
};

/// The page, a text of the recipe, and what it needs. Only the syntax of these recipes is checked.
const NOT_RUN: [(&str, &str, &str); 13] = [
    ("backups.md", "store keygen", "a project of `--app`"),
    ("backups.md", "store points", "the backups of yesterday"),
    ("backups.md", "store undo", "the backups of an earlier time"),
    ("backups.md", "duckdb", "DuckDB"),
    ("debugging.md", "stack Invoices", TROUBLE),
    ("debugging.md", "stack Orders", TROUBLE),
    ("debugging.md", "flame Labels", TROUBLE),
    ("debugging.md", "memory --for", TROUBLE),
    ("grow.md", "last.backup", "a program for PostgreSQL, as in `release-check --only growth`"),
    ("README.md", "systemctl enable", "systemd"),
    ("deployment.md", "systemctl restart", "systemd"),
    ("deployment.md", "-- throng store backup -", "Kubernetes"),
    ("deployment.md", "kubectl apply", "Kubernetes"),
];

const TROUBLE: &str = "the example `trouble`, as in the step `dashboard`";
const ROOM: &str = "room:lobby";
const THREE_VOTERS: &str = "shop-1,shop-2,shop-3";

/// A reader of the guide, with the nodes of a new project.
struct Operator {
    /// By the numbers in their names.
    nodes: BTreeMap<u8, Program>,
    shell: Shell,
    recipes: Recipes,
    /// The bodies that the room should have.
    posts: Vec<String>,
}

#[test]
#[ignore = "needs builds of its own, and PostgreSQL"]
fn u8_each_recipe_of_the_operations_pages_and_the_readme_runs_as_typed_on_a_new_project() {
    let shell = Shell::new();
    let recipes = Recipes::read(&shell.folder.read("shop/README.md"));
    let mut operator = Operator { nodes: BTreeMap::new(), shell, recipes, posts: Vec::new() };
    for (page, text, needs) in NOT_RUN {
        let script = operator.recipes.take(page, text).script;
        println!("it needs {needs}:\n{script}");
        succeeds(Command::new("/bin/sh").args(["-nc", &script]));
    }

    operator.develop();
    operator.inspect();
    operator.check_data();
    operator.query_and_repair();
    operator.back_up_and_restore_one_voter();
    operator.restore_elsewhere();
    operator.grow_and_deploy();
    operator.back_up_and_restore_three_voters("README.md");
    let restore = operator.back_up_and_restore_three_voters("replicated-store.md");
    operator.recover(restore);
    operator.replace();
    operator.test_load();
    let left = &operator.recipes.0;
    assert!(left.is_empty(), "run these recipes in this test, or list them in NOT_RUN: {left:#?}");
}

/// The scenes, in their order.
impl Operator {
    fn develop(&mut self) {
        let [run, test] = self.recipes.take("README.md", "cargo test").lines();
        self.start_by(1, &run, &[]);
        self.run_script(&test);
        self.post("first");

        self.start_by(2, &run, &[("SHOP__NODE", "shop-2")]);
        self.assert_posts();
        self.stop(&[2]);

        // The example `rooms` tests these nodes further.
        let three = self.recipes.take("README.md", "--cluster 3").script;
        let mut nodes = self.shell.command(&format!("exec {three}"), None);
        let nodes = Program::start_merged(nodes.env("PORT", "0"));
        assert!(bodies(nodes.wait_until_ready(), ROOM).is_empty(), "they have a store of their own");
        nodes.shut_down();
    }

    fn inspect(&mut self) {
        let processes = self.recipes.take("debugging.md", "throng ps").with("303.1", "counter");
        let mut shell = Program::start_merged(&mut self.command(&processes.script));
        // Each join calls the counter.
        let address = self.address(1);
        eventually_blocking("the trace", || {
            Member::join(address, "Ada", ROOM).is_some() && shell.status().is_some()
        });
        assert_has(&shell.finish(), &["PROCESS", "└─ ", "answered call"]);

        let show =
            self.recipes.take("stored-data.md", "store show").with("carts", "rooms").with("alice", ROOM);
        assert_has(&self.run_script(&show.script), &["rooms\nroom:lobby\n", r#""body": "first""#]);
        // The rooms of a new project have no message that could be dropped.
        let [failing, retry, drop] = self.recipes.take("stored-data.md", "store failing").lines();
        assert_has(&self.run_script(&failing), &["no message is failing"]);
        for line in [retry, drop] {
            assert_has(&fails(&mut self.command(&line)), &["no stored message has the id"]);
        }
    }

    fn query_and_repair(&mut self) {
        // The rooms of a new project have no index.
        let [list, page, count] =
            self.recipes.take("stored-data.md", "store query").with("carts", "rooms").lines();
        assert_has(&self.run_script(&list), &["no indexes"]);
        for line in [page, count] {
            assert_has(&fails(&mut self.command(&line)), &["has no index"]);
        }
        let send = self.recipes.take("stored-data.md", "store send").with("carts bob add", "rooms bob say");
        assert_has(&self.run_script(&send.with(r#""item""#, r#""from": "Ada", "body""#).script), &["1\n"]);
        let erase = self.recipes.take("stored-data.md", "store erase").with("carts", "rooms");
        assert_has(&self.run_script(&erase.script), &["erased rooms bob"]);
    }

    /// U54.
    fn check_data(&mut self) {
        assert_has(&self.run("change-a-type.md", "check-data"), &["1 value(s) were checked, and 0 cannot"]);
        let missing = self.run_script("cargo run -- check-data 'no such file' || echo status $?");
        assert_has(&missing, &[r#"cannot read the backup "no such file""#, "status 1"]);
    }

    fn back_up_and_restore_one_voter(&mut self) {
        assert_has(&self.run("store.md", "store backup monday.backup"), &["wrote "]);
        self.run("store.md", "store backup - |");
        assert_has(&self.run("store.md", "store restore - "), &["restored "]);
        self.post_after_backup();
        self.stop(&[1]);
        self.run("store.md", "--folder data/shop-1");
        self.start(&[1], "shop-1");
        self.assert_posts();
    }

    fn restore_elsewhere(&mut self) {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let postgres = runtime.block_on(Postgres::start());
        let url = format!("'{}'", postgres.url());
        let restore = self.recipes.take("store.md", "--database");
        self.run_script(&restore.with("postgres://shop:password@db-1/shop", &url).script);
        let room = runtime.block_on(async {
            let node = Node::new("reader");
            let database = Database::builder(postgres.url()).open(&node).await.unwrap();
            let store = throng_sql::open_store(&node, &database).await.unwrap();
            throng_durable::inspect::process(&store, "rooms", &json!(ROOM).to_string()).await.unwrap()
        });
        assert_has(&format!("{room:?}"), &["first"]);

        // This recipe is for a store in one folder.
        self.run_script("throng store restore monday.backup --folder one/data; mv monday.backup one");
        let hanging = self.recipes.take("stored-data.md", "store waiting").with("carts", "rooms");
        let [waiting, drop] = hanging.lines().map(|line| format!("cd one; {line}"));
        assert_has(&self.run_script(&waiting), &["no message"]);
        assert_has(&fails(&mut self.command(&drop)), &["no stored message has the id"]);
    }

    fn grow_and_deploy(&mut self) {
        self.start(&[2, 3], THREE_VOTERS);
        self.wait_until_listed(2);
        self.wait_until_listed(3);
        assert_has(&self.run("grow.md", "store grow"), &["the store has grown"]);
        assert_has(&self.run("grow.md", "auto-replace"), &["Spares: none"]);
        self.run("replicated-store.md", "status --check");
        self.nodes.remove(&1).unwrap().finish();
        self.post("during the deploy");
        self.start(&[1], THREE_VOTERS);

        self.wait_for_spare_voter();
        let status = self.run("store.md", "store status");
        assert_has(&status, &["Serves    yes", "shop-1  ", "shop-2  ", "shop-3  "]);
        assert_has(&self.run("store.md", "store compact"), &["compacted"]);
        self.assert_posts();
    }

    /// Returns the recipe of the restore.
    fn back_up_and_restore_three_voters(&mut self, page: &str) -> Recipe {
        self.post(page);
        self.run(page, "store backup");
        self.post_after_backup();
        self.stop(&[1, 2, 3]);
        let restore = self.recipes.take(page, "store restore");
        self.restore(&restore);
        fs::remove_file(self.shell.path("monday.backup")).unwrap();
        restore
    }

    fn recover(&mut self, restore: Recipe) {
        // Without the third voter, the survivor has each commit.
        self.lose(3);
        self.post("before the loss");
        self.lose(1);
        self.kill(2);
        self.run("repair.md", "store recover");
        self.restore(&restore.with("monday.backup", "rescued.backup"));
    }

    fn replace(&mut self) {
        self.lose(3);
        self.post("before the replacement");
        // Until then, the command advises to try again.
        for program in self.nodes.values() {
            eventually_blocking("the loss is noticed", || {
                program.stdout().contains(r#"is down node="shop-3""#)
            });
        }
        self.start(&[4], "shop-1,shop-2,shop-4");
        self.wait_until_listed(4);
        let decommission =
            self.recipes.take("grow.md", "store decommission").with("shop-4 shop-5 shop-6", "shop-3");
        assert_has(&self.run_script(&decommission.script), &["from shop-3 to shop-4", "can stop now"]);
        // The majority now needs the new voter.
        self.lose(2);
        self.post("after the replacement");
        self.assert_posts();
    }

    fn test_load(&mut self) {
        self.kill(1);
        self.kill(4);
        fs::remove_dir_all(self.shell.path("data")).unwrap();
        let [run, load] = self.recipes.take("load-testing.md", "throng load").lines();
        self.start_by(1, &run, &[]);
        // Another test runs the whole scenario. A test has no time limit.
        let scenario = self.shell.folder.read("shop/load/room.toml");
        let scenario = scenario.replace("127.0.0.1:4000", &self.address(1).to_string());
        let scenario = scenario.replace("= 200", "= 5").replace("\"10s\"", "\"1s\"").replace("500ms", "1m");
        fs::write(self.shell.path("load/room.toml"), format!("generator_delay_max = \"1m\"\n{scenario}"))
            .unwrap();
        self.run_script(&load);
        assert!(self.shell.path("report.html").exists());
    }
}

impl Operator {
    fn restore(&mut self, recipe: &Recipe) {
        assert_has(&self.run_script(&recipe.script), &["restored ", "data/shop-1"]);
        self.start(&[1, 2, 3], THREE_VOTERS);
        self.assert_posts();
        self.wait_for_spare_voter();
    }

    /// Takes a recipe, runs it, and returns its output.
    #[track_caller]
    fn run(&mut self, page: &str, text: &str) -> String {
        let script = self.recipes.take(page, text).script;
        self.run_script(&script)
    }

    fn run_script(&self, script: &str) -> String {
        Program::start_merged(&mut self.command(script)).finish()
    }

    fn command(&self, script: &str) -> Command {
        self.shell.command(script, self.nodes.get(&1).map(Program::id))
    }

    fn wait_for_spare_voter(&self) {
        self.run_script("until throng store status --check; do sleep 0.2; done");
    }

    fn wait_until_listed(&self, number: u8) {
        self.run_script(&format!(
            "until throng store status | grep -q '^shop-{number} '; do sleep 0.2; done"
        ));
    }

    fn start(&mut self, numbers: &[u8], voters: &str) {
        for number in numbers {
            let name = format!("shop-{number}");
            self.start_by(*number, "cargo run", &[("SHOP__NODE", &name), ("SHOP__STORE__VOTERS", voters)]);
        }
        for program in self.nodes.values() {
            // Its console listens before its page.
            program.address();
        }
    }

    fn start_by(&mut self, number: u8, line: &str, variables: &[(&str, &str)]) {
        // With `exec`, the node has the process id of the shell.
        let mut command = self.shell.command(&format!("exec env {line}"), None);
        let program = Program::start_merged(command.env("PORT", "0").envs(variables.iter().copied()));
        self.nodes.insert(number, program);
    }

    /// Waits until the node is ready.
    fn address(&self, number: u8) -> SocketAddr {
        self.nodes[&number].wait_until_ready()
    }

    fn stop(&mut self, numbers: &[u8]) {
        let programs = Vec::from_iter(numbers.iter().map(|number| self.nodes.remove(number).unwrap()));
        std::thread::scope(|scope| {
            for program in programs {
                scope.spawn(|| program.shut_down());
            }
        });
    }

    fn kill(&mut self, number: u8) {
        self.nodes.remove(&number).unwrap().kill();
    }

    fn lose(&mut self, number: u8) {
        self.kill(number);
        fs::remove_dir_all(self.shell.path(&format!("data/shop-{number}"))).unwrap();
    }

    fn post(&mut self, body: &str) {
        let address = self.address(*self.nodes.keys().next().unwrap());
        let post = json!({ "id": self.posts.len(), "body": body });
        eventually_blocking("a post is saved", || {
            Member::join(address, "Ada", ROOM).and_then(|mut member| member.push("say", &post)).is_some()
        });
        self.posts.push(body.to_owned());
    }

    /// A restore removes this post.
    fn post_after_backup(&mut self) {
        self.post("after the backup");
        self.posts.pop();
    }

    fn assert_posts(&mut self) {
        for number in Vec::from_iter(self.nodes.keys().copied()) {
            assert_eq!(bodies(self.address(number), ROOM), self.posts, "on shop-{number}");
        }
    }
}
