//! Checks what a record's handler has written: its columns, its tenant and its new references (U119, U122).

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;
use serde_json::Value;

use super::tenants;
use crate::{
    erasure::cascade,
    format::{
        ITEMS, ItemKey, StoredState, decode_item,
        references::{Reference, Row, Settle, Target},
    },
    process::{DurableError, OutputGate},
    store::Condition,
};

const CONCURRENT_READS: usize = 64;
const MOVED: &str = "its tenant has changed, but its items and what refers to it would keep the old tenant; \
                     create a record for the new tenant instead";

/// What is checked of a state.
pub(super) struct Contents {
    pub(super) references: Vec<Reference>,
    pub(super) row: Row,
}

/// The references that a handler has added.
#[derive(Default)]
pub(super) struct Added {
    /// Each with the tenant that its target may have.
    references: Vec<(Reference, Option<String>)>,
    /// The message that reads their targets again.
    pub(super) settle: Settle,
}

impl Added {
    /// Fails if a value must not be saved. A `Settle` only removes ids, so nothing that it writes is refused.
    pub(super) fn of(
        gate: &OutputGate,
        before: &Contents,
        after: Contents,
        is_settle: bool,
    ) -> Result<Added, DurableError> {
        if !is_settle {
            check_columns(&after.row, &before.row)?;
        }
        let key = serde_json::from_str(&gate.queue.key).expect("a key is JSON");
        let tenant = tenants::of(&after.row, &[&key]);
        let earlier_tenant = tenants::of(&before.row, &[&key]);
        let has_moved = !is_settle && earlier_tenant != tenant;
        // A new field has a blank default, which has yet to be filled.
        if has_moved && earlier_tenant.is_some_and(|tenant| !tenant.is_empty()) && has_dependants(gate) {
            return Err(DurableError::unstorable("the state", MOVED));
        }

        let mut added = Added::default();
        let earlier =
            BTreeSet::from_iter(before.references.iter().map(|found| (found.field.name, &found.target)));
        let is_new = |found: &Reference| has_moved || !earlier.contains(&(found.field.name, &found.target));
        added.extend(after.references.into_iter().filter(is_new), &after.row, tenant.as_ref());
        if !is_settle && !gate.namespace.server.relations.collections.is_empty() {
            added.add_written_items(gate, &key, tenant.as_ref())?;
        }
        Ok(added)
    }

    /// Whether a reference has a tenant to compare. Then a cast or a timer reads the targets too.
    pub(super) fn has_tenant(&self) -> bool {
        self.references.iter().any(|(_, tenant)| tenant.is_some())
    }

    /// Fails for a target of another tenant. A missing target fails only a call; otherwise `settle` follows.
    pub(super) fn check_targets(&self, states: &States, is_call: bool) -> Result<(), DurableError> {
        for (Reference { field, target }, tenant) in &self.references {
            let is_allowed = match (states.get(target), tenant) {
                (None, _) => !is_call,
                (Some(_), None) => true,
                (Some((StoredState { version, bytes }, _)), Some(tenant)) => {
                    let unreadable =
                        |cause| format!("the target of `{}` cannot be read: {cause}", field.name);
                    let row = (field.row_of_target)(*version, bytes)
                        .map_err(|cause| DurableError::unstorable("the state", unreadable(cause)))?;
                    tenants::of(&row, &[&target.1.as_str().into()]).is_none_or(|other| other == *tenant)
                }
            };
            if !is_allowed {
                return Err(DurableError::MissingTarget { field: field.name.into() });
            }
        }
        Ok(())
    }

    /// All references of a written item count as new, because the earlier item was not read.
    fn add_written_items(
        &mut self,
        gate: &OutputGate,
        record_key: &Value,
        tenant: Option<&String>,
    ) -> Result<(), DurableError> {
        let unstorable = |cause: String| DurableError::unstorable("an item", cause);
        let writes = gate.lock().session.turn.as_ref().map(|turn| turn.writes_to(&ITEMS)).unwrap_or_default();
        for (key, stored) in &writes {
            let (Some(key), Some(stored)) = (ItemKey::decode(key), stored) else { continue };
            let Some(relations) = gate.namespace.server.relations.collection(key.collection) else {
                continue;
            };
            let item =
                decode_item(stored).and_then(|item| (relations.check)(key.item, item)).map_err(unstorable)?;
            check_columns(&item.row, &Row::default())?;
            let own_tenant = tenants::of(&item.row, &[record_key, &item.key]);
            if item.row.tenant.is_some() && tenant.is_some() && own_tenant.as_ref() != tenant {
                let name = key.collection;
                return Err(unstorable(format!(
                    "an item of `{name}` has another tenant than its record; copy the record's"
                )));
            }
            if !item.references.is_empty() {
                self.settle.items.insert((key.collection.to_owned(), key.item.to_vec().into()));
                self.extend(item.references.into_iter(), &item.row, tenant.or(own_tenant.as_ref()));
            }
        }
        Ok(())
    }

    fn extend(&mut self, references: impl Iterator<Item = Reference>, row: &Row, tenant: Option<&String>) {
        for reference in references {
            let is_shared = row.shared_references.contains(&reference.field.name);
            self.settle.targets.insert(reference.target.clone());
            let required_tenant = if is_shared { None } else { tenant.cloned() };
            self.references.push((reference, required_tenant));
        }
    }
}

/// The states of the targets that exist, each with the condition that it is unchanged.
pub(super) type States = BTreeMap<Target, (StoredState, Condition)>;

/// After an error of the store it is `None`, and the message is handled again.
pub(super) async fn read_targets(gate: &OutputGate, targets: &BTreeSet<Target>) -> Option<States> {
    let store = &gate.namespace.store;
    let mut states = States::new();
    for some in Vec::from_iter(targets).chunks(CONCURRENT_READS) {
        let found = try_join_all(some.iter().map(|(name, id)| cascade::read_state(store, name, id))).await;
        let found = found.map_err(|error| gate.fail(error)).ok()?;
        states.extend(some.iter().zip(found).filter_map(|(&target, state)| Some((target.clone(), state?))));
    }
    Some(states)
}

/// A value that was stored before its column became narrower may stay.
fn check_columns(row: &Row, earlier: &Row) -> Result<(), DurableError> {
    match row.misfits.iter().find(|misfit| !earlier.misfits.contains(misfit)) {
        Some(&(field, _)) => Err(DurableError::OutOfRange { field: field.into() }),
        None => Ok(()),
    }
}

fn has_dependants(gate: &OutputGate) -> bool {
    !gate.namespace.server.relations.collections.is_empty() || cascade::has_referrers(&gate.namespace)
}
