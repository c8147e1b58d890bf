//! A Redis of Debian, on a free port of loopback, for one test.

use std::{
    collections::BTreeSet,
    iter::repeat_with,
    net::{TcpListener, TcpStream},
    process::{Child, Command, Stdio},
    sync::Mutex,
    thread,
    time::Duration,
};

use tokio::io::{AsyncReadExt, AsyncWriteExt};

pub(crate) struct Redis {
    port: u16,
    password: Option<&'static str>,
    process: Option<Child>,
}

impl Redis {
    pub(crate) fn start() -> Redis {
        Self::launch(None)
    }

    pub(crate) fn with_password(password: &'static str) -> Redis {
        Self::launch(Some(password))
    }

    fn launch(password: Option<&'static str>) -> Redis {
        // The port of a killed server is free, too, but its nodes still connect to it.
        static USED: Mutex<BTreeSet<u16>> = Mutex::new(BTreeSet::new());
        let free = || TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let port = repeat_with(free).find(|port| USED.lock().unwrap().insert(*port)).unwrap();
        let mut redis = Redis { port, password, process: None };
        redis.restart();
        redis
    }

    pub(crate) fn port(&self) -> u16 {
        self.port
    }

    pub(crate) fn url(&self) -> String {
        format!("redis://127.0.0.1:{}", self.port)
    }

    /// The URL of a proxy that passes requests on at this rate, and answers at once.
    pub(crate) async fn slow_url(&self, bytes_per_second: usize) -> String {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (url, port) = (format!("redis://{}", listener.local_addr().unwrap()), self.port);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(forward_slowly(client, port, bytes_per_second));
            }
        });
        url
    }

    /// Starts the server, and waits until it accepts connections.
    pub(crate) fn restart(&mut self) {
        let mut command = Command::new("redis-server");
        command.args(["--port", &self.port.to_string(), "--bind", "127.0.0.1"]);
        command.args(["--save", "", "--appendonly", "no"]);
        command.args(self.password.iter().flat_map(|password| ["--requirepass", password]));
        let process = command.stdout(Stdio::null()).spawn().expect("redis-server is not installed");
        let process = self.process.insert(process);
        while TcpStream::connect(("127.0.0.1", self.port)).is_err() {
            assert!(process.try_wait().unwrap().is_none(), "redis-server ended");
            thread::sleep(Duration::from_millis(5));
        }
    }

    pub(crate) fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.kill().unwrap();
            process.wait().unwrap();
        }
    }

    /// Stops the server without closing its connections.
    pub(crate) fn freeze(&self) {
        self.signal("STOP");
    }

    pub(crate) fn thaw(&self) {
        self.signal("CONT");
    }

    fn signal(&self, signal: &str) {
        let process = self.process.as_ref().unwrap().id().to_string();
        assert!(Command::new("kill").args(["-s", signal, &process]).status().unwrap().success());
    }
}

async fn forward_slowly(mut client: tokio::net::TcpStream, port: u16, bytes_per_second: usize) {
    let mut redis = tokio::net::TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    let ((mut from_client, mut to_client), (mut from_redis, mut to_redis)) = (client.split(), redis.split());
    let requests = async {
        let mut chunk = vec![0; bytes_per_second / 20];
        while let Ok(length @ 1..) = from_client.read(&mut chunk).await
            && to_redis.write_all(&chunk[..length]).await.is_ok()
        {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::select! {
        () = requests => {}
        _ = tokio::io::copy(&mut from_redis, &mut to_client) => {}
    }
}

impl Drop for Redis {
    fn drop(&mut self) {
        self.kill();
    }
}
