//! Selects the largest topics (pure).

use std::{cmp::Reverse, collections::BinaryHeap, sync::Arc};

/// Keeps the `count` largest of the topics that it is offered.
pub(crate) struct TopK {
    kept: BinaryHeap<Reverse<(usize, Arc<str>)>>,
    count: usize,
}

impl TopK {
    pub(crate) fn new(count: usize) -> Self {
        Self { kept: BinaryHeap::new(), count }
    }

    pub(crate) fn offer(&mut self, topic: &Arc<str>, size: usize) {
        if self.kept.len() < self.count {
            self.kept.push(Reverse((size, topic.clone())));
        } else if let Some(mut least) = self.kept.peek_mut()
            && least.0.0 < size
        {
            *least = Reverse((size, topic.clone()));
        }
    }

    /// The topics with their sizes, in descending order.
    pub(crate) fn into_list(self) -> Vec<(Arc<str>, usize)> {
        self.kept.into_sorted_vec().into_iter().map(|Reverse((size, topic))| (topic, size)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_are_kept_in_any_order() {
        for sizes in [[1, 2, 3, 4, 5], [5, 4, 3, 2, 1], [3, 5, 1, 4, 2]] {
            let mut largest = TopK::new(2);
            for size in sizes.iter() {
                largest.offer(&format!("topic {size}").into(), *size);
            }
            assert_eq!(largest.into_list(), [("topic 5".into(), 5), ("topic 4".into(), 4)]);
        }
        let mut none = TopK::new(0);
        none.offer(&"topic".into(), 1);
        assert!(none.into_list().is_empty());
    }
}
