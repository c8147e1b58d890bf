//! Redis servers with a configuration of their own, and commands to them.

use std::{fs, net::TcpStream, path::PathBuf, process::Command};

use redis::{Client, FromRedisValue};
use throng_test_support::{eventually_blocking, free_port, program::Program};

/// A folder that is removed when it is dropped.
pub(crate) struct Folder(pub(crate) PathBuf);

impl Folder {
    pub(crate) fn new() -> Folder {
        let path = std::env::temp_dir().join(format!("throng-redis-{}-{}", std::process::id(), free_port()));
        fs::create_dir_all(&path).unwrap();
        Folder(path)
    }

    pub(crate) fn write(&self, name: &str, text: &str) -> PathBuf {
        fs::write(self.0.join(name), text).unwrap();
        self.0.join(name)
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// A server on loopback. Dropping it kills it.
pub(crate) struct Server {
    pub(crate) port: u16,
    process: Program,
    _folder: Folder,
}

impl Server {
    /// `settings` are lines of `redis.conf` or `sentinel.conf`.
    pub(crate) fn start(settings: &str) -> Server {
        let (port, folder) = (free_port(), Folder::new());
        let file =
            folder.write("redis.conf", &format!("port {port}\nbind 127.0.0.1\nsave \"\"\n{settings}\n"));
        let mut command = Command::new("redis-server");
        command.arg(file).args(settings.contains("sentinel monitor").then_some("--sentinel"));
        let process = Program::start(command.current_dir(&folder.0));
        let mut server = Server { port, process, _folder: folder };
        eventually_blocking("Redis has started", || {
            assert!(server.process.status().is_none(), "redis-server ended");
            TcpStream::connect(("127.0.0.1", port)).is_ok()
        });
        server
    }
}

/// Runs a command as the default user.
pub(crate) fn command<T: FromRedisValue>(port: u16, words: &str) -> T {
    let mut connection = Client::open(("127.0.0.1", port)).unwrap().get_connection().unwrap();
    redis::Cmd::new().arg(words.split(' ').collect::<Vec<_>>()).query(&mut connection).unwrap()
}
