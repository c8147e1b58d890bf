//! Durable processes on a store in a folder: under kills, at a million keys, and on the files of earlier
//! releases.

mod fixture;
mod kills;
mod million;

use std::{
    fs,
    path::{Path, PathBuf},
    process,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
    time::SystemTime,
};

use throng_durable::{KeyRange, Space, Store};
use throng_runtime::Node;
use tokio::time;

/// Lists the messages of a server, under the names that `#[server(durable = "…")]` would give them.
macro_rules! durable_server {
    ($server:ident = $name:literal { $($method:ident($message:ident) -> $reply:ty;)* }) => {
        impl throng_durable::DurableServer for $server {
            const NAME: &'static str = $name;

            fn accept(messages: &mut throng_durable::AcceptedMessages<Self>) {
                $(messages.add::<$message>();)*
            }
        }
        $(
            impl throng_runtime::Message for $message {
                type Reply = $reply;
            }

            impl throng_durable::DurableMessage for $message {
                const NAME: &'static str = concat!($name, ".", stringify!($method));
            }

            impl throng_runtime::Handler<$message> for $server {
                async fn handle(
                    &mut self,
                    message: $message,
                    ctx: &mut throng_runtime::Ctx<Self>,
                ) -> throng_runtime::Handled<$message> {
                    Ok(self.$method(message, ctx))
                }
            }
        )*
    };
}
use durable_server;

/// An empty folder that is removed when this is dropped.
struct Folder(PathBuf);

impl Folder {
    fn new() -> Folder {
        static FOLDERS: AtomicUsize = AtomicUsize::new(0);
        let name = format!("durable-{}-{}", process::id(), FOLDERS.fetch_add(1, Relaxed));
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        fs::create_dir(&path).unwrap();
        Folder(path)
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// Makes a node whose clock is set forward to a date, and runs from there. The runtime has to have one
/// thread.
async fn node_at(date: SystemTime) -> Node {
    time::pause();
    let node = Node::new("test");
    time::advance(date.duration_since(node.clock().system_time()).unwrap_or_default()).await;
    time::resume();
    assert!(node.clock().system_time() >= date, "the clock of the node is not virtual");
    node
}

async fn is_empty(store: &Store, space: &'static str) -> bool {
    store.scan(&Space::new(space), KeyRange::prefix(""), 1).await.unwrap().is_empty()
}

/// Whether no timer and no posted message is left. A message moves only from the first space to the second.
async fn has_no_messages(store: &Store) -> bool {
    is_empty(store, "throng.messages").await && is_empty(store, "throng.failing").await
}
