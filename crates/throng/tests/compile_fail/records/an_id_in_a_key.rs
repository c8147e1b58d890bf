use serde::{Deserialize, Serialize};
use throng::records::Record;

#[derive(Clone, Serialize, Deserialize, Record)]
#[record("figures", key = throng::records::Id<()>)]
struct Figures {}

fn main() {}
