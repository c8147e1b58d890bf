use serde::{Deserialize, Serialize};
use throng::records::Record;

#[derive(Clone, Serialize, Deserialize, Record)]
#[record("comments")]
struct Comment {
    parent: Option<throng::records::Id<Comment>>,
}

fn main() {}
