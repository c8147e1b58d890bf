//! The gossip of presences, groups and distributed processes in large clusters.

mod app;
mod convergence;
mod kept_topics;
mod traffic;
