//! Batches: items with their positions and acknowledgements.

use std::{collections::VecDeque, mem, vec};

use throng_runtime::{__private::catch, Exit};

use crate::{
    ack::Ack,
    tag::{Distance, Place, SourceId, Tag},
};

/// Items that travel together.
pub(crate) struct Batch<T> {
    pub(crate) items: VecDeque<T>,
    tags: Tags,
}

/// The tags of a batch. As long as offsets are consecutive and need no acknowledgement, they take no memory.
enum Tags {
    Consecutive {
        source: SourceId,
        first: u64,
    },
    /// The tags have only their places, as in flows of files.
    Places(VecDeque<Place>),
    Listed(VecDeque<Tag>),
}

impl<T> Default for Batch<T> {
    fn default() -> Self {
        Self { items: VecDeque::new(), tags: Tags::Places(VecDeque::new()) }
    }
}

impl<T> Batch<T> {
    pub(crate) fn numbered(items: Vec<T>, source: SourceId, first: u64) -> Self {
        Self { items: items.into(), tags: Tags::Consecutive { source, first } }
    }

    pub(crate) fn with_capacity(items: usize) -> Self {
        Self { items: VecDeque::with_capacity(items), tags: Tags::Places(VecDeque::with_capacity(items)) }
    }

    /// The items, each with the source that it came from.
    pub(crate) fn with_sources(&mut self) -> impl Iterator<Item = (&mut T, SourceId)> {
        let tags = &self.tags;
        let source = move |index| match tags {
            Tags::Consecutive { source, .. } => *source,
            Tags::Places(places) => VecDeque::get(places, index).map_or(SourceId::MAX, |place| place.source),
            Tags::Listed(tags) => VecDeque::get(tags, index).map_or(SourceId::MAX, |tag| tag.place.source),
        };
        self.items.iter_mut().zip((0..).map(source))
    }

    /// The place of the last item.
    pub(crate) fn last_place(&self) -> Option<Place> {
        match &self.tags {
            Tags::Consecutive { source, first } => {
                self.len().checked_sub(1).map(|index| Place::numbered(*source, first + index as u64))
            }
            Tags::Places(places) => places.back().copied(),
            Tags::Listed(tags) => tags.back().map(|tag| tag.place),
        }
    }

    #[inline]
    pub(crate) fn push(&mut self, item: T, tag: Tag) {
        self.listed_tags().push_back(tag);
        self.items.push_back(item);
    }

    /// Adds an item that is a part of the item with the tag `whole`.
    #[inline]
    pub(crate) fn push_part(&mut self, part: T, whole: &Tag, distance: Distance) {
        match &mut self.tags {
            Tags::Places(places) if whole.ack.is_empty() => places.push_back(whole.place.after(distance)),
            _ => self.listed_tags().push_back(whole.part(distance)),
        }
        self.items.push_back(part);
    }

    pub(crate) fn append(&mut self, mut other: Self) {
        let is_consecutive = match (&self.tags, &other.tags) {
            (Tags::Consecutive { source, first }, Tags::Consecutive { source: same, first: next }) => {
                source == same && first + self.len() as u64 == *next
            }
            _ => false,
        };
        if !is_consecutive {
            self.listed_tags().append(other.listed_tags());
        }
        self.items.append(&mut other.items);
    }

    /// Removes and returns the first `count` items.
    #[inline]
    pub(crate) fn split_front(&mut self, count: usize) -> Self {
        if count >= self.len() {
            return mem::take(self);
        }
        let tags = match &mut self.tags {
            Tags::Consecutive { source, first } => {
                Tags::Consecutive { source: *source, first: mem::replace(first, *first + count as u64) }
            }
            Tags::Places(places) => Tags::Places(places.drain(..count).collect()),
            Tags::Listed(tags) => Tags::Listed(tags.drain(..count).collect()),
        };
        Self { items: self.items.drain(..count).collect(), tags }
    }

    /// Applies user code to each item. Items that it removes are acked. Its errors and panics go to `fail`.
    #[inline]
    pub(crate) fn apply<U>(
        self,
        mut code: impl FnMut(T) -> Result<Option<U>, Exit>,
        mut fail: impl FnMut(Tag, Exit),
    ) -> Batch<U> {
        let (count, Self { items, mut tags }) = (self.len(), self);
        let mut removed = Vec::new();
        let apply = |(index, input)| match catch(|| code(input)).flatten() {
            Ok(Some(output)) => Some(output),
            removal => {
                removed.push((index, removal.err()));
                None
            }
        };
        // In this form the outputs reuse the memory of the inputs, if they fit.
        let outputs: Vec<U> = Vec::from(items).into_iter().enumerate().filter_map(apply).collect();
        if !removed.is_empty() {
            tags = tags.without(count, removed, &mut fail);
        }
        Batch { items: outputs.into(), tags }
    }

    /// Passes each item to user code, in a finite flow. Its panics go to `fail`.
    #[inline]
    pub(crate) fn consume<S>(
        self,
        state: &mut S,
        code: &impl Fn(&mut S, T),
        mut fail: impl FnMut(Tag, Exit),
    ) {
        let (count, mut inputs, mut failed) = (self.len(), Vec::from(self.items).into_iter(), Vec::new());
        while let Err(cause) = catch(|| consume_all(&mut inputs, state, code)) {
            failed.push((count - inputs.len() - 1, Some(cause)));
        }
        if !failed.is_empty() {
            self.tags.without(count, failed, &mut fail);
        }
    }

