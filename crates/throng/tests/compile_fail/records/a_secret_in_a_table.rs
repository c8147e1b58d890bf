use serde::{Deserialize, Serialize};
use throng::{mirror::Table, records::Record};

#[derive(Clone, Serialize, Deserialize, Record, Table)]
#[record("users")]
struct User {
    password_hash: String,
}

fn main() {}
