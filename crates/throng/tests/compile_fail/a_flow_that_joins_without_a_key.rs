use throng::flow::Flow;

fn main() {
    let orders = Flow::from_iter([1_u64]).key_by(|order| *order);
    let _ = orders.join(Flow::from_iter([1_u64]));
}
