//! Sockets and channels over real connections. Comments name the rules of the protocol that a test checks.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod support;

mod answers;
mod broadcasts;
mod bytes;
mod custom;
mod delays;
mod draining;
mod ends;
mod events;
mod floods;
mod foreign_text;
mod garbage;
mod handshake;
mod hostile;
mod http2;
mod inherited;
mod joins;
mod keep_alive;
mod leaves;
mod limits;
mod live_tokens;
mod many_channels;
mod mounting;
mod mounts;
mod origins;
mod overload;
mod paths;
mod payloads;
mod presence;
mod proxies;
mod recovery;
mod recovery_gaps;
mod recovery_races;
mod requests;
mod resends;
mod restarts;
mod secrets;
mod slow_readers;
mod supervision;
mod telemetry;
mod topics;
mod vanished;
mod versions;
mod warnings;
