use serde::{Deserialize, Serialize};
use throng::{mirror::Table, records::Record};

#[derive(Clone, Serialize, Deserialize)]
enum Stage {
    Draft,
}

#[derive(Clone, Serialize, Deserialize, Record, Table)]
#[record("articles")]
struct Article {
    stage: Stage,
}

fn main() {}
