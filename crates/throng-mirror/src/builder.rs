//! Defines a mirror.

use std::{fmt, path::Path, sync::Arc};

use serde::de::DeserializeOwned;
use throng_durable::{
    __private::Followed,
    Durable, Persist,
    queries::{Collection, Storable},
};

use crate::{
    Mirror,
    definition::{Definition, Functions},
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
    functions: Functions,
}

/// Why a [`MirrorBuilder`] gives no mirror, or why queries do not fit one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid mirror {mirror:?}: {cause}")]
pub struct MirrorError {
    pub(crate) mirror: String,
    pub(crate) cause: String,
}

impl MirrorBuilder {
    pub(crate) fn new(name: &str, schema: &str) -> MirrorBuilder {
        MirrorBuilder {
            name: name.to_owned(),
            schema: schema.to_owned(),
            version: 1,
            sources: Vec::new(),
            functions: Functions::default(),
        }
    }

    /// Gives rows to each stored state of a `Durable`. States are migrated in memory.
    pub fn states<S: Persist, K: DeserializeOwned>(
        mut self,
        durable: &Durable<S, K>,
        insert: impl Fn(&K, &S::State, &mut Rows) + Send + Sync + 'static,
    ) -> Self {
        self.functions.add(&insert);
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
        self.functions.add(&insert);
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
    /// Another executable does that anyway. Raise it only if the same executable gives other rows, as when a
    /// function reads a static variable.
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
        let MirrorBuilder { name, schema, version, sources, functions } = self;
        let is_plain = name.bytes().all(|letter| letter.is_ascii_alphanumeric() || b"-_".contains(&letter));
        if !is_plain || !(1..=NAME_BYTES_MAX).contains(&name.len()) {
            return Err(format!("a name has 1 to {NAME_BYTES_MAX} letters, digits, `-` and `_`"));
        }
        let schema = Arc::new(Schema::check(&schema).map_err(|error| error.to_string())?);
        let first = &sources.first().ok_or("it has no source: add `states` or `items`")?.followed;
        if let Some(other) = sources.iter().find(|source| !source.followed.has_store_of(first)) {
            return Err(format!("{first} and {} are in different stores", other.followed));
        }
        Ok(Definition {
            name: name.into(),
            store: first.store.clone(),
            schema,
            sources,
            version,
            program: functions.program(),
        })
    }
}

impl fmt::Debug for MirrorBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("MirrorBuilder").field(&self.name).finish()
    }
}
