//! `throng generate`: its names and refusals, and projects that have followed its steps.

use std::{fs, path::Path, process::Command};

use throng_test_support::program::Program;

use crate::new_project::{
    client::{get, post_form},
    program::{ProgramExt, command},
    project::{Folder, assert_has, fails, succeeds, target, tool, with_clippy},
    shop::{SHOP, Shop},
    steps::{ALL_GENERATORS, Steps, follow_generators, generate},
};

fn contents(folder: &Folder) -> Vec<(String, String)> {
    folder.files().into_iter().map(|path| (folder.read(&path), path)).collect()
}

#[test]
fn a_name_may_be_typed_in_any_style_and_in_any_folder_of_the_project() {
    for typed in [
        "SendHTTPReply",
        "sendHttpReply",
        "send-http-reply",
        "Send http reply",
        "SEND_HTTP_REPLY",
        "send_http_reply.rs",
    ] {
        let folder = Folder::with_project("shop --cluster");
        let said = succeeds(&mut generate(&folder.0.join("shop/config"), &format!("durable {typed}")));
        assert_has(&said, &["pub send_http_replies: "]);
        assert_has(&folder.read("shop/src/send_http_reply.rs"), &["pub struct SendHttpReply {"]);
    }
}

#[test]
fn a_refused_generator_says_why_and_changes_nothing() {
    let folder = Folder::with_project("shop --web --cluster");
    succeeds(&mut folder.new_without_cargo("plain"));
    succeeds(&mut folder.new_without_cargo("suite --workspace"));
    fs::write(folder.0.join("shop/package.json"), "precious").unwrap();
    let before = contents(&folder);
    for (project, words, why) in [
        ("shop", "durable Room", "\"src/room.rs\" exists"),
        ("shop", "job web", "\"src/web\" exists"),
        ("shop", "accounts", "\"package.json\" exists"),
        ("shop", "durable rooms", "already has a field `rooms`"),
        ("shop", "durable job", "`app.jobs`"),
        ("shop", "job ../outside", "only the letters"),
        ("shop", "job Größe", "only the letters"),
        ("shop", "job 2fa", "begin with a letter"),
        ("shop", "job _", "begin with a letter"),
        ("shop", &format!("job {}", "a".repeat(41)), "2 to 40"),
        ("shop", "durable Match", "keyword"),
        ("shop", "job serde", "something else"),
        ("shop", "workflow signal", "another type"),
        ("shop", "live metrics", "its path"),
        ("plain", "job mail", "remove `.without_store()`"),
        ("plain", "live board", "remove `.without_listener()`"),
        ("suite", "job mail", "a folder of apps/"),
    ] {
        assert_has(&fails(&mut generate(&folder.0.join(project), words)), &[why]);
    }
    assert!(contents(&folder) == before);
}

#[test]
fn each_generator_makes_and_shows_its_edits_in_any_order() {
    for (options, package) in [("", ""), ("--database", ""), ("--workspace", "apps/shop-web")] {
        for first in 0..ALL_GENERATORS.len() {
            let folder = Folder::with_project(&format!("shop --web --cluster {options}"));
            let project = folder.0.join("shop");
            for words in ALL_GENERATORS.iter().cycle().skip(first).take(ALL_GENERATORS.len()) {
                let before = contents(&folder);
                let steps = Steps::of(&project.join(package), words);
                for (text, path) in &before {
                    let is_shown = steps.0.contains(&format!("\n{}\n", path.trim_start_matches("shop/")));
                    assert_eq!(folder.read(path) != *text, is_shown, "{path}: {}", steps.0);
                }
                assert_eq!(folder.files().len(), before.len() + steps.created().len());
            }
            let sources = String::from_iter(contents(&folder).into_iter().map(|(text, _)| text));
            assert!(
                sources.contains(".with(accounts::add)") && !sources.contains("app().without_listener()")
            );
        }
    }
}

/// `release-check --only released` builds the results in the projects of real releases.
#[test]
fn a_project_that_is_wired_by_hand_gets_the_edits_of_its_own_files() {
    let folder = Folder::new();
    fs::create_dir_all(folder.0.join("src/web")).unwrap();
    fs::write(folder.0.join("Cargo.toml"), "[package]\nname = 'shop'\n").unwrap();
    for file in ["src/lib.rs", "src/data.rs", "src/web/endpoint.rs"] {
        fs::write(folder.0.join(file), "").unwrap();
    }
    let said = String::from_iter(ALL_GENERATORS.map(|words| succeeds(&mut generate(&folder.0, words))));
    assert_has(&said, &["below `pub struct Data {`", ".child(&self.carts)", "src/web/layout.rs"]);
    assert_has(&folder.read("src/cart.rs"), &["options.lazy_migration = true"]);
    assert_has(&fails(&mut generate(&folder.0, "record note title")), &["wired by hand"]);
}

