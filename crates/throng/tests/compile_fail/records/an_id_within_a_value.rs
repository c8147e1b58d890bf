use serde::{Deserialize, Serialize};
use throng::mirror::{Column, Table};

#[derive(Serialize, Deserialize, Column)]
struct Payer(throng::records::Id<()>);

#[derive(Table)]
struct Invoice {
    payers: Vec<Payer>,
}

fn main() {}
