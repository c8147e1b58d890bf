//! Measures how the load of a node depends on the size of its cluster.
//!
//! A [`Deployment`] runs an application on simulated nodes, and a [`Meter`] counts their frames. Each
//! function of [`costs`] measures one scenario, and [`report`] makes the tables of `cargo xtask bench scale`.
#![expect(
    clippy::missing_panics_doc,
    reason = "a scenario that does not run as planned panics, as a test does"
)]

pub mod costs;
mod deployment;
pub mod home;
mod host;
mod meter;
pub mod report;
mod servers;

pub use self::{
    deployment::{Deployment, node_name, simulate, wait_until},
    host::{Host, PRESENCE_TOPIC, Part},
    meter::{Meter, Traffic},
};
