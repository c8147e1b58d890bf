//! `throng load`, against servers that behave and servers that do not.

mod figures;
mod live_views;
mod raw_server;
mod refusals;
mod server;
mod support;
