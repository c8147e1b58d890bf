//! A node with a console in a place of its own, and a process that stands out.

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use throng_console::{Console, ConsoleArgs};
use throng_runtime::{Address, Ctx, GenServer, Handled, Handler, Init, Message, Node, Supervisor};

/// A process that is always busy.
struct Miller;

struct Mill;

impl Message for Mill {
    type Reply = ();
}

impl GenServer for Miller {
    type Args = ();

    async fn init((): (), ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.set_label("miller");
        ctx.me().cast(Mill)?;
        Ok(Miller)
    }
}

impl Handler<Mill> for Miller {
    async fn handle(&mut self, _: Mill, ctx: &mut Ctx<Self>) -> Handled<Mill> {
        std::thread::sleep(Duration::from_millis(2));
        ctx.me().cast(Mill)?;
        Ok(())
    }
}

/// The node, and where its console listens.
pub(crate) async fn mill(name: &str) -> (Node, PathBuf) {
    let socket = env::temp_dir().join(format!("throng-cli-{name}-{}", std::process::id()));
    let node = Node::new(name);
    let console = ConsoleArgs::new(&node).socket(&socket).log_filter("info", |_| Ok(()));
    let tree = Supervisor::one_for_one("mill").child(Console::child(console)).child(Miller::child(()));
    node.start(tree).await.expect("the mill opens");
    (node, socket)
}

/// The `throng` command, asking there.
pub(crate) fn throng(socket: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_throng"));
    command.arg("--socket").arg(socket);
    command
}
