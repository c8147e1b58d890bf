//! Defines a mirror.

use std::{any::type_name, fmt, marker::PhantomData, path::Path, sync::Arc};

use serde::de::DeserializeOwned;
use throng_durable::{
    __private::Followed,
    Durable, Persist,
    queries::{Collection, Storable},
    records::{Record, RecordServer, Records},
};

use crate::{
    Mirror,
    definition::{Definition, Functions},
    derived::{KeyColumns, Layout, Owner, Table, Values},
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
    /// The derived tables, or their mistakes.
    derived: Vec<Result<Arc<Layout>, String>>,
    /// The names of the records whose tables have a tenant.
    with_tenants: Vec<&'static str>,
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
            derived: Vec::new(),
            with_tenants: Vec::new(),
            version: 1,
            sources: Vec::new(),
            functions: Functions::default(),
        }
    }

    /// Adds the table of a kind of records. It has their name, the column `id`, and a column for each field.
    ///
    /// ```
    /// use serde::{Deserialize, Serialize};
    /// use throng::mirror::{Mirror, MirrorBuilder, Table};
    /// use throng::records::{Record, Records};
    ///
    /// #[derive(Clone, Serialize, Deserialize, Record, Table)]
    /// #[record("articles")]
    /// struct Article {
    ///     title: String,
    ///     #[table(index)] // adds the table `articles_tags (id, value)`
    ///     tags: Vec<String>,
    /// }
    ///
    /// fn blog(articles: &Records<Article>) -> MirrorBuilder {
    ///     Mirror::builder("blog", "").records(articles)
    /// }
    /// ```
    pub fn records<T: Record<Key: KeyColumns> + Table>(mut self, records: &Records<T>) -> Self {
        let keys = vec![("id".to_owned(), T::Key::sql_types())];
        let owner = Owner { name: T::NAME.to_owned(), keys, needs_tenant: false };
        self.with_tenants.extend(Layout::has_tenant::<T>().then_some(T::NAME));
        let Some(layout) = self.add_layout::<T>(&owner) else { return self };
        self.sources.push(Source {
            followed: Followed::states(records.durable()),
            tables: Some(layout.tables()),
            function: Box::new(move |value, rows| {
                if let (key, Some(record)) = value.to_state::<RecordServer<T>, T::Key>()? {
                    let mut keys = Values::default();
                    keys.add(&key);
                    layout.insert(keys, &record, rows);
                }
                Ok(())
            }),
        });
        self
    }

    /// Adds the table of a record's collection. For the `comments` of an `Article` in `articles`, that is
    /// `articles_comments`, with the columns `article`, `key`, and one for each field of an item.
    pub fn collection<T, K, V>(
        mut self,
        records: &Records<T>,
        items: &Collection<RecordServer<T>, K, V>,
    ) -> Self
    where
        T: Record<Key: KeyColumns> + Table,
        K: Storable + KeyColumns,
        V: Storable + Table,
    {
        let followed = Followed::items(records.durable(), items);
        let owner = Owner {
            name: format!("{}_{}", T::NAME, followed.collection.unwrap_or_default()),
            keys: vec![
                (snake_case(type_name::<T>()), T::Key::sql_types()),
                ("key".to_owned(), K::sql_types()),
            ],
            needs_tenant: Layout::has_tenant::<T>(),
        };
        let Some(layout) = self.add_layout::<V>(&owner) else { return self };
        self.sources.push(Source {
            followed,
            tables: Some(layout.tables()),
            function: Box::new(move |value, rows| {
                let (key, item_key, item) = value.to_item::<T::Key, K, V>()?;
                let mut keys = Values::default();
                keys.add(&key);
                keys.add(&item_key);
                layout.insert(keys, &item, rows);
                Ok(())
            }),
        });
        self
    }

    /// Gives each record rows in the handwritten tables, such as a text index.
    pub fn rows<T: Record>(
        self,
        records: &Records<T>,
        insert: impl Fn(&T::Key, &T, &mut Rows) + Send + Sync + 'static,
    ) -> Self {
        self.states(records.durable(), move |key, state, rows| {
            if let Some(record) = state {
                insert(key, record, rows);
            }
        })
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
            tables: None,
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
            tables: None,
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

    fn add_layout<T: Table + 'static>(&mut self, owner: &Owner) -> Option<Arc<Layout>> {
        self.functions.add(&PhantomData::<T>);
        let layout = Layout::of::<T>(owner).map(Arc::new);
        self.derived.push(layout.clone());
        layout.ok()
    }

    fn check(self) -> Result<Definition, String> {
        let MirrorBuilder { name, schema, derived, with_tenants, version, sources, functions } = self;
        let is_plain = name.bytes().all(|letter| letter.is_ascii_alphanumeric() || b"-_".contains(&letter));
        if !is_plain || !(1..=NAME_BYTES_MAX).contains(&name.len()) {
            return Err(format!("a name has 1 to {NAME_BYTES_MAX} letters, digits, `-` and `_`"));
        }
        // The derived tables come first, because a handwritten index or view may use them.
        let mut sql = String::new();
        for layout in derived {
            let layout = layout?;
            layout.check_references(&with_tenants)?;
            sql += &layout.sql();
        }
        let schema = Arc::new(Schema::check(&(sql + &schema)).map_err(|error| error.to_string())?);
        let first = &sources.first().ok_or("it has no source: add `records`, `states` or `items`")?.followed;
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

/// `line_item` for `shop::LineItem`.
fn snake_case(type_name: &str) -> String {
    let mut name = String::new();
    for letter in type_name.rsplit("::").next().unwrap_or_default().chars() {
        if letter.is_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.extend(letter.to_lowercase());
    }
    name
}
