//! The rules of mirrors, U81 to U92 and U113 to U116.

mod checks;
mod commits;
mod desk;
mod files;
mod following;
mod gaps;
mod journals;
mod queries;
mod rows;
mod search;
mod tenants;
mod types;
mod watches;
