//! A working directory for the command, and a program whose console listens there.

use std::{
    env, fs,
    path::PathBuf,
    process::{Command, Output},
};

use throng_console::{Console, ConsoleArgs};
use throng_durable::{Space, Store, Transaction};
use throng_runtime::Node;
use throng_test_support::S3Server;
use tokio::task::spawn_blocking;

/// A temporary folder. The command runs in it, and the program does not. The text is the subcommand.
pub(crate) struct Place(pub(crate) PathBuf, &'static str);

impl Place {
    pub(crate) fn new(name: &str) -> Place {
        Place::of_command("store", name)
    }

    pub(crate) fn of_command(command: &'static str, name: &str) -> Place {
        // It has a parent of its own, because no store is created beside a folder with a restore.
        let parent = env::temp_dir().join(format!("throng-cli-{command}-{name}-{}", std::process::id()));
        fs::create_dir(&parent).unwrap();
        let path = parent.join(name);
        fs::create_dir(&path).unwrap();
        Place(path, command)
    }

    /// Starts a node whose console is at `--socket console`.
    pub(crate) async fn node(&self) -> Node {
        let node = Node::new("shop");
        node.start(Console::child(ConsoleArgs::new(&node).socket(self.0.join("console")))).await.unwrap();
        node
    }

    pub(crate) async fn open(&self, node: &Node, folder: &str) -> Store {
        throng_store::open(node, self.0.join(folder)).await.unwrap()
    }

    /// The subcommand with these words. Without `--folder`, `--database` or `--socket` it asks the console of
    /// this place.
    pub(crate) fn command(&self, words: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_throng"));
        command.current_dir(&self.0).env_remove("DATABASE_URL").arg(self.1).args(words.split(' '));
        command.envs(S3Server::KEYS);
        if !["--folder", "--database", "--socket"].iter().any(|option| words.contains(option)) {
            command.args(["--socket", "console"]);
        }
        command
    }

    pub(crate) async fn answer(&self, words: &str) -> String {
        let output = self.output(words).await;
        assert!(output.status.success(), "{words}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    pub(crate) async fn json(&self, words: &str) -> serde_json::Value {
        serde_json::from_str(&self.answer(&format!("--json {words}")).await).unwrap()
    }

    pub(crate) async fn expect_refusal(&self, words: &str, reason: &str) {
        let output = self.output(words).await;
        let is_refused = output.status.code() == Some(1) && output.stdout.is_empty();
        assert!(
            is_refused && String::from_utf8_lossy(&output.stderr).contains(reason),
            "{words}: {output:?}"
        );
    }

    /// The sorted names in a subfolder.
    pub(crate) fn names(&self, folder: &str) -> Vec<String> {
        let names = fs::read_dir(self.0.join(folder)).unwrap().map(|entry| entry.unwrap().file_name());
        let mut names = Vec::from_iter(names.map(|name| name.into_string().unwrap()));
        names.sort();
        names
    }

    pub(crate) async fn output(&self, words: &str) -> Output {
        let mut command = self.command(words);
        spawn_blocking(move || command.output()).await.unwrap().unwrap()
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(self.0.parent().unwrap());
    }
}

pub(crate) async fn reserve_seat(store: &Store) {
    store.commit(Transaction::new().put(&Space::new("seats"), "14c", "alice")).await.unwrap();
}
