use throng::flow::{Flow, MemorySource};

fn main() {
    let words = Flow::from_source(MemorySource::<String>::new());
    let _ = words.key_by(|word| word.len()).fold(|_| 0_u64, |count, _| *count += 1);
}
