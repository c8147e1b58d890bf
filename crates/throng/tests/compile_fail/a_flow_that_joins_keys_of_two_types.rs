use throng::flow::Flow;

fn main() {
    let orders = Flow::from_iter([1_u64]).key_by(|order| *order);
    let payments = Flow::from_iter([1_u64]).key_by(|payment| payment.to_string());
    let _ = orders.join(payments);
}
