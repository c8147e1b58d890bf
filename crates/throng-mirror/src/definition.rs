//! What a mirror was built with, and what tells one program's row functions from another's (U84).

use std::{
    any::TypeId,
    env, fs,
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
};

use throng_durable::{__private::random_u64, Store};
use throng_runtime::__private::{has_new_defaults, warn_of_earlier_default};

use crate::{rows::Source, schema::Schema};

/// It has at least one source.
pub(crate) struct Definition {
    pub(crate) name: Arc<str>,
    pub(crate) store: Store,
    pub(crate) schema: Arc<Schema>,
    pub(crate) sources: Vec<Source>,
    pub(crate) version: u32,
    /// Two definitions with the same number give the same rows.
    pub(crate) program: u64,
}

/// The row functions of a mirror. Within one executable, the type of a function tells its code.
#[derive(Default)]
pub(crate) struct Functions {
    types: Vec<TypeId>,
    /// What a closure has captured, such as a setting, may differ at each start.
    has_captures: bool,
}

impl Definition {
    /// A file with other versions is compared (U84).
    pub(crate) fn versions(&self) -> Vec<u32> {
        self.sources.iter().map(|source| source.followed.version).chain([self.version]).collect()
    }

    /// The first source that follows the same `Durable`.
    pub(crate) fn durable_of(&self, source: usize) -> usize {
        let name = &self.sources[source].followed.name;
        self.sources.iter().position(|other| other.followed.name == *name).unwrap_or(source)
    }

    /// The sources whose changes a query of these tables has to see. If there is none, it waits for all.
    pub(crate) fn sources_of(&self, tables: &[usize]) -> Vec<usize> {
        let is_read = |name: &String| tables.iter().any(|table| self.schema.tables[*table].name == *name);
        let may_fill =
            |source: &usize| self.sources[*source].tables.as_ref().is_none_or(|own| own.iter().any(is_read));
        let all = 0..self.sources.len();
        let sources = Vec::from_iter(all.clone().filter(may_fill));
        if sources.is_empty() { all.collect() } else { sources }
    }

    /// Whether one commit of this source's processes can change several of the values that are read.
    pub(crate) fn has_wide_commits(&self, source: usize) -> bool {
        let followed = &self.sources[source].followed;
        followed.has_items()
            || self.sources.iter().filter(|other| other.followed.name == followed.name).count() > 1
    }

    /// Fails under the new defaults, and otherwise warns.
    pub(crate) fn refuse_or_warn(&self, difference: &str, cause: String) -> Result<(), String> {
        let node = self.store.node();
        if has_new_defaults(node) {
            return Err(cause);
        }
        warn_of_earlier_default(node, difference, &cause);
        Ok(())
    }
}

impl Functions {
    pub(crate) fn add<F: 'static>(&mut self, function: &F) {
        self.types.push(TypeId::of::<F>());
        self.has_captures |= size_of_val(function) > 0;
    }

    /// It is random if nothing tells whether an earlier start had the same functions.
    pub(crate) fn program(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.types.hash(&mut hasher);
        if self.has_captures || hash_executable(&mut hasher).is_none() {
            random_u64()
        } else {
            hasher.finish()
        }
    }
}

/// The link in `/proc` leads to the running file even after a deploy has replaced it. Images give all files
/// one time of modification, but no tool can set the time of the last change.
fn hash_executable(hasher: &mut DefaultHasher) -> Option<()> {
    let file = fs::metadata("/proc/self/exe").or_else(|_| fs::metadata(env::current_exe()?)).ok()?;
    (file.len(), file.modified().ok()?).hash(hasher);
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt;
        (file.ino(), file.ctime(), file.ctime_nsec()).hash(hasher);
    }
    Some(())
}
