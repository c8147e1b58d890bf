//! Watches: a client follows the result of a `GET` route (X7, X8).
//!
//! ```text
//!   join {url} ─► GET through the application's router ─► "result" or "problem"
//!                   ▲                                          │
//!                   └── a change of what the handler has followed, a logout, or a minute
//! ```
//!
//! Each result comes from a run of the handler with the client's credentials. So the route alone decides on
//! access, and a watch keeps no state that a reconnect could lose.

mod client;
mod run;
mod socket;
mod watcher;

pub use self::{
    socket::{mount, sockets},
    watcher::Watcher,
};
