use serde::{Deserialize, Serialize};
use throng::records::{Id, Record};

#[derive(Clone, Serialize, Deserialize, Record)]
#[record("comments")]
struct Comment {
    #[record(on_delete = clear)]
    parent: Id<Comment>,
}

fn main() {}
