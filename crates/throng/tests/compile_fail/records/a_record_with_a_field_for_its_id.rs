use serde::{Deserialize, Serialize};
use throng::records::Record;

#[derive(Clone, Serialize, Deserialize, Record)]
#[record("articles")]
struct Article {
    id: u64,
}

fn main() {}
