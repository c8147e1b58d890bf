//! Projects of `throng new --app`: from an empty folder to a page, and on to three nodes in production.

use std::{
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::Command,
    sync::LazyLock,
};

use throng_test_support::{eventually_blocking, free_port, http::Request, program::Program};

use crate::new_project::{
    client::get,
    page::install_playwright,
    program::{ProgramExt, command, secret},
    project::{Folder, THRONG, assert_has, fails, root, succeeds},
    shop::Shop,
    steps::{ALL_GENERATORS, Steps, generate},
    tutorial,
};

/// The program of the tutorial, with all generators.
pub(super) static DINER: LazyLock<PathBuf> = LazyLock::new(|| {
    let diner = diner();
    succeeds(&mut diner.cargo("build"));
    diner.folder.join("target/debug/diner")
});

fn diner() -> Shop {
    Shop::lock_project("diner", "--app", |project| {
        Steps::of(project, "record event seats:int price:float");
        tutorial::follow(project);
        Steps::of(project, "record note title --json --public");
        for words in ALL_GENERATORS.into_iter().filter(|words| *words != "accounts") {
            Steps::of(project, words);
        }
        succeeds(
            Command::new("npm").args(["install", "--no-audit", "--ignore-scripts"]).current_dir(project),
        );
    })
}

pub(super) fn in_production(folder: &Folder, secret: &str, cluster_port: u16) -> Command {
    let mut command = command(&DINER, folder);
    command.env("THRONG_ENV", "prod").env("DINER__WEB__URL", "https://diner.example");
    command.env("DINER__WEB__SECRET_KEY", secret);
    command.env("DINER__MAIL_URL", "smtp://127.0.0.1:1?from=diner@example.com");
    // These only keep the test in its folder, and on free ports of loopback.
    command.env("DINER__STORE__FOLDER", "data").env("PORT", "0");
    command.env("DINER__WEB__METRICS_ADDRESS", "127.0.0.1:0");
    command.env("DINER__CLUSTER__LISTEN", format!("127.0.0.1:{cluster_port}"));
    command
}

fn serves_list(address: SocketAddr) -> bool {
    get(address, "/events").is_some_and(|(status, page)| status == 200 && page.contains("Nothing here yet"))
}

/// Opens the printed address for its cookie, and then the page.
fn dashboard_page(program: &Program, path: &str) -> String {
    let url = program.printed("Dashboard: http://");
    let (address, key_path) = url.split_at(url.find('/').unwrap());
    let address: SocketAddr = address.parse().unwrap();
    let response = Request::get(address, key_path).send_blocking();
    let cookie = response.header("set-cookie").unwrap().split(';').next().unwrap();
    Request::get(address, path).header("Cookie", cookie).send_blocking().body
}

#[test]
fn a_generator_prints_the_edits_of_a_file_that_it_does_not_recognise() {
    let folder = Folder::with_project("diner --app");
    fs::write(folder.0.join("diner/src/layout.rs"), "// mine\n").unwrap();
    let said = succeeds(&mut generate(&folder.0.join("diner"), "live board"));
    let (made, left) = said.split_once("by hand").unwrap();
    assert_has(made, &[".view::<board::Board>"]);
    assert_has(left, &["src/layout.rs", "href=\"/board\""]);
    assert_eq!(folder.read("diner/src/layout.rs"), "// mine\n");
    assert_has(
        &folder.read("diner/src/lib.rs"),
        &["\npub mod board;\npub mod layout;", "\n        .view::<"],
    );
}

#[test]
fn a_refused_record_names_the_remedy() {
    let folder = Folder::with_project("diner --app");
    succeeds(&mut folder.new_without_cargo("chat --web"));
    Steps::of(&folder.0.join("diner"), "live tasks");
    Steps::of(&folder.0.join("diner"), "record shelf title --json");
    let before = folder.files();
    for (project, words, remedy) in [
        ("diner", "record note due:day", "string, text, integer"),
        ("diner", "record note status:enum", "list its values"),
        ("diner", "record note price:decimal:unique", "can be unique"),
        ("diner", "record note book:references", "generate that first"),
        ("diner", "record note parent:references:note", "add `:optional`"),
        ("diner", "record note shelf:references", "generate both alike"),
        ("diner", "record note title Title", "another field"),
        ("diner", "record note type", "keyword"),
        ("diner", "record note api_token", "#[table(skip)]"),
        ("diner", "record task title", "its path"),
        ("diner", "record account title", "the accounts"),
        ("chat", "record note title", "remove `.without_store()`"),
    ] {
        assert_has(&fails(&mut generate(&folder.0.join(project), words)), &[remedy]);
    }
    assert_eq!(folder.files(), before);
}

#[test]
#[ignore = "needs builds of its own, and npm"]
fn the_tutorial_and_all_generators_pass_clippy_and_their_tests() {
    let said = succeeds(diner().cargo("test --lib").env("THRONG_SCHEMA", "update"));
    assert!(!said.contains("warning"), "{said}");
    for module in ["board", "cart", "check_out", "event", "note", "open_orders", "recipe", "send_receipt"] {
        assert_has(&said, &[&format!("test {module}::")]);
    }
}

