//! Follows `docs/tutorial-chat.md` from an empty folder. Only the ports differ from the page.

use std::{
    env, fs,
    net::SocketAddr,
    os::unix::{fs::symlink, process::CommandExt},
    path::{Path, PathBuf},
    process::Command,
};

use throng_test_support::{consecutive_free_ports, eventually_blocking, program::Program, websocket::Raw};

use crate::new_project::{
    blocks::Blocks,
    page::install_playwright,
    program::ProgramExt,
    project::{Folder, THRONG, assert_has, root, succeeds, target},
};

const MAIN: &str = "src/main.rs";
const LIBRARY: &str = "src/lib.rs";

struct Reader {
    folder: Folder,
    blocks: Blocks,
    /// The first of three in a row.
    port: u16,
}

#[test]
#[ignore = "needs builds of its own, Node.js and Chromium"]
fn release_check_the_tutorial_of_a_chat_runs_as_typed() {
    let mut reader = Reader {
        folder: Folder::for_builds("rooms"),
        blocks: Blocks::read("tutorial-chat.md"),
        port: consecutive_free_ports::<3>()[0],
    };
    reader.create_project();
    reader.run_plain_processes();
    reader.write_application();
    reader.chat_on_one_node();
    reader.chat_on_three_nodes_and_load_them();
    reader.find_stuck_process();
    reader.run_pipeline();
    reader.blocks.assert_all_taken();
}

impl Reader {
    fn create_project(&mut self) {
        symlink(root(), self.folder.0.join("throng")).unwrap();
        let script = self.blocks.next("sh");
        succeeds(self.shell(&script).current_dir(&self.folder.0));
        self.folder.lock_tested_versions("rooms");
    }

    fn run_plain_processes(&mut self) {
        let process = self.blocks.next("rust");
        self.write(MAIN, &process);
        assert_has(&self.run("cargo run"), &["the lobby has two messages"]);

        let (room, _) = process.split_once("#[tokio::main]").unwrap();
        let supervisor = self.blocks.next("rust");
        self.write(MAIN, &format!("{room}{supervisor}"));
        assert_has(&self.run("cargo run"), &["the caller got: ", "a bug in the room"]);

        let registry = self.blocks.next("rust");
        self.write(MAIN, &format!("{room}{registry}"));
        assert_has(&self.run("cargo run"), &[&self.blocks.next("text")]);
    }

    fn write_application(&mut self) {
        let library = [(); 3].map(|()| self.blocks.next("rust"));
        self.write(LIBRARY, &library.join("\n"));
        for (path, language) in [(MAIN, "rust"), ("src/index.html", "html"), ("src/page.js", "js")] {
            let text = self.blocks.next(language);
            self.write(path, &text);
        }
        assert_has(&self.run("cargo test"), &["a_post_outlives_its_node ... ok"]);
    }

    fn chat_on_one_node(&self) {
        for saved_posts in [0, 2] {
            let node = self.start(self.blocks.inline("cargo run"));
            node.wait_until_ready();
            succeeds(&mut browser(saved_posts, &[self.port; 2]));
            interrupt(node);
        }
        assert!(self.path("data").is_dir());
    }

    fn chat_on_three_nodes_and_load_them(&mut self) {
        let (command, output) = prompt_and_output(&self.blocks.next("text"));
        let launcher = self.start(&command);
        let ports = Vec::from_iter(self.port..self.port + 3);
        let mut pids = Vec::new();
        for (line, (shown, port)) in output.lines().zip((4000..).zip(&ports)) {
            let (before_pid, _) = line.rsplit_once(' ').unwrap();
            pids.push(launcher.printed(&before_pid.replace(&shown.to_string(), &port.to_string())));
        }
        succeeds(browser(0, &ports).env("KILL", pids.join(",")));

        let scenario = self.blocks.next("toml");
        self.write("load.toml", &scenario.replace(":4000", &format!(":{}", self.port)));
        let script = self.blocks.next("sh");
        let report = succeeds(&mut self.shell(&script));
        let shown = self.blocks.next("text");
        // The counts of the later lines vary.
        let starts = Vec::from_iter(shown.lines().map(|line| line.split([',', '(']).next().unwrap()));
        assert_has(&report, &[starts[0], starts[1], "errors        0 of", "lost          0 of"]);
        interrupt(launcher);
    }

    fn find_stuck_process(&mut self) {
        let library = fs::read_to_string(self.path(LIBRARY)).unwrap();
        let signature = library.lines().find(|line| line.contains("fn latest(")).unwrap();
        let mistake = format!("{signature}\n{}", self.blocks.next("rust").trim_end());
        self.write(LIBRARY, &library.replace(signature, &mistake));

        let node = self.start(self.blocks.inline("cargo run"));
        let (command, output) = prompt_and_output(&self.blocks.next("text"));
        let places = Vec::from_iter(output.lines().filter(|line| line.contains(" at src/")).map(str::trim));
        assert!(!places.is_empty(), "{output}");
        join_lobby(node.wait_until_ready());
        let mut stack = String::new();
        eventually_blocking("the room is stuck", || {
            stack = String::from_utf8(self.shell(&command).output().unwrap().stdout).unwrap();
            stack.contains("waits in its code") && stack.contains("sleep")
        });
        assert_has(&stack, &places);
        self.write(LIBRARY, &library);
    }

    fn run_pipeline(&mut self) {
        let example = self.blocks.next("rust");
        self.write("examples/words.rs", &example);
        assert_has(&self.run("cargo run --example words"), &["5 words"]);
    }

    fn path(&self, path: &str) -> PathBuf {
        self.folder.0.join("rooms").join(path)
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.path(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    /// Runs a command of a sentence, and returns its output.
    fn run(&self, command: &str) -> String {
        let output = succeeds(&mut self.shell(self.blocks.inline(command)));
        assert!(!output.contains("warning: "), "{output}");
        output
    }

    fn start(&self, command: &str) -> Program {
        // A wait for a line of output has a limit, which a build may exceed.
        succeeds(&mut self.shell("cargo build"));
        Program::start_merged(self.shell(&format!("exec {command}")).process_group(0))
    }

    fn shell(&self, script: &str) -> Command {
        let programs = Path::new(THRONG).parent().unwrap();
        let mut shell = Command::new("/bin/sh");
        shell.args(["-ec", script]).current_dir(self.path(""));
        shell.env("PATH", format!("{}:{}", programs.display(), env::var("PATH").unwrap()));
        shell.env("CARGO_TARGET_DIR", target().join("plain")).env("XDG_RUNTIME_DIR", self.path(""));
        shell.env("PORT", self.port.to_string());
        shell
    }
}

fn prompt_and_output(block: &str) -> (String, String) {
    let (command, output) = block.strip_prefix("$ ").unwrap().split_once('\n').unwrap();
    (command.to_owned(), output.to_owned())
}

/// Opens a window on each port, which has to show this many earlier posts.
fn browser(saved_posts: usize, ports: &[u16]) -> Command {
    install_playwright();
    let mut node = Command::new("node");
    node.arg(root().join("crates/throng-cli/tests/cli/new_project/chat_tutorial.mjs"));
    node.arg(saved_posts.to_string()).args(ports.iter().map(u16::to_string));
    node
}

/// As Ctrl-C does.
fn interrupt(mut program: Program) {
    program.signal("INT");
    program.finish();
}

#[tokio::main]
async fn join_lobby(address: SocketAddr) {
    let mut socket = Raw::upgraded(address).await;
    socket.text(r#"["1", "join", "room:lobby", "phx_join", {"name": "Ada"}]"#).await;
    socket.read_frame().await.unwrap();
}
