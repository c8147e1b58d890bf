use throng::flow::Flow;

fn main() {
    let _ = Flow::from_iter([1.5_f64]).key_by(|price| *price).fold(|_| 0, |count, _| *count += 1);
}
