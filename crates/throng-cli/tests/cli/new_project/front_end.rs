//! The generated API with its clients: the guide's page in Chromium, and schemathesis.

use std::{fs, net::SocketAddr, process::Command};

use serde_json::json;
use throng_test_support::{http::Request, program::Program};

use crate::new_project::{
    app::DINER,
    blog::blog,
    page::install_playwright,
    program::{ProgramExt, command},
    project::{Folder, assert_has, root, succeeds, tool},
};

const PASSWORD: &str = "correct-horse-battery";
/// No schema has the rules of `Validate`, or knows which records exist. So a valid request may get 422.
const SCHEMATHESIS_OPTIONS: &str = r#"
[checks.positive_data_acceptance]
expected-statuses = ["2xx", "401", "404", "409", "422", "429"]
"#;

#[test]
#[ignore = "needs builds of its own, Node.js and Chromium"]
fn x9_the_page_of_the_guide_compiles_and_follows_another_user_from_another_site_through_a_kill() {
    let folder = Folder::new();
    let scripts = root().join("crates/throng-cli/tests/cli/new_project/front_end");
    install_playwright();
    let install = ["install", "--no-audit", "--no-fund", "--ignore-scripts", "--no-package-lock"];
    succeeds(Command::new("npm").args(install).current_dir(&scripts));
    succeeds(Command::new("node").arg(scripts.join("page.mjs")).arg(&*DINER).arg(&folder.0));
}

#[test]
#[ignore = "needs builds of its own, npm and schemathesis"]
fn x2_release_check_schemathesis_finds_no_failure_in_the_generated_routes() {
    let blog = blog();
    succeeds(&mut blog.cargo("build"));
    let (folder, program) = (Folder::new(), blog.folder.join("target/debug/blog"));
    fs::write(folder.0.join("openapi.json"), succeeds(command(&program, &folder).arg("openapi"))).unwrap();
    let server = Program::start_merged(command(&program, &folder).env("PORT", "0").env("BLOG__LOG", "warn"));
    let address = server.wait_until_ready();
    let login = format!("[auth.openapi.bearer]\nbearer = {:?}\n", sign_up(&server, address));
    fs::write(folder.0.join("schemathesis.toml"), login + SCHEMATHESIS_OPTIONS).unwrap();

    // A logout would end the login of the other routes, so the session comes last.
    for paths in ["--exclude-path", "--include-path"] {
        let mut run = tool("schemathesis");
        run.args("run openapi.json --checks all --seed 1 --max-examples 100 --no-color".split(' '));
        run.args([paths, "/api/session", "--url", &format!("http://{address}")]);
        let said = succeeds(run.current_dir(&folder.0));
        println!("{said}");
        assert_has(&said, &["Test cases:"]);
    }
    let log = server.shut_down();
    assert!(!log.contains("ERROR"), "{log}");
}

/// Returns a bearer token of the new account.
fn sign_up(server: &Program, address: SocketAddr) -> String {
    let post = |path: &str, content_type: &str, body: String| {
        Request::post(address, path).header("content-type", content_type).body(body).send_blocking()
    };
    let form = "application/x-www-form-urlencoded";
    post("/sign-up", form, "email=ada@example.com".into());
    post("/password", form, format!("token={}&password={PASSWORD}", server.printed("/password?token=")));
    let login = json!({ "email": "ada@example.com", "password": PASSWORD, "bearer": true });
    let session = post("/api/session", "application/json", login.to_string()).json();
    session["token"].as_str().unwrap().to_owned()
}
