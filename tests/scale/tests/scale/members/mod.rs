//! Clusters of several sizes: how their traffic grows, and a rolling restart.

mod growth;
mod rolling_restart;
