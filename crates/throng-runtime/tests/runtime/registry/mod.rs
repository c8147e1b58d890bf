//! Registries (rules N), a test or more for each rule.

mod world;

mod addresses;
mod entries;
mod hostile;
mod listeners;
mod locks;
mod races;
