//! Tells a mistyped or outdated name from a name that has no jobs (H28, H30).

use std::collections::BTreeSet;

use throng_durable::{KeyRange, Store, StoreError};

use crate::{
    JobsError,
    format::{JobRef, Key, RECORDS, key_after_prefix},
    members::Members,
};

/// Checks that a live worker or a stored job has this type.
///
/// # Errors
///
/// None has it, or the store fails.
///
/// # Cancel safety
///
/// It changes no job.
pub async fn expect_known_type(store: &Store, name: &str) -> Result<(), JobsError> {
    let members = Members::read(store).await?;
    let mut known = BTreeSet::new();
    for queue in &members.queues {
        known.extend(members.serving(queue).flat_map(|(_, types)| types.keys().cloned()));
        known.extend(stored_types(store, queue).await?);
    }
    if known.contains(name) {
        return Ok(());
    }
    let hint = nearest_hint(name, known.iter().map(String::as_str));
    Err(JobsError::Invalid(format!("no worker and no stored job has the type {name:?}{hint}")))
}

/// The types of a queue's stored jobs. It reads one entry of each type.
pub(crate) async fn stored_types(store: &Store, queue: &str) -> Result<Vec<String>, StoreError> {
    let mut types = Vec::new();
    let mut rest = KeyRange::prefix(Key::queue(queue));
    while let Some(entry) = store.scan(&RECORDS, rest.clone(), 1).await?.pop() {
        let Some((job, _)) = JobRef::split(&entry.key) else {
            rest = rest.after(entry.key);
            continue;
        };
        rest = rest.after(key_after_prefix(&Key::queue(queue).text(&job.name).0));
        types.push(job.name);
    }
    Ok(types)
}

/// The end of a message, with the known name that is nearest to `name`.
pub(crate) fn nearest_hint<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> String {
    let nearest = known.min_by_key(|known| strsim::osa_distance(name, known));
    nearest.map_or(String::new(), |nearest| format!("; the nearest is {nearest:?}"))
}
