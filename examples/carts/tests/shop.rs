//! The shop as a program, used through its page.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, reason = "tests")]

use std::{fs, process::Stdio};

use throng_test_support::{Postgres, until};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
    process::{Child, Command},
};

struct Shop {
    program: Child,
    address: String,
}

impl Shop {
    async fn start(arguments: &[&str]) -> Self {
        Self::start_program(env!("CARGO_BIN_EXE_carts"), arguments).await
    }

    async fn start_program(program: &str, arguments: &[&str]) -> Self {
        let mut command = Command::new(program);
        command.args(["--port", "0"]).args(arguments).env_remove("DATABASE_URL").env_remove("REPLICA_URL");
        let mut program = command.stdout(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
        let line = BufReader::new(program.stdout.take().unwrap()).lines().next_line().await.unwrap().unwrap();
        let address = line.split(' ').find_map(|word| word.strip_prefix("http://")).unwrap().to_owned();
        Self { program, address }
    }

    async fn request(&self, method: &str, path: &str, site: &str) -> String {
        let (mut stream, mut response) = (TcpStream::connect(&self.address).await.unwrap(), String::new());
        let request = format!(
            "{method} {path} HTTP/1.1\r\nhost: shop\r\nconnection: close\r\nsec-fetch-site: {site}\r\n\r\n"
        );
        stream.write_all(request.as_bytes()).await.unwrap();
        stream.read_to_string(&mut response).await.unwrap();
        response
    }

    async fn press(&self, button: &str) {
        let response = self.request("POST", &format!("/carts/Alice/{button}"), "same-origin").await;
        assert!(response.starts_with("HTTP/1.1 303"), "{response}");
    }

    /// The total of Alice's cart, from where it was read, and its process.
    async fn cart(&self) -> [String; 3] {
        let page = self.request("GET", "/", "none").await;
        let text_after = |tag| page.split(tag).nth(1).unwrap().split('<').next().unwrap().to_owned();
        ["<span data-live>", "class=\"source\" data-live>", "<code data-live>"].map(text_after)
    }
}

#[tokio::test]
async fn a_cart_survives_a_crash_of_its_process_and_a_kill_of_the_program() {
    let file = format!("{}/carts-{}.redb", env!("CARGO_TARGET_TMPDIR"), std::process::id());
    let mut shop = Shop::start(&["--file", &file]).await;
    for button in ["Tea/remove", "Tea/add", "Tea/add", "Honey/add", "Honey/remove"] {
        shop.press(button).await;
    }
    assert!(shop.request("POST", "/carts/Alice/Tea/add", "cross-site").await.starts_with("HTTP/1.1 403"));
    let [total, source, process] = shop.cart().await;
    assert_eq!((&*total, source), ("€7.00", format!("Read from the table in {file}")));

    shop.press("crash").await;
    let [total, _, restarted] = shop.cart().await;
    assert!(total == "€7.00" && restarted != process, "{total} {restarted}");

    shop.press("Bread/add").await;
    shop.program.kill().await.unwrap();
    assert_eq!(Shop::start(&["--file", &file]).await.cart().await[0], "€9.80");
    fs::remove_file(file).unwrap();
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn two_programs_show_the_same_carts_from_a_database() {
    let primary = Postgres::start().await;
    let standby = primary.standby().await;
    let arguments = ["--database-url", &primary.url(), "--replica-url", &standby.url()];
    let (first, second) = tokio::join!(Shop::start(&arguments), Shop::start(&arguments[..2]));
    first.press("Tea/add").await;
    assert_eq!(first.cart().await[0], "€3.50");
    assert_eq!(
        second.cart().await[..2],
        ["€3.50".to_owned(), format!("Read from the primary {}", primary.address())]
    );

    second.press("Tea/add").await;
    let expected = ["€7.00".to_owned(), format!("Read from the replica {}", standby.address())];
    until("the first program reads from the replica", async || first.cart().await[..2] == expected).await;
}

/// The programs of an upgrade, and those of a rollback. A new version of a format fails the rollback.
fn upgrade_and_rollback() -> [[String; 2]; 2] {
    let released = std::env::var("RELEASED_CARTS").expect("`cargo xtask soak --only released` sets it");
    let current = env!("CARGO_BIN_EXE_carts").to_owned();
    [[released.clone(), current.clone()], [current, released]]
}

/// The first program stores a cart, and the second one changes it.
async fn continue_a_cart([first, second]: [String; 2], arguments: &[&str]) {
    let mut first = Shop::start_program(&first, arguments).await;
    first.press("Tea/add").await;
    first.program.kill().await.unwrap();
    let second = Shop::start_program(&second, arguments).await;
    second.press("Bread/add").await;
    assert_eq!(second.cart().await[0], "€6.30");
}

#[tokio::test]
#[ignore = "needs the released program"]
async fn released_table_files_open() {
    let file = format!("{}/released-{}.redb", env!("CARGO_TARGET_TMPDIR"), std::process::id());
    for programs in upgrade_and_rollback() {
        continue_a_cart(programs, &["--file", &file]).await;
        fs::remove_file(&file).unwrap();
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL and the released program"]
async fn released_rows_of_shared_tables_open() {
    for programs in upgrade_and_rollback() {
        let server = Postgres::start().await;
        continue_a_cart(programs, &["--database-url", &server.url()]).await;
    }
}