    /// Acks all items, and returns them.
    #[inline]
    pub(crate) fn ack(self) -> VecDeque<T> {
        if let Tags::Listed(tags) = self.tags {
            for tag in tags {
                tag.ack.ack();
            }
        }
        self.items
    }

    /// Removes the first item.
    #[inline]
    pub(crate) fn pop(&mut self) -> Option<(T, Tag)> {
        let item = self.items.pop_front()?;
        Some((item, self.tags.pop()))
    }

    #[inline]
    pub(crate) fn len(&self) -> usize {
        self.items.len()
    }

    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// The number of items, with those of lists counted singly.
    pub(crate) fn weight(&self) -> usize {
        match &self.tags {
            Tags::Consecutive { .. } | Tags::Places(_) => self.len(),
            Tags::Listed(tags) => tags.iter().map(Tag::weight).sum(),
        }
    }

    /// Copies the items. Each is acked when both copies are.
    pub(crate) fn share(&self) -> Self
    where
        T: Clone,
    {
        let items = self.items.clone();
        let tags = match &self.tags {
            Tags::Consecutive { source, first } => Tags::Consecutive { source: *source, first: *first },
            Tags::Places(places) => Tags::Places(places.clone()),
            Tags::Listed(tags) => Tags::Listed(tags.iter().map(Tag::share).collect()),
        };
        Self { items, tags }
    }

    #[inline]
    fn listed_tags(&mut self) -> &mut VecDeque<Tag> {
        if !matches!(self.tags, Tags::Listed(_)) {
            self.tags.list(self.len(), self.items.capacity());
        }
        match &mut self.tags {
            Tags::Listed(tags) => tags,
            _ => unreachable!("the tags were just listed"),
        }
    }
}

/// A function of its own, so that the compiler knows that its arguments do not alias.
#[inline(never)]
fn consume_all<T, S>(inputs: &mut vec::IntoIter<T>, state: &mut S, code: &impl Fn(&mut S, T)) {
    for input in inputs {
        code(state, input);
    }
}

impl<T> Iterator for Batch<T> {
    type Item = (T, Tag);

    #[inline]
    fn next(&mut self) -> Option<(T, Tag)> {
        self.pop()
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.len(), Some(self.len()))
    }
}

impl<T> FromIterator<(T, Tag)> for Batch<T> {
    fn from_iter<I: IntoIterator<Item = (T, Tag)>>(pairs: I) -> Self {
        let (items, tags) = pairs.into_iter().unzip();
        Self { items, tags: Tags::Listed(tags) }
    }
}

impl Tags {
    #[inline]
    fn pop(&mut self) -> Tag {
        match self {
            Tags::Consecutive { source, first } => {
                Tag::new(Place::numbered(*source, mem::replace(first, *first + 1)), Ack::default())
            }
            Tags::Places(places) => {
                Tag::new(places.pop_front().expect("each item has a place"), Ack::default())
            }
            Tags::Listed(tags) => tags.pop_front().expect("each item has a tag"),
        }
    }

    /// Turns the tags of `count` items into a list.
    fn list(&mut self, count: usize, capacity: usize) {
        // Items without a size have an unlimited capacity.
        let mut tags = VecDeque::with_capacity(if capacity == usize::MAX { count } else { capacity });
        tags.extend((0..count).map(|_| self.pop()));
        *self = Tags::Listed(tags);
    }

    /// Settles and removes the tags at the given indices, which are sorted.
    fn without(
        mut self,
        count: usize,
        removed: Vec<(usize, Option<Exit>)>,
        fail: &mut dyn FnMut(Tag, Exit),
    ) -> Tags {
        let mut kept = VecDeque::with_capacity(count - removed.len());
        let mut removed = removed.into_iter().peekable();
        for index in 0..count {
            let tag = self.pop();
            match removed.next_if(|(at, _)| *at == index) {
                None => kept.push_back(tag),
                Some((_, None)) => tag.ack.ack(),
                Some((_, Some(cause))) => fail(tag, cause),
            }
        }
        Tags::Listed(kept)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offsets<T>(batch: Batch<T>) -> Vec<(T, u64)> {
        batch.map(|(item, tag)| (item, tag.place.offset)).collect()
    }

    #[test]
    fn items_keep_their_offsets_when_batches_are_split_and_joined() {
        let mut batch = Batch::numbered(vec!['a', 'b', 'c', 'd'], 0, 1);
        let (mut first, second) = (batch.split_front(1), batch.split_front(1));
        first.append(second);
        assert!(matches!(first.tags, Tags::Consecutive { .. }));
        batch.append(first);
        assert_eq!(offsets(batch), [('c', 3), ('d', 4), ('a', 1), ('b', 2)]);
    }

    #[test]
    fn errors_and_panics_remove_only_their_item() {
        let code = |number: u64| match number {
            2 => Ok(None),
            3 => Err(Exit::Timeout),
            4 => panic!("four"),
            _ => Ok(Some(10 * number)),
        };
        let mut failed = Vec::new();
        let batch = Batch::numbered(vec![1, 2, 3, 4, 5], 0, 1);
        let batch = batch.apply(code, |tag, _| failed.push(tag.place.offset));
        assert_eq!((offsets(batch), failed), (vec![(10, 1), (50, 5)], vec![3, 4]));
    }
}
