use throng::flow::{Flow, Window};

fn main() {
    let _ = Flow::from_iter([1_u64]).window(Window::count(10)).group();
}
