//! The rules of mirrors, U81 to U92.

mod desk;
mod files;
mod following;
mod journals;
mod queries;
mod rows;
mod search;
mod watches;
