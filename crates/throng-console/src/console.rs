//! The console: a server that listens on a Unix socket.

use std::{error::Error, fmt, fs, io, path::PathBuf, sync::Arc, time::Duration};

use throng_runtime::{
    __private::warn_limited, Backoff, ChildSpec, Ctx, Exit, GenServer, Handled, Handler, Init, InitError,
    Message, Node, Pid, ProcessId, TaskSupervisor, TaskSupervisorClient,
};
use tokio::{net::UnixListener, time::sleep};

use crate::{
    connection, discovery,
    handler::RequestHandler,
    log_filter::{ActiveLogFilter, LogFilter},
};

/// Connections at a time; further ones are closed.
const CONNECTIONS_MAX: usize = 32;
/// Pause after a failed `accept` or `listen`, as when the process has no file descriptor left.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// Retries while another process still listens on the default socket.
const LISTEN_RETRIES: usize = 10;
/// Delay between restarts: long enough to stay within a supervisor's default restart intensity.
const RESTART_DELAY_MIN: Duration = Duration::from_secs(2);
const RESTART_DELAY_MAX: Duration = Duration::from_secs(60);
/// How often the console checks that its socket exists. Cleaners of temporary files remove old sockets.
const SOCKET_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Answers operators; the [crate's front page](crate) has an example.
///
/// Its socket goes with it. One that was left behind by a crash of the program is taken over, or ignored by
/// all who look for nodes. A socket that is removed is created again within 2 s.
pub struct Console {
    socket: PathBuf,
    /// The name of the node, if the socket is its default one.
    default_of: Option<String>,
    acceptor: ProcessId,
    connections: Pid<TaskSupervisor>,
    handler: Arc<RequestHandler>,
    pub(crate) logs: Option<ActiveLogFilter>,
}

/// Configures a [`Console`]: its node, its socket and its log filter.
#[derive(Clone, Debug)]
pub struct ConsoleArgs {
    node: Node,
    socket: Option<PathBuf>,
    log_filter: Option<LogFilter>,
}

impl Console {
    /// The child specification of a node's console, from `&node` or [`ConsoleArgs`].
    ///
    /// It restarts with a [backoff](ChildSpec::with_backoff), because the socket of a killed console may stay
    /// open for a moment.
    pub fn child(args: impl Into<ConsoleArgs>) -> ChildSpec<Console> {
        Console::child_of(args.into())
    }

    /// It is not generic, so that the server is compiled in this crate, and not in each application.
    fn child_of(args: ConsoleArgs) -> ChildSpec<Console> {
        let backoff = Backoff::new(RESTART_DELAY_MIN, RESTART_DELAY_MAX);
        <Console as GenServer>::child(args).with_backoff(backoff)
    }
}

impl ConsoleArgs {
    /// A console of this node at the default socket, where the `throng` command finds it.
    ///
    /// The socket is in a private folder in `XDG_RUNTIME_DIR`, else in the `RuntimeDirectory` of a systemd
    /// unit, else in the folder for temporary files. If that folder is missing, or too long for a socket's
    /// path, `/tmp` takes its place. If the socket cannot be created, the program runs without a
    /// console and logs a warning.
    pub fn new(node: &Node) -> ConsoleArgs {
        ConsoleArgs { node: node.clone(), socket: None, log_filter: None }
    }

    /// Listens at this socket, for `throng --socket …`. If it cannot, the console does not start.
    pub fn socket(mut self, socket: impl Into<PathBuf>) -> ConsoleArgs {
        self.socket = Some(socket.into());
        self
    }

    /// Lets operators change the program's log filter with `throng log-level`.
    ///
    /// `apply` puts a filter into effect; its syntax is the program's own. The console applies `usual` when
    /// it starts and restarts.
    ///
    /// ```
    /// # use throng_console::{Console, ConsoleArgs};
    /// # use throng_runtime::{Node, Supervisor};
    /// use tracing_subscriber::EnvFilter;
    ///
    /// # #[tokio::main] async fn main() {
    /// let logs = tracing_subscriber::fmt().with_env_filter(EnvFilter::new("info")).with_filter_reloading();
    /// let filter = logs.reload_handle();
    /// logs.init();
    ///
    /// let node = Node::new("shop");
    /// let console = ConsoleArgs::new(&node)
    ///     .log_filter("info", move |wanted| Ok(filter.reload(EnvFilter::try_new(wanted)?)?));
    /// let tree = Supervisor::one_for_one("shop").child(Console::child(console));
    /// # node.start(tree).await.unwrap();
    /// # }
    /// ```
    pub fn log_filter(
        mut self,
        usual: impl Into<String>,
        apply: impl Fn(&str) -> Result<(), Box<dyn Error + Send + Sync>> + Send + Sync + 'static,
    ) -> ConsoleArgs {
        self.log_filter = Some(LogFilter::new(usual.into(), apply));
        self
    }
}

impl From<&Node> for ConsoleArgs {
    fn from(node: &Node) -> ConsoleArgs {
        ConsoleArgs::new(node)
    }
}

impl GenServer for Console {
    type Args = ConsoleArgs;

    async fn init(args: ConsoleArgs, ctx: &mut Ctx<Self>) -> Init<Self> {
        let ConsoleArgs { node, socket, log_filter } = args;
        let logs = log_filter
            .map(ActiveLogFilter::start)
            .transpose()
            .map_err(|why| InitError::Stop(Exit::other(why)))?;
        let default_of = socket.is_none().then(|| node.name().to_owned());
        let (socket, listener) = match socket {
            Some(socket) => listen(socket).map_err(stop_with)?,
            None => listen_at_default(&node).await.map_err(run_without_console)?,
        };
        let connections =
            ctx.start_link(TaskSupervisor::new("connections").max_children(CONNECTIONS_MAX)).await?;
        let handler = Arc::new(RequestHandler::new(&node, ctx.me()));
        let acceptor = start_acceptor(ctx, listener, connections, handler.clone());
        ctx.send_after(SOCKET_CHECK_INTERVAL, CheckSocket);
        Ok(Console { socket, default_of, acceptor, connections, handler, logs })
    }

    async fn terminate(&mut self, _: &Exit, _: &mut Ctx<Self>) {
        if let Some(logs) = &mut self.logs {
            logs.restore();
        }
        // The file may be gone already.
        let _ = fs::remove_file(&self.socket);
    }
}

struct CheckSocket;

impl Message for CheckSocket {
    type Reply = ();
}

#[diagnostic::do_not_recommend]
impl Handler<CheckSocket> for Console {
    async fn handle(&mut self, _: CheckSocket, ctx: &mut Ctx<Self>) -> Handled<CheckSocket> {
        ctx.send_after(SOCKET_CHECK_INTERVAL, CheckSocket);
        if self.socket.try_exists().unwrap_or(true) {
            return Ok(());
        }
        let socket = self.default_of.as_deref().map_or(Ok(self.socket.clone()), discovery::default_socket);
        match socket.and_then(listen) {
            Ok((socket, listener)) => {
                ctx.unlink(self.acceptor);
                ctx.exit(self.acceptor, Exit::Shutdown);
                self.acceptor = start_acceptor(ctx, listener, self.connections, self.handler.clone());
                self.socket = socket;
            }
            Err(error) => {
                warn_limited("console", "cannot replace the removed console socket; retrying", &error)
            }
        }
        Ok(())
    }
}

fn start_acceptor(
    ctx: &mut Ctx<Console>,
    listener: UnixListener,
    connections: Pid<TaskSupervisor>,
    handler: Arc<RequestHandler>,
) -> ProcessId {
    ctx.spawn_link(move |_| accept(listener, connections, handler))
}

/// Listens at the default socket. Retries for a second, because the socket of a killed console closes shortly
/// after its end.
async fn listen_at_default(node: &Node) -> io::Result<(PathBuf, UnixListener)> {
    let socket = discovery::default_socket(node.name())?;
    for _ in 0..LISTEN_RETRIES {
        match listen(socket.clone()) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => sleep(RETRY_DELAY).await,
            listening => return listening,
        }
    }
    listen(socket)
}

