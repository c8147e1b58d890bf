//! The scenario of a new project, against its program.

use std::{fs, process::Command, thread::sleep, time::Duration};

use serde_json::Value;
use throng_test_support::signal;

use crate::new_project::{
    builds::{CLUSTER, WEB},
    client::Member,
    program::{Program, command},
    project::{Folder, THRONG},
};

/// Starts the program, and returns it with the command that runs the project's scenario after these changes.
fn prepare(folder: &Folder, program: &std::path::Path, changes: &[(&str, &str)]) -> (Program, Command) {
    let mut program = Program::start(command(program, folder).env("PORT", "0"), folder);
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
    for (options, program) in [("app --web", &*WEB), ("app --web --cluster", &*CLUSTER)] {
        let folder = Folder::with_project(options);
        // A test has no time limit.
        let (_program, mut command) = prepare(&folder, program, &[("500ms", "10s")]);
        let figures = figures(&mut command, 0);
        assert_eq!((&figures["clients"]["joined_max"], &figures["errors"]), (&200.into(), &0.into()));
    }
}

#[test]
#[ignore = "needs builds of its own"]
fn j29_a_server_that_stops_for_two_of_ten_seconds_has_a_p90_of_a_second() {
    let folder = Folder::with_project("app --web");
    let changes = [
        (r#"over = "5s""#, r#"over = "0s""#),
        ("clients = 200", "clients = 40"),
        (r#"every = "5s""#, r#"every = "200ms""#),
    ];
    let (mut program, mut command) = prepare(&folder, &WEB, &changes);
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
