use serde::{Deserialize, Serialize};
use throng::records::{Id, Record};

type Parent = Option<Id<Comment>>;

#[derive(Clone, Serialize, Deserialize, Record)]
#[record("comments")]
struct Comment {
    parent: Parent,
}

fn main() {}
