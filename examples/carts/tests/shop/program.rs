//! Starts the program in a folder of its own, and uses its page.

use std::{
    env, fs, io,
    path::PathBuf,
    process::{self, Stdio},
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};

use throng_test_support::soon;
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
    process::{Child, Command},
};

pub(crate) const CURRENT: &str = env!("CARGO_BIN_EXE_carts");

/// The working directory of a test's programs. It also has the sockets of their consoles.
pub(crate) struct Folder(pub(crate) PathBuf);

impl Folder {
    pub(crate) fn new() -> Folder {
        static COUNT: AtomicUsize = AtomicUsize::new(0);
        let path = env::temp_dir().join(format!("carts-{}-{}", process::id(), COUNT.fetch_add(1, Relaxed)));
        drop(fs::remove_dir_all(&path));
        fs::create_dir(&path).unwrap();
        Folder(path)
    }

    /// The default of `--file`.
    pub(crate) fn file(&self) -> PathBuf {
        self.0.join("carts.redb")
    }

    pub(crate) fn store(&self) -> PathBuf {
        self.0.join("carts.redb.store")
    }

    pub(crate) fn command(&self, program: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new(program);
        command.args(["--port", "0"]).args(arguments).env_remove("DATABASE_URL").env_remove("REPLICA_URL");
        command
            .current_dir(&self.0)
            .env("XDG_RUNTIME_DIR", &self.0)
            .stdout(Stdio::piped())
            .kill_on_drop(true);
        command
    }

    pub(crate) async fn start(&self, arguments: &[&str]) -> Shop {
        Shop::start(&mut self.command(CURRENT, arguments)).await
    }

    /// The error of a program that must not start.
    pub(crate) async fn refusal(&self, arguments: &[&str]) -> String {
        let output = soon("the program ends", self.command(CURRENT, arguments).output()).await.unwrap();
        let error = String::from_utf8(output.stderr).unwrap();
        assert!(!output.status.success() && !error.contains("panicked"), "{error}");
        error
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        drop(fs::remove_dir_all(&self.0));
    }
}

pub(crate) struct Shop {
    pub(crate) program: Child,
    address: String,
}

impl Shop {
    pub(crate) async fn start(command: &mut Command) -> Shop {
        let mut program = command.spawn().unwrap();
        let mut lines = BufReader::new(program.stdout.take().unwrap()).lines();
        let line = soon("the start", lines.next_line()).await.unwrap().expect("the program starts");
        let address = line.split(' ').find_map(|word| word.strip_prefix("http://")).unwrap().to_owned();
        Shop { program, address }
    }

    /// Sends SIGKILL, and waits for the end.
    pub(crate) async fn kill(&mut self) {
        self.program.kill().await.unwrap();
    }

    pub(crate) async fn connect(&self) -> TcpStream {
        TcpStream::connect(&self.address).await.unwrap()
    }

    /// Posts to a path under `/carts/`, and returns the status.
    pub(crate) async fn post(&self, path: &str, header: &str) -> u16 {
        post(self.connect().await, path, header).await.unwrap()
    }

    /// Presses a button of Alice's cart, without an idempotency key.
    pub(crate) async fn press(&self, button: &str) {
        assert_eq!(self.post(&format!("Alice/{button}"), "sec-fetch-site: same-origin").await, 303);
    }

    pub(crate) async fn page(&self) -> String {
        request(self.connect().await, "GET /", "sec-fetch-site: none").await.unwrap()
    }

    /// The total of Alice's cart, from where it was read, and its process.
    pub(crate) async fn cart(&self) -> [String; 3] {
        let page = self.page().await;
        ["<span data-live>", "class=\"source\" data-live>", "<code data-live>"]
            .map(|tag| texts(&page, tag).remove(0))
    }

    /// The counts of tea, bread and honey of Alice, Bob and Carol.
    pub(crate) async fn counts(&self) -> [[u64; 3]; 3] {
        let page = self.page().await;
        let products =
            ["Tea", "Bread", "Honey"].map(|name| texts(&page, &format!("data-live aria-label=\"{name}\">")));
        [0, 1, 2].map(|customer| products.each_ref().map(|counts| counts[customer].parse().expect(&page)))
    }

    /// What the page says about the expiry of Alice's cart.
    pub(crate) async fn expiry(&self) -> String {
        texts(&self.page().await, "class=\"expiry\">").remove(0)
    }
}

/// Returns the status, or `None` if the program did not answer.
pub(crate) async fn post(stream: TcpStream, path: &str, header: &str) -> Option<u16> {
    let response = request(stream, &format!("POST /carts/{path}"), header).await.ok()?;
    response.split(' ').nth(1)?.parse().ok()
}

async fn request(mut stream: TcpStream, target: &str, header: &str) -> io::Result<String> {
    let request = format!("{target} HTTP/1.1\r\nhost: shop\r\nconnection: close\r\n{header}\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;
    let mut response = String::new();
    soon("the response", stream.read_to_string(&mut response)).await?;
    Ok(response)
}

/// The text after each occurrence of a tag.
fn texts(page: &str, tag: &str) -> Vec<String> {
    page.split(tag).skip(1).map(|rest| rest.split('<').next().unwrap().to_owned()).collect()
}
