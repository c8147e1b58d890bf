//! `throng load`, against servers that behave and servers that do not.

mod figures;
mod limit;
mod live_views;
mod raw_server;
mod refusals;
mod requests;
mod server;
mod support;
