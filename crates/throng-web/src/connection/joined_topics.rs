//! The topics of one connection, found by name or by channel (pure).

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
};

use throng_runtime::__private::SmallMap;

use super::ChannelId;

/// The most topics that are searched one by one for a channel.
const SEARCHED_MAX: usize = 8;

/// A value that names its channel. It has the id as a field, because a pair of both would need more memory.
pub(super) trait OfChannel {
    fn channel(&self) -> ChannelId;
}

/// The joined topics with a value `T` for each, and a summary of those that were left.
#[derive(Debug)]
pub(super) struct JoinedTopics<T> {
    by_name: SmallMap<Arc<str>, T>,
    /// Only a connection with many topics has this index.
    #[allow(clippy::box_collection, reason = "it is seldom there, and would make every connection larger")]
    names: Option<Box<BTreeMap<ChannelId, Arc<str>>>>,
    /// A Bloom filter of the topics that were removed.
    left: u64,
}

impl<T: OfChannel> JoinedTopics<T> {
    pub(super) fn new() -> Self {
        JoinedTopics { by_name: SmallMap::default(), names: None, left: 0 }
    }

    /// Adds a topic that is not joined.
    pub(super) fn insert(&mut self, name: Arc<str>, value: T) {
        if self.names.is_none() && self.len() >= SEARCHED_MAX {
            let entries: Vec<_> = std::mem::take(&mut self.by_name).into_iter().collect();
            self.names = Some(Box::default());
            for (name, value) in entries {
                self.insert(name, value);
            }
        }
        if let Some(names) = &mut self.names {
            names.insert(value.channel(), name.clone());
        }
        self.by_name.insert(name, value);
    }

    pub(super) fn remove(&mut self, name: &Arc<str>) -> Option<T> {
        let value = self.by_name.remove(name)?;
        self.note_removal(name, value.channel());
        Some(value)
    }

    /// Removes the topic of a channel, if it still has one.
    pub(super) fn remove_channel(&mut self, channel: ChannelId) -> Option<(Arc<str>, T)> {
        let (name, value) = match &self.names {
            Some(names) => {
                names.get(&channel).and_then(|name| Some((name.clone(), self.by_name.remove(name)?)))
            }
            None => self.by_name.take_where(|value| value.channel() == channel),
        }?;
        self.note_removal(&name, channel);
        Some((name, value))
    }

    pub(super) fn get_mut(&mut self, name: &Arc<str>) -> Option<&mut T> {
        self.by_name.get_mut(name)
    }

    pub(super) fn of_channel(&mut self, channel: ChannelId) -> Option<&mut T> {
        match &self.names {
            Some(names) => self.by_name.get_mut(names.get(&channel)?),
            None => self.by_name.values_mut().find(|value| value.channel() == channel),
        }
    }

    pub(super) fn get(&self, name: &Arc<str>) -> Option<&T> {
        self.by_name.get(name)
    }

    pub(super) fn len(&self) -> usize {
        self.by_name.len()
    }

    /// True for every topic that was removed, and for some others once many were.
    pub(super) fn may_have_left(&self, name: &str) -> bool {
        self.left != 0 && bits(name) & !self.left == 0
    }

    fn note_removal(&mut self, name: &str, channel: ChannelId) {
        self.left |= bits(name);
        if self.by_name.is_empty() {
            self.names = None;
        } else if let Some(names) = &mut self.names {
            names.remove(&channel);
        }
    }
}

/// The two bits of a topic in the Bloom filter.
fn bits(name: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    name.hash(&mut hasher);
    let hash = hasher.finish();
    1 << (hash % 64) | 1 << (hash / 64 % 64)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    impl OfChannel for ChannelId {
        fn channel(&self) -> ChannelId {
            *self
        }
    }

    proptest! {
        #[test]
        fn topics_are_found_by_name_and_by_channel_and_none_that_was_left_is_forgotten(
            steps in prop::collection::vec((0..24_u8, any::<bool>()), 0..200)
        ) {
            let (mut topics, mut model, mut left) = (JoinedTopics::new(), BTreeMap::new(), BTreeSet::new());
            for (step, (topic, by_name)) in (0..).zip(steps) {
                let name: Arc<str> = format!("room:{topic}").into();
                if let Some(channel) = model.remove(&name) {
                    if by_name {
                        prop_assert_eq!(topics.remove(&name), Some(channel));
                    } else {
                        prop_assert_eq!(topics.remove_channel(channel), Some((name.clone(), channel)));
                    }
                    prop_assert!(topics.of_channel(channel).is_none() && topics.get(&name).is_none());
                    left.insert(name);
                } else {
                    topics.insert(name.clone(), ChannelId(step));
                    model.insert(name, ChannelId(step));
                }
                prop_assert_eq!(topics.len(), model.len());
                prop_assert!(topics.names.as_ref().is_none_or(|names| names.len() == model.len()));
                for (name, channel) in &model {
                    prop_assert_eq!(topics.of_channel(*channel).copied(), topics.get(name).copied());
                }
                prop_assert!(left.iter().all(|name| topics.may_have_left(name)));
            }
        }
    }
}
