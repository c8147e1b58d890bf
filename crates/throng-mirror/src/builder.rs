//! Defines a mirror.

use std::{fmt, path::Path, sync::Arc};

use serde::de::DeserializeOwned;
use throng_durable::{
    __private::Followed,
    Durable, Persist, Store,
    queries::{Collection, Storable},
};

use crate::{
    Mirror,
    rows::{Rows, Source},
    schema::Schema,
};

const NAME_BYTES_MAX: usize = 64;

/// The tables of a [`Mirror`], and the functions that give their rows.
///
/// A function gets one state or item, and inserts any number of rows. It has to be pure: it uses no clock,
/// and no other state.
#[must_use = "a mirror does nothing until it is built and supervised"]
pub struct MirrorBuilder {
    name: String,
    schema: String,
    version: u32,
    sources: Vec<Source>,
}

/// Why a [`MirrorBuilder`] gives no mirror.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid mirror {mirror:?}: {cause}")]
pub struct MirrorError {
    mirror: String,
    cause: String,
}

/// What a mirror was built with. It has at least one source.
pub(crate) struct Definition {
    pub(crate) name: Arc<str>,
    pub(crate) store: Store,
    pub(crate) schema: Arc<Schema>,
    pub(crate) sources: Vec<Source>,
    version: u32,
}

impl MirrorBuilder {
    pub(crate) fn new(name: &str, schema: &str) -> MirrorBuilder {
        MirrorBuilder { name: name.to_owned(), schema: schema.to_owned(), version: 1, sources: Vec::new() }
    }

    /// Gives rows to each stored state of a `Durable`. States are migrated in memory.
    pub fn states<S: Persist, K: DeserializeOwned>(
        mut self,
        durable: &Durable<S, K>,
        insert: impl Fn(&K, &S::State, &mut Rows) + Send + Sync + 'static,
    ) -> Self {
        self.sources.push(Source {
            followed: Followed::states(durable),
            function: Box::new(move |value, rows| {
                value.to_state::<S, K>().map(|(key, state)| insert(&key, &state, rows))
            }),
        });
        self
    }

    /// Gives rows to each item of a collection. The function gets the keys of the process and of the item.
    pub fn items<S: Persist, K: DeserializeOwned, I: Storable, V: Storable>(
        mut self,
        durable: &Durable<S, K>,
        collection: &Collection<S, I, V>,
        insert: impl Fn(&K, &I, &V, &mut Rows) + Send + Sync + 'static,
    ) -> Self {
        self.sources.push(Source {
            followed: Followed::items(durable, collection),
            function: Box::new(move |value, rows| {
                value.to_item().map(|(key, item_key, item)| insert(&key, &item_key, &item, rows))
            }),
        });
        self
    }

    /// After a start with another version, queries wait until all rows are computed again. Default: 1.
    ///
    /// Each start does that in the background anyway, and makes queries wait from the first row that differs.
    /// Raise the version if a changed function affects only rare rows, and no query may see the old ones.
    pub fn version(mut self, version: u32) -> Self {
        self.version = version;
        self
    }

    /// Builds the mirror, whose file will be in this folder. It touches no file before it is supervised.
    ///
    /// The mirror is in memory if its store is, in a simulated cluster, and under a paused clock.
    ///
    /// # Errors
    ///
    /// The name or the schema is invalid, or the mirror has no source, or sources of several stores.
    pub fn build(self, folder: impl AsRef<Path>) -> Result<Mirror, MirrorError> {
        let mirror = self.name.clone();
        let definition = self.check().map_err(|cause| MirrorError { mirror, cause })?;
        Ok(Mirror::new(definition, folder.as_ref()))
    }

    fn check(self) -> Result<Definition, String> {
        let MirrorBuilder { name, schema, version, sources } = self;
        let is_plain = name.bytes().all(|letter| letter.is_ascii_alphanumeric() || b"-_".contains(&letter));
        if !is_plain || !(1..=NAME_BYTES_MAX).contains(&name.len()) {
            return Err(format!("a name has 1 to {NAME_BYTES_MAX} letters, digits, `-` and `_`"));
        }
        let schema = Arc::new(Schema::check(&schema).map_err(|error| error.to_string())?);
        let first = &sources.first().ok_or("it has no source: add `states` or `items`")?.followed;
        if let Some(other) = sources.iter().find(|source| !source.followed.has_store_of(first)) {
            return Err(format!("{first} and {} are in different stores", other.followed));
        }
        Ok(Definition { name: name.into(), store: first.store.clone(), schema, sources, version })
    }
}

impl fmt::Debug for MirrorBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("MirrorBuilder").field(&self.name).finish()
    }
}

impl Definition {
    /// A file with another layout is replaced (U85).
    pub(crate) fn layout(&self) -> Vec<String> {
        self.sources
            .iter()
            .map(|source| source.followed.to_string())
            .chain([self.schema.sql.clone()])
            .collect()
    }

    /// A file with other versions is compared (U84).
    pub(crate) fn versions(&self) -> Vec<u32> {
        self.sources.iter().map(|source| source.followed.version).chain([self.version]).collect()
    }
}
