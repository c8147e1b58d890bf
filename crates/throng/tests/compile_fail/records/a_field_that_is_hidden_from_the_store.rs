use serde::{Deserialize, Serialize};
use throng::records::Record;

#[derive(Clone, Serialize, Deserialize, Record)]
#[record("doors")]
struct Door {
    #[serde(default, skip_serializing)]
    pin: String,
}

fn main() {}
