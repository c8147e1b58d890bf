//! Keeps the fields that a later release has added to a stored state (U109).

use std::collections::BTreeSet;

use throng_codec::UnknownFields;
use throng_runtime::__private::{has_new_defaults, warn_limited, warn_of_earlier_default};

use crate::{
    format::StoredState,
    process::{ChangedState, DurableError, OutputGate},
    server::{Persist, check_state_size},
};

/// Remembers what the stored state has beyond `known`, which is its encoding after the load.
pub(super) fn find<S: Persist>(gate: &OutputGate, stored: &[u8], known: &[u8]) {
    let unknown = UnknownFields::find::<S::State>(stored, known, S::REMOVED);
    gate.lock().unknown_fields = unknown.map(Box::new);
}

/// Adds the unknown fields to a state that is about to be saved, and reports those that it loses.
pub(super) fn add<S: Persist>(
    gate: &OutputGate,
    mut stored: StoredState,
) -> Result<ChangedState, DurableError> {
    let known = stored.bytes.clone();
    let unknown = gate.lock().unknown_fields.take();
    match unknown {
        Some(mut unknown) if S::IS_RECORD || has_new_defaults(gate.namespace.node()) => {
            stored.bytes = unknown.add_to(&known).into();
            check_state_size(&stored.bytes)?;
            warn_of_loss(gate, &unknown.take_lost());
            gate.lock().unknown_fields = Some(unknown);
        }
        Some(mut unknown) => {
            warn_of_loss(gate, &unknown.take_lost());
            warn_of_earlier_loss(gate, &unknown.kept());
        }
        None => {}
    }
    Ok(ChangedState { stored, known })
}

fn warn_of_loss(gate: &OutputGate, paths: &BTreeSet<String>) {
    for path in paths {
        let subject = format!("the field `{}` of {:?}", path.escape_debug(), gate.namespace.name);
        let detail = format_args!(
            "{} had it in a list, an enum, or a renamed or skipped field, where it cannot be kept; if the type \
             no longer has the field, list it in `removed`",
            gate.namespace.label(&gate.queue.key)
        );
        warn_limited(&subject, "a saved state has lost a field that this program does not know", &detail);
    }
}

fn warn_of_earlier_loss(gate: &OutputGate, paths: &BTreeSet<String>) {
    for path in paths {
        let difference = format!("the unknown field `{}` of {:?}", path.escape_debug(), gate.namespace.name);
        let detail = "saved states lose it, and the new defaults would keep it; if the type no longer has the \
                      field, list it in `removed`";
        warn_of_earlier_default(gate.namespace.node(), &difference, &detail);
    }
}
