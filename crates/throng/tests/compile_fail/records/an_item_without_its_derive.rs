use serde::{Deserialize, Serialize};
use throng::records::Record;

#[derive(Serialize, Deserialize)]
struct Line;

#[derive(Clone, Serialize, Deserialize, Record)]
#[record("orders", collection(lines: u64 => Line))]
struct Order {}

fn main() {}
