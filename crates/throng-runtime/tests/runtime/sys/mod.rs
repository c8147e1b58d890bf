//! Debugging of running servers (rules Y), also while they start and end (G13 to G18).

mod follow;
mod hibernate;
mod request_priority;
mod state;
mod suspend;
mod test_server;
mod watch;
