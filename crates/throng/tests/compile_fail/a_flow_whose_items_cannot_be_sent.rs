use throng::flow::Flow;

fn main() {
    let _ = Flow::from_iter([1_u64]).map(std::rc::Rc::new).collect();
}
