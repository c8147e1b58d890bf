use serde::{Deserialize, Serialize};
use throng::records::Record;

#[derive(Clone, Serialize, Deserialize, Record)]
struct Article {
    title: String,
}

fn main() {}
