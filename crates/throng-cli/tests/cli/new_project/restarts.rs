//! Restarts on one machine. The test holds the socket and receives the notifications, as systemd does.
#![cfg(target_os = "linux")]

use std::{
    fs::File,
    io,
    net::{SocketAddr, TcpListener},
    os::{
        fd::OwnedFd,
        linux::net::SocketAddrExt,
        unix::net::{self, UnixDatagram},
    },
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use throng_test_support::{HANG, eventually_blocking, http::Request, program::Program};
use tokio::{
    net::TcpSocket,
    runtime::Runtime,
    sync::{Semaphore, oneshot},
    task::JoinSet,
    time::{Instant, interval},
};

use crate::new_project::{
    builds::WEB,
    program::{ProgramExt, command},
    project::{Folder, assert_has, fails},
    shop::SHOP,
};

const REQUESTS_MAX: usize = 120_000;
const BACKLOG: u32 = 4_096;

/// Starts the program with the socket as its descriptor 3.
fn activate(binary: &Path, socket: &TcpListener, notify: &str, folder: &Folder) -> Program {
    let mut shell = command(Path::new("/bin/sh"), folder);
    shell.args(["-c", r#"LISTEN_PID=$$ LISTEN_FDS=1 exec "$0" 3<&0 </dev/null"#]).arg(binary);
    shell.env("NOTIFY_SOCKET", notify).stdin(OwnedFd::from(socket.try_clone().unwrap()));
    // Unlike the reader of a pipe, a file has all that the program has printed before a notification.
    Program::spawn(shell.stdout(File::create(folder.0.join("stdout")).unwrap()))
}

fn notification(manager: &UnixDatagram) -> String {
    let mut message = [0; 64];
    manager.set_read_timeout(Some(HANG)).unwrap();
    let length = manager.recv(&mut message).unwrap();
    String::from_utf8_lossy(&message[..length]).trim_end().to_owned()
}

async fn request(address: SocketAddr, path: &str) -> io::Result<()> {
    let response = Request::get(address, path).try_send().await?;
    if response.status == 200 {
        Ok(())
    } else {
        Err(io::Error::other(format!("the response is {response:?}")))
    }
}

/// Sends a request each millisecond whatever the server does. Returns the wait of each, from the time when it
/// was due.
async fn load(
    address: SocketAddr,
    path: &'static str,
    answered: Arc<AtomicUsize>,
    mut stop: oneshot::Receiver<()>,
) -> Vec<io::Result<Duration>> {
    let (mut requests, mut ticks) = (JoinSet::new(), interval(Duration::from_millis(1)));
    // On a busy machine, further connections would overflow the socket's backlog, and the kernel resets
    // those.
    let connections = Arc::new(Semaphore::new(BACKLOG as usize / 2));
    while requests.len() < REQUESTS_MAX && stop.try_recv() == Err(oneshot::error::TryRecvError::Empty) {
        let (due, answered): (Instant, _) = (ticks.tick().await, answered.clone());
        let connections = connections.clone();
        requests.spawn(async move {
            let _connection = connections.acquire().await.unwrap();
            let result = request(address, path).await;
            answered.fetch_add(1, Ordering::Relaxed);
            result.map(|()| due.elapsed())
        });
    }
    requests.join_all().await
}

#[test]
#[ignore = "needs builds of its own"]
fn j26_ten_restarts_under_1000_requests_a_second_fail_none() {
    // A node of a cluster answers before its store is ready.
    restarts_under_load(&SHOP, "/health/live");
}

#[test]
#[ignore = "needs builds of its own"]
fn j26_release_check_without_a_cluster_ten_restarts_fail_no_request() {
    restarts_under_load(&WEB, "/health/ready");
}

fn restarts_under_load(binary: &Path, path: &'static str) {
    let folder = Folder::new();
    let runtime = Runtime::new().unwrap();
    let socket = runtime.block_on(async {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        socket.listen(BACKLOG).unwrap().into_std().unwrap()
    });
    socket.set_nonblocking(false).unwrap();
    let notify = folder.0.join("notify");
    let manager = UnixDatagram::bind(&notify).unwrap();
    let start = || {
        let program = activate(binary, &socket, notify.to_str().unwrap(), &folder);
        assert_eq!(notification(&manager), "READY=1");
        program
    };
    let mut program = start();
    let (answered, (stop, stopped)) = (Arc::new(AtomicUsize::new(0)), oneshot::channel());
    let load = runtime.spawn(load(socket.local_addr().unwrap(), path, answered.clone(), stopped));
    for _ in 0..10 {
        let before = answered.load(Ordering::Relaxed);
        eventually_blocking("500 further requests", || answered.load(Ordering::Relaxed) > before + 500);
        program.shut_down();
        assert_eq!(notification(&manager), "STOPPING=1");
        program = start();
    }
    stop.send(()).unwrap();
    let (waits, failures): (Vec<_>, Vec<_>) =
        runtime.block_on(load).unwrap().into_iter().partition(Result::is_ok);
    let longest = waits.iter().flatten().max().unwrap();
    println!(
        "10 restarts: {} requests answered, {} failed; the longest wait was {longest:.0?}",
        waits.len(),
        failures.len()
    );
    assert!(failures.is_empty(), "the first failure: {:?}", failures[0]);
}

#[test]
#[ignore = "needs builds of its own"]
fn j27_the_program_is_ready_after_its_tree_has_started_and_not_if_the_start_fails() {
    notifies_its_manager(&SHOP);
}

#[test]
#[ignore = "needs builds of its own"]
fn j27_release_check_without_a_cluster_the_program_notifies_its_manager() {
    notifies_its_manager(&WEB);
}

fn notifies_its_manager(binary: &Path) {
    let folder = Folder::new();
    let name = folder.0.file_name().unwrap().display().to_string();
    let manager = UnixDatagram::bind_addr(&net::SocketAddr::from_abstract_name(&name).unwrap()).unwrap();
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut failing = command(binary, &folder);
    failing
        .env("NOTIFY_SOCKET", format!("@{name}"))
        .env("PORT", taken.local_addr().unwrap().port().to_string());
    assert_has(&fails(&mut failing), &["Address already in use"]);

    let program = activate(binary, &taken, &format!("@{name}"), &folder);
    assert_eq!(notification(&manager), "READY=1");
    assert!(folder.read("stdout").contains(&format!("http://{}", taken.local_addr().unwrap())));
    program.shut_down();
    assert_eq!(notification(&manager), "STOPPING=1");
}
