//! Repository rules that the compiler does not check.

#![allow(clippy::unwrap_used, reason = "a test that cannot read the repository has failed")]

mod cancel_safety;
mod crate_dependencies;
mod error_causes;
mod fixtures;
mod harnesses;
mod imports;
mod items;
mod layers;
mod line_width;
mod links;
mod logs;
mod manifests;
mod manual;
#[path = "../../src/markdown.rs"]
mod markdown;
mod pages;
mod repository;
mod rules;
mod sources;
