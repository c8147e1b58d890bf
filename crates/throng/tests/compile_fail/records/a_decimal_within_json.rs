use serde::{Deserialize, Serialize};
use throng::mirror::Column;

type Decimal = String;

#[derive(Serialize, Deserialize, Column)]
struct Money {
    amount: Decimal,
}

fn main() {}
