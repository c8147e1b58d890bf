//! Finds an id within a value whose type has none of our derives, which only its `Serialize` shows (U119).

use std::{any::type_name, cell::Cell};

use serde::Serialize;
use throng_codec::stored;
use throng_runtime::__private::warn_limited;

thread_local! {
    static HAS_SERIALIZED_ID: Cell<bool> = const { Cell::new(false) };
}

pub(super) fn note_id() {
    HAS_SERIALIZED_ID.set(true);
}

/// Warns if a field that is no reference has an id. It encodes the field, so only debug builds call it.
pub fn warn_of_nested_ids<Holder>(field: &str, value: &impl Serialize) {
    HAS_SERIALIZED_ID.set(false);
    // The commit reports a value that cannot be encoded.
    drop(stored::encode_plain(value, &mut Vec::new()));
    if HAS_SERIALIZED_ID.get() {
        let advice = "move the id into a field of the record or the item, or accept that with \
                      `#[record(on_delete = keep)]` on this field";
        let subject = format!("{}::{field}", type_name::<Holder>());
        warn_limited(&subject, "a deletion does not follow the id within this field", &advice);
    }
}
