use serde::{Deserialize, Serialize};
use throng::mirror::Column;

#[derive(Serialize, Deserialize, Column)]
enum Status {
    Open,
    Cancelled(String),
}

fn main() {}
