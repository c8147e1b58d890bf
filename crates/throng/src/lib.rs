#![doc = include_str!("front.md")]
#![forbid(unsafe_code)]

// Options that can come from settings are structs that `.with(|options| …)` changes. Builders take what is
// not data, such as callbacks and stores, and the options of one job or upload.

#[cfg(feature = "app")]
pub mod app;
#[cfg(feature = "durable")]
pub mod durable;
pub mod guide;
pub mod prelude;
#[cfg(feature = "durable")]
pub mod queries;
#[cfg(feature = "durable")]
pub mod records;
#[cfg(feature = "durable")]
pub mod store;
#[cfg(feature = "durable")]
pub mod tables;

/// Items that the macros expand to. Not public API: they may change in any release.
#[doc(hidden)]
pub mod __private {
    pub use serde;
    pub use throng_runtime::__remote_without_feature as remote_by_crate;
    #[cfg(not(any(feature = "cluster", feature = "erlang")))]
    pub use throng_runtime::__remote_without_feature as remote;

    pub use crate::__if_erlang as erlang;
    #[cfg(any(feature = "cluster", feature = "erlang"))]
    pub use crate::__remote_with_feature as remote;
}

/// Of the two expansions of `remote = …`, keeps the expansion that names `throng::cluster`.
#[cfg(feature = "cluster")]
#[doc(hidden)]
#[macro_export]
macro_rules! __remote_with_feature {
    ({ $($by_feature:tt)* } $by_crate:tt) => { $($by_feature)* };
}

/// With only the feature `erlang`, `remote = …` needs no cluster.
#[cfg(all(feature = "erlang", not(feature = "cluster")))]
#[doc(hidden)]
#[macro_export]
macro_rules! __remote_with_feature {
    ($by_feature:tt $by_crate:tt) => {
        $crate::__private::remote_by_crate! { $by_feature $by_crate optional }
    };
}

/// Keeps its items if the feature `erlang` is on.
#[cfg(feature = "erlang")]
#[doc(hidden)]
#[macro_export]
macro_rules! __if_erlang {
    ($($items:tt)*) => { $($items)* };
}

#[cfg(not(feature = "erlang"))]
#[doc(hidden)]
#[macro_export]
macro_rules! __if_erlang {
    ($($items:tt)*) => {};
}

#[cfg(feature = "accounts")]
#[doc(inline)]
pub use throng_accounts as accounts;
#[cfg(feature = "api")]
#[doc(inline)]
pub use throng_api as api;
#[cfg(feature = "backup")]
#[doc(inline)]
pub use throng_backup as backup;
#[cfg(feature = "cluster")]
#[doc(inline)]
pub use throng_cluster as cluster;
#[doc(inline)]
pub use throng_config as config;
#[cfg(feature = "console")]
#[doc(inline)]
pub use throng_console as console;
#[cfg(feature = "dashboard")]
#[doc(inline)]
pub use throng_dashboard as dashboard;
#[cfg(feature = "durable")]
#[doc(inline)]
pub use throng_durable::events;
#[cfg(feature = "erlang")]
#[doc(inline)]
pub use throng_erlang as erlang;
#[cfg(feature = "files")]
#[doc(inline)]
pub use throng_files as files;
#[doc(inline)]
pub use throng_flow as flow;
#[cfg(feature = "jobs")]
#[doc(inline)]
pub use throng_jobs as jobs;
#[cfg(feature = "live")]
#[doc(inline)]
pub use throng_live as live;
#[doc(inline)]
pub use throng_macros::Message;
/// Makes messages, handlers and a client of a server's methods.
///
/// ```
/// use throng::prelude::*;
///
/// struct Counter(u64);
///
/// impl GenServer for Counter {
///     type Args = u64;
///     async fn init(first: u64, _: &mut Ctx<Self>) -> Init<Self> {
///         Ok(Counter(first))
///     }
/// }
///
/// #[server]
/// impl Counter {
///     /// Adds a number to the counter.
///     #[call]
///     async fn add(&mut self, more: u64) -> u64 {
///         self.0 += more;
///         self.0
///     }
///
///     #[cast]
///     fn finish(&mut self, ctx: &mut Ctx<Self>) {
///         ctx.stop(Exit::Normal);
///     }
/// }
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let node = Node::new("example");
/// let counter = node.start(Counter::child(40)).await?;
/// assert_eq!(counter.add(2).await?, 42); // of the trait `CounterClient`
/// counter.finish()?;
/// # Ok(()) }
/// ```
#[doc(inline)]
pub use throng_macros::server;
#[cfg(feature = "mail")]
#[doc(inline)]
pub use throng_mail as mail;
#[cfg(feature = "metrics")]
#[doc(inline)]
pub use throng_metrics as metrics;
#[cfg(feature = "mirror")]
#[doc(inline)]
pub use throng_mirror as mirror;
#[cfg(feature = "nats")]
#[doc(inline)]
pub use throng_nats as nats;
#[cfg(feature = "opentelemetry")]
#[doc(inline)]
pub use throng_opentelemetry as opentelemetry;
#[doc(inline)]
pub use throng_pubsub as pubsub;
#[cfg(feature = "rabbitmq")]
#[doc(inline)]
pub use throng_rabbitmq as rabbitmq;
#[cfg(feature = "raft")]
#[doc(hidden)]
pub use throng_raft as raft;
#[cfg(feature = "redis")]
#[doc(inline)]
pub use throng_redis as redis;
#[doc(inline)]
pub use throng_runtime::*;
#[cfg(feature = "sql")]
#[doc(inline)]
pub use throng_sql as sql;
#[doc(inline)]
pub use throng_web as web;
