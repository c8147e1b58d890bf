use throng::flow::Flow;

fn main() {
    let limit = 3_u64;
    let _ = Flow::from_iter([1_u64]).filter(|number| *number < limit).collect();
}
