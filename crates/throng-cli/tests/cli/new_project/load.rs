//! The scenario of a new project, against its program.

use std::{fs, path::Path, process::Command, thread::sleep, time::Duration};

use serde_json::Value;
use throng_test_support::{program::Program, signal};

use crate::new_project::{
    builds::WEB,
    client::Member,
    program::{ProgramExt, command},
    project::{Folder, THRONG},
    shop::SHOP,
};

/// Starts the program, and returns it with the command that runs the project's scenario after these changes.
fn prepare(folder: &Folder, program: &Path, changes: &[(&str, &str)]) -> (Program, Command) {
    let program = Program::start_merged(command(program, folder).env("PORT", "0"));
    let url = format!("ws://{}/socket/websocket", program.wait_until_ready());
    let scenario = changes.iter().fold(folder.read("app/load/room.toml"), |scenario, (old, new)| {
        assert!(scenario.contains(old), "{scenario}");
        scenario.replace(old, new)
    });
    // A busy machine must not make the run invalid.
    fs::write(folder.0.join("room.toml"), format!("generator_delay_max = \"1m\"\n{scenario}")).unwrap();
    let mut command = Command::new(THRONG);
    command.args(["load", "room.toml", "--json", "--url", &url]).current_dir(&folder.0);
    (program, command)
}

fn figures(command: &mut Command, exit_code: i32) -> Value {
    let output = command.output().unwrap();
    println!("{}", String::from_utf8_lossy(&output.stdout));
    assert_eq!(output.status.code(), Some(exit_code), "{output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
#[ignore = "needs builds of its own"]
fn j28_the_scenario_of_a_new_project_passes() {
    passes_its_scenario(&SHOP, "app --web --cluster");
}

#[test]
#[ignore = "needs builds of its own"]
fn j28_release_check_without_a_cluster_the_scenario_passes() {
    passes_its_scenario(&WEB, "app --web");
}

fn passes_its_scenario(binary: &Path, options: &str) {
    let folder = Folder::with_project(options);
    // A test has no time limit.
    let (_program, mut command) = prepare(&folder, binary, &[("500ms", "10s")]);
    let figures = figures(&mut command, 0);
    assert_eq!((&figures["clients"]["joined_max"], &figures["errors"]), (&200.into(), &0.into()));
}

#[test]
#[ignore = "needs builds of its own"]
fn j29_a_server_that_stops_for_two_of_ten_seconds_has_a_p90_of_a_second() {
    measures_a_stop(&SHOP, "app --web --cluster");
}

#[test]
#[ignore = "needs builds of its own"]
fn j29_release_check_without_a_cluster_a_stop_shows_in_the_p90() {
    measures_a_stop(&WEB, "app --web");
}

fn measures_a_stop(binary: &Path, options: &str) {
    let folder = Folder::with_project(options);
    let changes = [
        (r#"over = "5s""#, r#"over = "0s""#),
        ("clients = 200", "clients = 40"),
        (r#"every = "5s""#, r#"every = "200ms""#),
    ];
    let (program, mut command) = prepare(&folder, binary, &changes);
    let (mut member, server) = (Member::join(program.address(), "watcher", "room:1").unwrap(), program.id());
    let figures = std::thread::scope(|scope| {
        scope.spawn(|| {
            (0..20).for_each(|_| drop(member.next("post").unwrap()));
            signal("STOP", server);
            sleep(Duration::from_secs(2));
            signal("CONT", server);
        });
        figures(&mut command, 1)
    });
    assert!(
        figures["latency_ms"]["say"]["p90"].as_f64().unwrap() >= 900.0 && figures["pushes"] == 2_000,
        "{figures}"
    );
}
