//! A new project gets a further shard by its settings, a deploy and `throng store rebalance` (Z11).

use std::{net::SocketAddr, path::Path, process::Command};

use serde_json::json;
use throng_test_support::{Postgres, eventually_blocking, free_port, program::Program};

use crate::new_project::{
    builds::ALL_OPTIONS,
    client::Member,
    cluster::{Load, bodies},
    program::{ProgramExt, command},
    project::{Folder, THRONG, assert_has, fails, succeeds},
    shop::SHOP,
};

/// Enough that each of two shards gets some.
const ROOMS: usize = 12;

#[test]
#[ignore = "needs builds of its own"]
fn z11_a_new_project_gets_a_shard_of_voters_by_its_settings_and_retires_it_again() {
    let folder = Folder::new();
    let ports = [free_port(), free_port()];
    let start = |number: usize, variables: &[(&str, &str)]| {
        let mut node = command(&SHOP, &folder);
        node.env("SHOP__NODE", format!("shop-{number}")).env("PORT", ports[number - 1].to_string());
        let node = Program::start_merged(node.envs(variables.iter().copied()));
        node.wait_until_ready();
        node
    };
    let first = start(1, &[]);
    let address = first.address();
    fill_rooms(address);
    let load = Load::start(&[address]);

    // The first node is ready before the shard's voter exists.
    let settings = [("SHOP__SHARDS__TWO__VOTERS", "shop-2")];
    first.shut_down();
    let first = start(1, &settings);
    let second = start(2, &settings);
    let run = |words| store_command(&folder, "shop-1", &first, words);
    eventually_blocking("the shard serves", || run("status --shard two").output().unwrap().status.success());
    succeeds(&mut run("rebalance"));
    assert_has_half_of_the_slots(&succeeds(&mut run("shards")));
    assert!(folder.0.join("data/shop-2/shards/two").is_dir());
    assert_rooms(second.address());
    load.wait_for_progress();

    succeeds(&mut run("retire two"));
    second.shut_down();
    first.shut_down();
    let _first = start(1, &[]);
    assert_rooms(address);
    load.verify();
}

#[test]
#[ignore = "needs builds of its own"]
fn z11_check_config_names_a_shard_with_wrong_settings() {
    let folder = Folder::new();
    let refusal = |name, value| fails(command(&SHOP, &folder).arg("check-config").env(name, value));
    assert_has(&refusal("SHOP__SHARDS__TWO__VOTERS", "shop-4,shop-5"), &["`shards`: two: ", "2 voters"]);
    assert_has(&refusal("SHOP__SHARDS__HOME__VOTERS", "shop-4"), &["`shards`: ", "home"]);
}

#[test]
#[ignore = "needs builds of its own, and PostgreSQL"]
fn z11_soak_a_new_project_gets_a_shard_in_postgresql_by_a_url_that_stays_secret() {
    const PASSWORD: &str = "correct-horse";
    let (folder, runtime, _) = (Folder::new(), tokio::runtime::Runtime::new().unwrap(), &*ALL_OPTIONS);
    let [home, mut shard] = [(); 2].map(|()| runtime.block_on(Postgres::start()));
    let mut program = command(&ALL_OPTIONS, &folder);
    program.env("DATABASE_URL", home.url()).env("PORT", free_port().to_string());
    let node = Program::start_merged(&mut program);
    let address = node.wait_until_ready();
    fill_rooms(address);
    let load = Load::start(&[address]);

    node.shut_down();
    program.env("MALL__SHARDS__TWO__URL", shard.url().replace('@', &format!(":{PASSWORD}@")));
    let node = Program::start_merged(&mut program);
    node.wait_until_ready();
    let run = |words| store_command(&folder, "mall-1", &node, words);
    eventually_blocking("the shard serves", || run("status --shard two").output().unwrap().status.success());
    succeeds(&mut run("rebalance"));
    let mut output = succeeds(&mut run("shards"));
    assert_has_half_of_the_slots(&output);

    // A node starts while the shard is down.
    output += &node.shut_down();
    runtime.block_on(shard.stop());
    let node = Program::start_merged(&mut program);
    node.wait_until_ready();
    runtime.block_on(shard.restart());
    assert_rooms(address);
    load.verify();
    output += &node.shut_down();
    assert!(!output.contains(PASSWORD), "{output}");
}

/// `throng store` with these words, for one node.
fn store_command(folder: &Folder, name: &str, node: &Program, words: &str) -> Command {
    let socket = folder.0.join(format!("throng/{name}.{}.sock", node.id()));
    let mut throng = command(Path::new(THRONG), folder);
    throng.arg("--socket").arg(socket).arg("store").args(words.split(' '));
    throng
}

fn topics() -> impl Iterator<Item = String> {
    (0..ROOMS).map(|room| format!("room:old-{room}"))
}

fn fill_rooms(node: SocketAddr) {
    for topic in topics() {
        let post = json!({ "id": 0, "body": topic });
        eventually_blocking("a post is saved", || {
            Member::join(node, "Ada", &topic).and_then(|mut member| member.push("say", &post)).is_some()
        });
    }
}

fn assert_rooms(node: SocketAddr) {
    for topic in topics() {
        assert_eq!(bodies(node, &topic), [topic]);
    }
}

#[track_caller]
fn assert_has_half_of_the_slots(table: &str) {
    assert!(table.lines().any(|line| line.starts_with("two ") && line.contains(" 512 ")), "{table}");
}