#[test]
#[ignore = "needs builds of its own, Node.js and Chromium"]
fn commands_alone_give_a_login_and_an_editable_live_list() {
    let folder = Folder::new();
    install_playwright();
    let script = root().join("crates/throng-cli/tests/cli/new_project/record.mjs");
    let mut node = Command::new("node");
    succeeds(node.arg(script).arg(&*DINER).arg(&folder.0).arg(free_port().to_string()));
}

#[test]
#[ignore = "needs builds of its own, and npm"]
fn one_node_needs_a_url_and_a_secret_and_becomes_three_without_a_stop() {
    let (folder, secret, port) = (Folder::new(), secret(), free_port());
    let missing = fails(command(&DINER, &folder).env("THRONG_ENV", "prod").arg("check-config"));
    assert_has(&missing, &["DINER__WEB__URL", "DINER__WEB__SECRET_KEY", "DINER__MAIL_URL"]);
    let renamed = fails(in_production(&folder, &secret, port).env("DINER__NODE", "web").arg("check-config"));
    assert_has(&renamed, &["cluster.seeds", "store.voters"]);

    let mut first = Program::start_merged(&mut in_production(&folder, &secret, port));
    let address = first.wait_until_ready();
    eventually_blocking("the list", || serves_list(address));
    let mut renamed = in_production(&folder, &secret, 0);
    renamed.env("DINER__NODE", "web").env("DINER__STORE__VOTERS", "web");
    assert_has(&fails(&mut renamed), &["would begin an empty store", "diner-1"]);
    let others = ["diner-2", "diner-3"].map(|name| {
        let mut command = in_production(&folder, &secret, 0);
        command.env("DINER__NODE", name).env("DINER__CLUSTER__SEEDS", format!("127.0.0.1:{port}"));
        Program::start_merged(&mut command)
    });
    let addresses = others.each_ref().map(ProgramExt::wait_until_ready);
    let throng = |words: &str| {
        let mut throng = command(Path::new(THRONG), &folder);
        throng.args(["--node", "diner-1", "store"]).args(words.split(' '));
        throng
    };
    assert_has(&succeeds(&mut throng("grow")), &["the store has grown"]);
    eventually_blocking("three voters", || {
        assert!(serves_list(address));
        throng("status --check").output().unwrap().status.success()
    });
    succeeds(&mut throng("backup all.backup"));
    succeeds(command(&DINER, &folder).env("THRONG_ENV", "prod").args(["check-data", "all.backup"]));

    first.kill();
    eventually_blocking("the other nodes serve", || addresses.into_iter().all(serves_list));
}

#[test]
#[ignore = "needs builds of its own, and npm"]
fn usual_mistakes_do_not_compile_and_name_the_remedy() {
    let diner = diner();
    fs::create_dir_all(diner.folder.join("examples")).unwrap();
    let state = "#[derive(Default, serde::Serialize, serde::Deserialize)] struct Cart;";
    let methods = "impl Cart { #[call] fn add(&self) {} }";
    for (code, remedy) in [
        ("#[derive(Clone, Part)] struct State(String);".to_owned(), "write `impl Part`"),
        (format!("{state} #[derive(Clone, Part)] struct State(Cart);"), "`Durable<Cart>`"),
        (format!("{state} #[durable] {methods}"), "`#[durable(\"orders\")]`"),
        (format!("struct Cart; #[durable(\"carts\")] {methods}"), "#[derive(Default)]"),
        (format!("{state} #[durable(\"carts\", index = [A])] {methods}"), "`indexes`"),
    ] {
        let code = format!("use throng::{{app::Part, prelude::*}};\n{code}\nfn main() {{}}");
        fs::write(diner.folder.join("examples/mistake.rs"), code).unwrap();
        assert_has(&fails(&mut diner.cargo("build --example mistake")), &[remedy]);
    }
}

