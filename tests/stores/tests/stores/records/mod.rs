//! Records, their ids, their references and their tables (U117 to U121).

mod blog;
mod conversions;
mod existence;
mod references;
mod tables;