fn listen(socket: PathBuf) -> io::Result<(PathBuf, UnixListener)> {
    match discovery::listen(&socket) {
        Ok(listener) => Ok((socket, listener)),
        Err(error) => {
            Err(io::Error::new(error.kind(), format!("cannot listen on {}: {error}", socket.display())))
        }
    }
}

fn stop_with(error: io::Error) -> InitError {
    InitError::Stop(Exit::other(error.to_string()))
}

/// Logs a warning instead of failing the start: the program did not ask for this socket.
fn run_without_console(error: io::Error) -> InitError {
    tracing::warn!(
        %error,
        "cannot create the console socket; running without a console (set another path with \
         `ConsoleArgs::socket`)"
    );
    InitError::Ignore
}

async fn accept(
    listener: UnixListener,
    connections: Pid<TaskSupervisor>,
    handler: Arc<RequestHandler>,
) -> Exit {
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            Err(error) => {
                tracing::warn!(%error, "the console failed to accept a connection; retrying");
                sleep(RETRY_DELAY).await;
                continue;
            }
        };
        // The socket's mode keeps other users out; some systems ignore it.
        if !connection::is_trusted(&stream) {
            continue;
        }
        let connection = connection::serve(stream, handler.clone());
        // Above the limit, the connection is dropped and so closed.
        if let Err(error) = connections.start_child(connection).await {
            tracing::warn!(
                %error,
                max = CONNECTIONS_MAX,
                "too many console connections; closing the new connection"
            );
        }
    }
}

impl fmt::Debug for Console {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Console").field("socket", &self.socket).finish_non_exhaustive()
    }
}
