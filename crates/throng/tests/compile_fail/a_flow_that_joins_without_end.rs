use throng::flow::{Flow, MemorySource};

fn main() {
    let orders = Flow::from_source(MemorySource::<u64>::new()).key_by(|order| *order);
    let payments = Flow::from_source(MemorySource::<u64>::new()).key_by(|payment| *payment);
    let _ = orders.join(payments);
}
