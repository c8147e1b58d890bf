//! Mistakes and invalid runs, with their exit codes.

use std::{fs, process::Command, sync::atomic::Ordering::SeqCst};

use throng_test_support::{eventually_blocking, free_port, program::Program};

use crate::load_command::support::{Site, THRONG, texts};

const LONG: &str = r#"stages = [{ clients = 100, over = "0s" }, { clients = 100, over = "2m" }]
[[client]]
join.topic = "room:{client}"
push = [{ event = "post", every = "1s" }]
"#;

#[test]
fn j32_a_mistake_has_the_exit_code_2_and_its_line_and_no_client_connects() {
    let site = Site::new(LONG);
    fs::write(site.folder.join("load/short.jsonl"), "{\"a\": 1}\n{\"b\": 2}\n").unwrap();
    let with_data =
        |file: &str, field: &str| format!("data = \"{file}\"\n{}", LONG.replace("{client}", field));
    let with_login = |path: &str| {
        LONG.replace("join.", &format!("login.path = \"{path}\"\ntoken = \"{{login.token}}\"\njoin."))
    };
    let closed = format!("ws://127.0.0.1:{}", free_port());
    for (scenario, arguments, cause) in [
        (LONG.replace("every", "evry"), &[][..], "load/test.toml, line 6: `evry` is unknown"),
        (with_data("none.jsonl", "{client}"), &[], "load/test.toml, line 3: cannot read load/none.jsonl"),
        (with_data("short.jsonl", "{client}"), &[], "a line for each of the 100 clients, and has 2"),
        (with_data("short.jsonl", "{data.a}"), &[], "load/short.jsonl, line 2: the line has no field `a`"),
        (with_login("/none"), &[], "the login of client 1 at /none got the status 404"),
        (with_login("/session"), &[], "without the JSON field `token`"),
        (LONG.to_owned(), &["--report", "none/report.html"], "cannot write none/report.html"),
        (LONG.to_owned(), &["--report", "./load/test.toml"], "would overwrite"),
        (
            with_data("short.jsonl", "1").replace("100", "2"),
            &["--report", "load/short.jsonl"],
            "would overwrite",
        ),
        (LONG.to_owned(), &["--url", &closed], "start the server"),
        (LONG.to_owned(), &["--node", "shop"], "--url"),
    ] {
        site.write(&scenario);
        let (_, error) = texts(&site.command(arguments).output().unwrap(), 2);
        assert!(error.contains(cause), "{error}");
    }
    assert_eq!(*site.seen.names.lock().unwrap(), [""; 0]);
}

#[test]
fn j32_an_interrupted_run_is_invalid_and_has_its_report() {
    for name in ["INT", "TERM"] {
        let site = Site::new(LONG);
        let mut generator = Program::start(&mut site.command(&["--report", "report.html"]));
        eventually_blocking("a push arrives", || site.seen.pushes.load(SeqCst) > 0);
        generator.signal(name);
        let (table, _) = texts(&generator.wait_blocking(), 3);
        assert!(
            table.contains("test was interrupted") && site.report().contains("test was interrupted"),
            "{table}"
        );
    }
}

#[test]
fn j32_a_generator_that_is_late_declares_its_run_invalid() {
    let site = Site::new(&format!("generator_delay_max = \"1us\"\n{}", LONG.replace("2m", "1s")));
    assert!(site.run(3)["invalid"].as_str().unwrap().contains("the load generator was saturated"));
    // No processor can keep up with this, and the run ends long before its time.
    let pushes = "{ event = \"post\", every = \"1ms\" },".repeat(1_000);
    let scenario = LONG.replace("{ event = \"post\", every = \"1s\" }", &pushes).replace("2m", "24h");
    site.write(&format!("generator_delay_max = \"50ms\"\n{scenario}"));
    assert_eq!(site.run(3)["verdict"], "invalid");
}

#[test]
fn j32_a_lack_of_file_descriptors_is_found_before_the_run() {
    let site = Site::new(LONG);
    let mut command = Command::new("sh");
    command.args(["-c", "ulimit -n 64 && exec \"$0\" load load/test.toml", THRONG]).current_dir(&site.folder);
    assert!(texts(&command.output().unwrap(), 3).1.contains("`ulimit -n 132`"));
}

/// The command read whole files into memory, and aborted.
#[cfg(target_os = "linux")]
#[test]
fn j32_huge_files_are_refused_within_512_megabytes_of_memory() {
    let site = Site::new(LONG);
    for (name, bytes) in [("huge", 3 << 30), ("large", 900 << 20)] {
        fs::File::create(site.folder.join("load").join(name)).unwrap().set_len(bytes).unwrap();
    }
    for (line, cause) in [
        (format!("thresholds = [{}]", "1,".repeat(7_000_000)), "line 3: the scenario exceeds the limit"),
        (format!("other = [{}]", "{a.a.a.a.a.a.a.a=1},".repeat(12_000)), "`other` is unknown"),
        ("data = 'huge'".to_owned(), "exceeds the limit of 1024 MiB"),
        ("data = 'large'".to_owned(), "load/large, line 1: the line exceeds the limit"),
    ] {
        site.write(&format!("{line}\n{LONG}"));
        let mut command = Command::new("sh");
        command.args(["-c", r#"ulimit -d 500000; exec "$0" load load/test.toml"#, THRONG]);
        let (_, error) = texts(&command.current_dir(&site.folder).output().unwrap(), 2);
        assert!(error.contains(cause), "{error}");
    }
}
