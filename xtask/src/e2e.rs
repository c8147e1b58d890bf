//! Tests of the examples from outside: Node scripts against a running server.

use std::process::Command;

use crate::{
    npm,
    plan::{Example, Profile, build_programs},
    server::Server,
    shell::Shell,
    summary::Outcome,
    tools::Tool,
    workspace,
};

/// The folders whose npm packages the examples and their scripts use.
const PACKAGES: &[&str] = &[
    "examples/delivery",
    "examples/desk",
    "tests/board",
    "tests/chat/e2e",
    "tests/conformance/e2e",
    "tests/live",
];

/// Installs the npm packages of all scripts. Steps share them, so this precedes the first step.
///
/// # Errors
///
/// One line that says what went wrong.
pub(crate) fn install_packages() -> Result<(), String> {
    PACKAGES.iter().try_for_each(|folder| npm::install(&workspace::root().join(folder)))
}

/// Builds an example, starts it once, and runs each script against it.
pub(crate) fn run(
    shell: &mut Shell,
    example: Example,
    profile: Profile,
    step: &str,
    scripts: &[&str],
) -> Outcome {
    let folder = workspace::root().join(example.folder()).join("e2e");
    // Scripts also run the `throng` command of the tests' build.
    let mut builds = vec![build_programs()];
    if profile == Profile::Optimized {
        builds.push(format!("build --package {} --profile {}", example.name(), profile.name()));
    }
    for build in builds {
        if let (_, Err(why)) = shell.run(&mut workspace::cargo(&build)) {
            return Outcome::failed(why);
        }
    }
    let server = (!example.is_started_by_scripts()).then(|| Server::start(example.name(), profile, step));
    let server = match server.transpose() {
        Ok(server) => server,
        Err(why) => return Outcome::failed(why),
    };
    let node = |script: &&str| {
        let mut node = Command::new("node");
        node.arg(folder.join(script)).args(server.as_ref().map(Server::url)).current_dir(workspace::root());
        // Some scripts start and stop a server of their own.
        node.env("SERVER", workspace::program(profile, example.name()));
        node.envs(server.as_ref().map(|server| ("SERVER_PID", server.process_id().to_string())));
        node.env("THRONG", workspace::program(Profile::Test, "throng"));
        if let Some(chromium) = Tool::Chromium.find() {
            node.env("CHROMIUM", chromium);
        }
        node
    };
    // The server is stopped in any case, but a script's complaint says more.
    match (shell.run_all(scripts.iter().map(node)), server.map(Server::stop)) {
        (Outcome::Passed(tally), Some(Err(why))) => Outcome::Failed(tally, why),
        (outcome, _) => outcome,
    }
}
