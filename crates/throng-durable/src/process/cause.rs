//! The cause of a handler's run, from which the ids of its effects follow (H29). Pure.
//!
//! A restored backup repeats timers, messages and events, and callers repeat their requests. With these ids,
//! another service can recognise the repeated effects. The hashes are a stored format.

use std::{collections::BTreeMap, hash::Hasher};

use siphasher::sip128::{Hasher128, SipHasher24};

use crate::format::MessageId;

pub(crate) struct Cause {
    id: MessageId,
    /// How many effects have had each description.
    counts: BTreeMap<MessageId, u64>,
}

impl Cause {
    pub(crate) fn new(id: MessageId) -> Cause {
        Cause { id, counts: BTreeMap::new() }
    }

    /// A cause that these parts identify in its store.
    pub(crate) fn named(parts: &[&[u8]]) -> Cause {
        Cause::new(hash(MessageId(0, 0), parts))
    }

    /// The id of its next effect with this description. The order of different effects does not matter.
    pub(crate) fn effect_id(&mut self, description: &[&[u8]]) -> MessageId {
        let id = hash(self.id, description);
        let count = self.counts.entry(id).or_default();
        *count += 1;
        hash(id, &[&count.to_be_bytes()])
    }
}

fn hash(key: MessageId, parts: &[&[u8]]) -> MessageId {
    let mut hasher = SipHasher24::new_with_keys(key.0, key.1);
    for part in parts {
        hasher.write(&(part.len() as u64).to_be_bytes());
        hasher.write(part);
    }
    let hash = hasher.finish128();
    MessageId(hash.h1, hash.h2)
}
