use serde::{Deserialize, Serialize};
use throng::mirror::Column;

#[derive(Serialize, Deserialize, Column)]
struct Payer(throng::records::Id<()>);

fn main() {}