#[test]
#[ignore = "needs builds of its own, npm and PostgreSQL"]
fn a_command_of_the_application_uses_the_store_that_the_settings_name() {
    const PROGRAM: &str = r#"
        use diner::{Services, cart::DurableCartClient};

        fn main() -> std::process::ExitCode {
            let add = async |services: Services, words: Vec<String>| {
                println!("total {}", services.carts.via("a".into()).add(words[0].parse()?).await?);
                Ok(())
            };
            let version = async |(): (), _| {
                println!("its own version");
                Ok(())
            };
            let mut app = diner::app().command("add", "Adds to a cart", add).command("version", "", version);
            if let Ok(path) = std::env::var("OWN_ROUTE") {
                app = app.route(&path, throng::web::axum::routing::get(async || ()));
            }
            app.dashboard(|dashboard| dashboard.allow_actions()).run()
        }"#;
    let diner = diner();
    fs::create_dir_all(diner.folder.join("examples")).unwrap();
    fs::write(diner.folder.join("examples/seed.rs"), PROGRAM).unwrap();
    succeeds(&mut diner.cargo("build --example seed"));
    let folder = Folder::new();
    let seed = || command(&diner.folder.join("target/debug/examples/seed"), &folder);
    assert_has(&succeeds(seed().arg("--help")), &["Adds to a cart", "check-config"]);
    succeeds(seed().env("DINER__WEB__HOST", "localhost").arg("check-config"));
    assert_has(&fails(seed().env("DINER__STORE__FOLDER", "~/data").arg("check-config")), &["whole path"]);
    for (path, advice) in [("/metrics", "web.metrics_address"), ("/health/live", "another path")] {
        assert_has(&fails(seed().env("OWN_ROUTE", path).arg("check-config")), &[path, advice]);
        assert_has(&fails(seed().env("OWN_ROUTE", path).env("PORT", "0")), &[path, advice]);
    }
    let own_port = ("DINER__WEB__METRICS_ADDRESS", "127.0.0.1:0");
    succeeds(seed().env("OWN_ROUTE", "/metrics").envs([own_port]).arg("check-config"));
    assert_has(&succeeds(seed().arg("version")), &["its own version"]);
    assert_has(&fails(seed().args(["add", "many"])), &["invalid digit"]);

    let runtime = tokio::runtime::Runtime::new().unwrap();
    let postgres = runtime.block_on(throng_test_support::Postgres::start());
    for total in ["total 2", "total 4"] {
        assert_has(&succeeds(seed().args(["add", "2"])), &[total]);
        assert_has(&succeeds(seed().args(["add", "2"]).env("DINER__STORE__URL", postgres.url())), &[total]);
    }

    let server = Program::start_merged(seed().env("PORT", "0"));
    server.wait_until_ready();
    eventually_blocking("the dashboard has actions", || dashboard_page(&server, "/jobs").contains("Pause"));
    assert_has(&succeeds(seed().args(["add", "2"])), &["total 6"]);
    assert_has(&succeeds(seed().args(["add", "2"]).env("DINER__NODE", "seed")), &["total 8"]);
}

#[test]
#[ignore = "needs builds of its own, and npm"]
fn j40_the_program_lists_its_routes_and_its_version_without_secrets() {
    let folder = Folder::new();
    let run = |word| succeeds(command(&DINER, &folder).env("THRONG_ENV", "prod").arg(word));
    let routes = run("routes");
    let lines = Vec::from_iter(routes.lines().map(|line| Vec::from_iter(line.split_whitespace()).join(" ")));
    for line in ["GET /", "GET,POST /log-in", "GET /board diner::board::Board", "ANY /live/websocket"] {
        assert!(lines.iter().any(|listed| listed == line), "{line} is not in:\n{routes}");
    }
    assert!(!routes.contains("//"), "{routes}");
    assert_eq!(run("version"), format!("diner 0.1.0 (Throng {})\n", env!("CARGO_PKG_VERSION")));
    assert!(folder.files().is_empty());
}

#[test]
#[ignore = "needs builds of its own, and npm"]
fn the_key_of_development_serves_no_deployment() {
    let folder = Folder::new();
    let check = |url: &str| {
        let mut check = command(&DINER, &folder);
        check.env("DINER__WEB__URL", url).arg("check-config");
        check
    };
    for host in ["diner.example.com", "DINER.example.com:8443/", "203.0.113.7", "[2001:db8::1]"] {
        let mut check = check(&format!("https://{host}"));
        assert_has(&fails(&mut check), &["key of development", "--release", "throng secret"]);
        succeeds(check.env("DINER__WEB__SECRET_KEY", secret()));
    }
    for host in ["localhost:4000", "diner.localhost", "diner.test", "laptop", "192.168.1.5:4000", "[::1]"] {
        succeeds(&mut check(&format!("http://{host}")));
    }
    let mut service = command(Path::new("sh"), &folder);
    service.args(["-c", "SYSTEMD_EXEC_PID=$$ exec \"$0\""]).arg(&*DINER).env("PORT", "0");
    assert_has(&fails(&mut service), &["service of systemd"]);

    // As in the terminal of a desktop.
    let server =
        Program::start_merged(command(&DINER, &folder).env("SYSTEMD_EXEC_PID", "1").env("PORT", "0"));
    let address = server.wait_until_ready();
    eventually_blocking("the list", || serves_list(address));
    for (path, header, client, status) in [
        ("/events", "X-Forwarded-For", "127.0.0.1", 200),
        ("/events", "X-Forwarded-For", "127.0.0.1, 10.0.0.5", 503),
        ("/events", "Forwarded", "for=203.0.113.7", 503),
        ("/live/websocket", "X-Real-IP", "203.0.113.7", 503),
    ] {
        assert_eq!(Request::get(address, path).header(header, client).send_blocking().status, status);
    }
}
