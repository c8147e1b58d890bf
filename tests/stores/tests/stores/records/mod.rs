//! Records, their ids, their references and their tables (U117 to U122).

mod blog;
mod checks;
mod conversions;
mod existence;
mod references;
mod tables;
