//! Tests of the examples from outside: Node scripts against a running server.

use std::process::Command;

use crate::{
    npm,
    plan::{Example, Profile},
    server::Server,
    shell,
    summary::Outcome,
    tools::Tool,
    workspace,
};

/// Builds an example, starts it once, and runs each script against it.
pub(crate) fn run(example: Example, profile: Profile, step: &str, scripts: &[&str]) -> Outcome {
    let e2e = |example: Example| workspace::root().join(example.folder()).join("e2e");
    for example in example.packages() {
        if let Err(why) = npm::install(&e2e(*example)) {
            return Outcome::failed(why);
        }
    }
    let build = match profile {
        // The selection of the tests, which has the same features of all dependencies.
        Profile::Test => "build --workspace --all-features --profile test --bins --examples".to_owned(),
        Profile::Optimized => format!("build --package {} --profile {}", example.name(), profile.name()),
    };
    if let (_, Err(why)) = shell::run(&mut workspace::cargo(&build)) {
        return Outcome::failed(why);
    }
    let server = (!example.is_started_by_scripts()).then(|| Server::start(example.name(), profile, step));
    let server = match server.transpose() {
        Ok(server) => server,
        Err(why) => return Outcome::failed(why),
    };
    let node = |script: &&str| {
        let mut node = Command::new("node");
        node.arg(e2e(example).join(script))
            .args(server.as_ref().map(Server::url))
            .current_dir(workspace::root());
        // Some scripts start and stop a server of their own.
        node.env("SERVER", workspace::program(profile, example.name()));
        if let Some(chromium) = Tool::Chromium.find() {
            node.env("CHROMIUM", chromium);
        }
        node
    };
    // The server is stopped in any case, but a script's complaint says more.
    match (shell::run_all(scripts.iter().map(node)), server.map(Server::stop)) {
        (Outcome::Passed(tally), Some(Err(why))) => Outcome::Failed(tally, why),
        (outcome, _) => outcome,
    }
}
