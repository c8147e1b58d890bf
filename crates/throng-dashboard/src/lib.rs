//! A live dashboard of a node in the browser.
//!
//! It shows findings, processes and their tree, status tables, circuit breakers, channels and recent
//! incidents.
//!
//! ```
//! # use throng_dashboard::Dashboard;
//! # use throng_runtime::{Node, Supervisor};
//! # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let node = Node::new("shop");
//! let dashboard = Dashboard::builder(&node).build()?;
//! let tree = Supervisor::one_for_one("shop").child(dashboard.listen(([127, 0, 0, 1], 0))?); // 0: any free port
//! node.start(tree).await?;
//! println!("{}", dashboard.url().ok_or("it does not listen")?);
//! # Ok(()) }
//! ```
//!
//! # Access
//!
//! - **Key.** Without a password, the dashboard opens with the [URL](Dashboard::url) that the program prints.
//!   It contains a random key, a new one at each start. The dashboard then listens on loopback addresses
//!   only, and refuses requests that a proxy has forwarded.
//! - **[Password](DashboardBuilder::password).** Opens the dashboard from any machine. Put a TLS proxy in
//!   front of it, or the password travels unencrypted.
//! - **Your login.** Mount the dashboard in [your application's router](Dashboard::router), behind your own
//!   access control.
//!
//! A browser keeps the key in a cookie. Cookies belong to a host name, not to a port: the browser sends this
//! one to every server on `localhost`, whatever its port. If another user of the machine runs a server there
//! and you open it, that server can read the key. On a machine that you share, set a password.
//!
//! Wrong keys and passwords are logged as warnings, with the client's address. Pages are read-only unless
//! [actions are allowed](DashboardBuilder::allow_actions).
//!
//! # Contents
//!
//! The dashboard shows the processes of its node, and the connections and topics of
//! [an endpoint](DashboardBuilder::endpoint). Incidents, status tables, breakers, memory, processor time and
//! the number of processes are those of the whole program.
//!
//! The page of a server shows its [state](throng_runtime::GenServer::inspect), and traces its messages on
//! request, for half a minute or a hundred events. Traces have the types of messages, not their contents.
//!
//! With the feature `durable`, it also shows the node's stores: the keys, states, timers, collections,
//! messages and indexes of durable processes, and shared tables. Fields with names such as `password` are
//! hidden.
//!
//! With the feature `jobs`, it shows queues, schedules and jobs, with their values, errors and steps.
//!
//! # Cost
//!
//! While no page is open, the dashboard takes one sample a second and records crashes and restarts. While
//! pages are open, it reads the process table about every other second and the endpoint once a second, and
//! shares the results among all pages. Searches and trees run one at a time. An open page of stored data
//! reads its store at most every 10 s, and a few times after an action. An open page of jobs reads it at most
//! once a second.
#![forbid(unsafe_code)]

mod access;
mod base_path;
mod breaker_groups;
mod cpu_time;
mod crashes;
mod dashboard;
mod endpoint_observer;
mod findings;
mod http;
mod inspection;
#[cfg(feature = "jobs")]
mod jobs;
mod looks;
mod page;
mod page_channel;
mod recorder;
mod samples;
mod shared;
#[cfg(feature = "durable")]
mod stored;
mod views;

pub use dashboard::{Dashboard, DashboardBuilder, DashboardError, NeedsPassword};