#[test]
#[ignore = "needs rustfmt"]
fn generated_files_are_formatted_with_the_shortest_and_the_longest_name() {
    let folder = Folder::with_project("shop --web --cluster");
    let project = folder.0.join("shop");
    let mut all = vec![Steps::of(&project, "accounts")];
    for kind in ["durable", "job", "workflow", "live"] {
        for length in [2, 40] {
            all.push(Steps::of(&project, &format!("{kind} {}", kind[..1].repeat(length))));
        }
    }
    let sources = all.iter().flat_map(Steps::created).filter(|path| path.ends_with(".rs"));
    succeeds(
        Command::new("rustfmt").args(["--check", "--edition", "2024"]).args(sources).current_dir(&project),
    );
}

#[test]
#[ignore = "needs builds of its own, npm and dockerfile-utils"]
fn j4_a_project_with_all_generators_passes_clippy_and_its_tests() {
    let shop = Shop::lock();
    assert_all_parts_are_tested(&passes_tests(shop.cargo("test --tests")));
    lint_dockerfile(&shop.folder);
}

#[test]
#[ignore = "needs builds of its own, and npm"]
fn a_project_with_all_generators_signs_a_user_up() {
    let project = Shop::lock().folder;
    sign_up(&SHOP, &project);
}

#[test]
#[ignore = "needs builds of its own, npm and dockerfile-utils"]
fn release_check_a_project_with_all_generators_works_with_the_dependencies_of_its_manifest() {
    // The first comes before the accounts and all pages.
    let first = ["record price amount:decimal since:date --json"];
    let last = ["record stall name opened:date", "record offer title until:datetime --json"];
    let (folder, said) =
        checked("market", "--web --cluster", "", &[&first[..], &ALL_GENERATORS, &last].concat());
    assert_has(&said, &["test price::tests::", "test stall::tests::", "test offer::tests::"]);
    assert_all_parts_are_tested(&said);
    sign_up(&target().join("debug/market"), &folder.0.join("market"));
}

fn assert_all_parts_are_tested(said: &str) {
    assert_has(said, &["a_counter_that_crashes_is_restarted ... ok"]);
    for module in ["accounts", "cart", "check_out", "send_receipt", "open_orders"] {
        assert_has(said, &[&format!("test {module}::tests::")]);
    }
}

fn sign_up(program: &Path, project: &Path) {
    let folder = Folder::new();
    let program = Program::start_merged(command(program, &folder).env("PORT", "0"));
    let address = program.wait_until_ready();
    assert_has(&get(address, "/open-orders").unwrap().1, &["Open orders", "/assets/app"]);
    assert_eq!(get(address, "/api/visits").unwrap().1, r#"{"visits":0}"#);
    let client = project.join("node_modules/phoenix_live_view/priv/static/phoenix_live_view.min.js");
    let client = fs::read_to_string(client).unwrap();
    assert!(get(address, "/live/client.js").unwrap().1.contains(&client), "{}", program.stdout());

    assert_eq!(post_form(address, "/sign-up", "email=ada@example.com"), Some(200));
    let link = program.printed("/password?token=");
    let token = link.rsplit('=').next().unwrap();
    let form = format!("token={token}&email=ada@example.com&password=correct-horse-battery");
    assert_eq!(post_form(address, "/password", &form), Some(303));
    assert_eq!(post_form(address, "/log-in", &form), Some(303));
    program.shut_down();
}

#[test]
#[ignore = "needs builds of its own, for a long time"]
fn soak_generators_work_in_a_workspace() {
    let generators = ["live board", "durable task", "accounts", "live page", "job mail", "workflow import"];
    checked("bazaar", "--web --cluster --workspace", "apps/bazaar", &generators);
}

#[test]
#[ignore = "needs builds of its own, for a long time"]
fn soak_generators_work_without_a_store_or_without_an_endpoint() {
    checked("kiosk", "--web", "", &["live first", "live second"]);
    checked("batch", "--cluster --database", "", &["workflow import", "durable task"]);
}

/// Follows the steps of these generators in a new project, and returns the output of its tests.
fn checked(name: &str, options: &str, package: &str, generators: &[&str]) -> (Folder, String) {
    let folder = Folder::for_builds(name);
    succeeds(&mut folder.new_without_cargo(&format!("{name} {options}")));
    let project = folder.0.join(name);
    follow_generators(&project, package, generators);
    lint_dockerfile(&project);

    folder.lock_tested_versions(name);
    let said = passes_tests(with_clippy(folder.cargo(name, "test")));
    succeeds(&mut with_clippy(folder.cargo(name, "build --bins --examples")));
    (folder, said)
}

fn lint_dockerfile(project: &Path) {
    assert_eq!(succeeds(tool("dockerfile-utils").args(["lint", "Dockerfile"]).current_dir(project)), "");
}

fn passes_tests(mut cargo: Command) -> String {
    let said = succeeds(cargo.env("THRONG_SCHEMA", "update"));
    assert!(!said.contains("warning"), "{said}");
    said
}
