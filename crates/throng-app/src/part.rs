//! Parts: values that an application opens once, in the order in which they need each other.

use std::{
    any::{Any, TypeId, type_name},
    collections::HashMap,
    error::Error,
    fmt,
    ops::Deref,
    sync::Arc,
};

use serde::{Serialize, de::DeserializeOwned};
use throng_cluster::Cluster;
use throng_config::Secret;
use throng_durable::{Durable, Persist, Store};
use throng_jobs::Jobs;
use throng_pubsub::{History, Presence, PubSub};
use throng_runtime::{ChildSpec, IntoChild, Node, Supervisor};
use throng_web::Tokens;

use crate::{assembly::Foundation, settings::Settings};

pub(crate) const NO_STORE: &str = "the application has no store: remove `.without_store()` from the `App`";

/// Why a part cannot be opened, or a command has failed.
pub type AppError = Box<dyn Error + Send + Sync>;

/// A handle of which each node of an [`App`](crate::App) has one. It is opened because something needs it.
///
/// `#[derive(Part)]` makes a part of a struct whose fields are parts. For other types:
///
/// ```
/// use throng::app::{AppError, Part, Parts};
///
/// #[derive(Clone)]
/// struct Links {
///     site: String,
/// }
///
/// impl Part for Links {
///     fn open(parts: &mut Parts) -> Result<Links, AppError> {
///         Ok(Links { site: parts.url().to_owned() })
///     }
/// }
/// ```
#[diagnostic::on_unimplemented(
    message = "the application does not know how to open `{Self}`",
    note = "for a struct of parts, add `#[derive(Clone, Part)]`",
    note = "for a record or a durable process, name its handle: `Records<{Self}>` or `Durable<{Self}>`",
    note = "for any other value, wrap it in a type of your own, and write `impl Part` for that"
)]
pub trait Part: Clone + Send + Sync + 'static {
    /// Builds the handle. Tests, `check-config` and `check-data` call this too, so connections and other
    /// effects belong in a [child](Parts::supervise).
    ///
    /// # Errors
    ///
    /// An error ends the start of the program.
    fn open(parts: &mut Parts) -> Result<Self, AppError>;
}

/// The parts of one node, while they are opened.
pub struct Parts {
    pub(crate) values: Values,
    pub(crate) tree: ChildSpec<Supervisor>,
    /// What has to be opened when no other part is being opened.
    pub(crate) deferred: Vec<Deferred>,
    /// The type of the durable processes of each name.
    durable_types: HashMap<&'static str, &'static str>,
    definitions: Definitions,
    opening: Vec<(TypeId, &'static str)>,
    foundation: Foundation,
    pub(crate) settings: Arc<Settings>,
    url: String,
}

pub(crate) type Deferred = fn(&mut Parts) -> Result<(), AppError>;
type Definition<P> = Box<dyn FnOnce(&mut Parts) -> Result<P, AppError>>;

/// How to open the parts that their type alone does not describe, such as a table with its name.
#[derive(Default)]
pub(crate) struct Definitions(HashMap<TypeId, Box<dyn Any>>);

impl Definitions {
    /// Returns whether this is the first definition of its type.
    pub(crate) fn insert<P: 'static>(&mut self, definition: Definition<P>) -> bool {
        self.0.insert(TypeId::of::<P>(), Box::new(definition)).is_none()
    }
}

/// The history that the part `PubSub` gets.
#[derive(Clone)]
pub(crate) struct TopicHistory(pub(crate) History);

/// One value of each type.
#[derive(Default)]
pub(crate) struct Values(HashMap<TypeId, Box<dyn Any + Send + Sync>>);

impl Values {
    pub(crate) fn get<P: Clone + 'static>(&self) -> Option<P> {
        self.0.get(&TypeId::of::<P>())?.downcast_ref().cloned()
    }

    pub(crate) fn insert<P: Send + Sync + 'static>(&mut self, part: P) {
        self.0.insert(TypeId::of::<P>(), Box::new(part));
    }
}

impl Parts {
    pub(crate) fn new(
        values: Values,
        definitions: Definitions,
        tree: ChildSpec<Supervisor>,
        foundation: &Foundation,
        settings: &Arc<Settings>,
    ) -> Parts {
        Parts {
            values,
            tree,
            deferred: Vec::new(),
            durable_types: HashMap::new(),
            definitions,
            opening: Vec::new(),
            foundation: foundation.clone(),
            settings: settings.clone(),
            url: settings.web.public_url(),
        }
    }

    /// Returns the part of this type, and opens it the first time.
    ///
    /// # Errors
    ///
    /// If its [`open`](Part::open) fails, or needs this part itself.
    pub fn get<P: Part>(&mut self) -> Result<P, AppError> {
        if let Some(part) = self.values.get() {
            return Ok(part);
        }
        self.begin(TypeId::of::<P>(), type_name::<P>())?;
        let opened = P::open(self);
        self.opening.pop();
        let part = opened.map_err(|cause| OpenError { part: type_name::<P>(), cause })?;
        self.values.insert(part.clone());
        Ok(part)
    }

    /// Adds a child to the supervision tree. It starts after the parts that were opened so far.
    pub fn supervise(&mut self, child: impl IntoChild) {
        self.tree = self.tree.clone().child(child);
    }

    /// Distributes and supervises durable processes that were built by hand.
    ///
    /// # Panics
    ///
    /// If they are distributed already.
    pub fn host<S, K>(&mut self, mut durable: Durable<S, K>) -> Durable<S, K>
    where
        S: Persist,
        K: Serialize + DeserializeOwned + 'static,
    {
        if let Some(cluster) = self.cluster() {
            durable = durable.distributed(cluster);
        }
        self.supervise(&durable);
        durable
    }

    /// The cluster. A test on one node, `check-config` and `check-data` have none.
    pub fn cluster(&self) -> Option<&Cluster> {
        self.foundation.cluster.as_ref()
    }

    /// The address that users open, without a final slash.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// The setting `mail_url`, for the application's mailer. It has a password.
    pub fn mail_url(&self) -> Option<&Secret> {
        self.settings.mail_url.as_ref()
    }

    /// Refuses a second type of process under one name in the store.
    pub(crate) fn claim_stored_name<S>(&mut self, name: &'static str) -> Result<(), AppError> {
        match self.durable_types.insert(name, type_name::<S>()) {
            Some(other) => Err(format!(
                "`{other}` is stored as {name:?} too: rename the newer `#[record]` or `#[durable]`"
            )
            .into()),
            None => Ok(()),
        }
    }

    /// Opens a part by its definition. `line` is the call of `App` that defines it.
    pub(crate) fn open_defined<P: 'static>(&mut self, line: &str) -> Result<P, AppError> {
        let Some(definition) = self.definitions.0.remove(&TypeId::of::<P>()) else {
            return Err(format!("it has no name yet: add `{line}` to the `App`").into());
        };
        let open = definition.downcast::<Definition<P>>().expect("its key is the type of its part");
        open(self)
    }

    fn begin(&mut self, id: TypeId, name: &'static str) -> Result<(), AppError> {
        if self.opening.iter().any(|(other, _)| *other == id) {
            return Err(format!("it needs `{name}`, which needs it: ask only for the parts it uses").into());
        }
        self.opening.push((id, name));
        Ok(())
    }
}

impl fmt::Debug for Parts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Parts").finish_non_exhaustive()
    }
}

#[derive(Debug, thiserror::Error)]
#[error("cannot open `{part}`: {cause}")]
struct OpenError {
    part: &'static str,
    cause: AppError,
}

/// The section `[app]` of the settings, whose type [`App::settings`](crate::App::settings) names.
#[derive(Debug)]
pub struct Config<T>(Arc<T>);

impl<T> Config<T> {
    /// Settings that a test can [provide](crate::App::provide).
    pub fn new(settings: T) -> Config<T> {
        Config(Arc::new(settings))
    }
}

impl<T> Clone for Config<T> {
    fn clone(&self) -> Self {
        Config(self.0.clone())
    }
}

impl<T> Deref for Config<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: Send + Sync + 'static> Part for Config<T> {
    fn open(_: &mut Parts) -> Result<Self, AppError> {
        Err(format!("these settings are not read: add `.settings::<{}>()` to the `App`", type_name::<T>())
            .into())
    }
}

impl Part for Store {
    fn open(parts: &mut Parts) -> Result<Self, AppError> {
        Ok(parts.foundation.store.clone().ok_or(NO_STORE)?)
    }
}

impl Part for Node {
    fn open(parts: &mut Parts) -> Result<Self, AppError> {
        Ok(parts.foundation.node.clone())
    }
}

impl Part for Jobs {
    fn open(parts: &mut Parts) -> Result<Self, AppError> {
        Ok(Jobs::new(&parts.get()?))
    }
}

impl Part for PubSub {
    fn open(parts: &mut Parts) -> Result<Self, AppError> {
        let pubsub = match parts.cluster() {
            Some(cluster) => PubSub::over(cluster.clone()).with_routing(),
            None => PubSub::new(),
        };
        let Some(TopicHistory(history)) = parts.values.get() else { return Ok(pubsub) };
        parts.supervise(&history);
        Ok(pubsub.with_history(&history))
    }
}

impl Part for Presence {
    fn open(parts: &mut Parts) -> Result<Self, AppError> {
        let pubsub = parts.get()?;
        let presence = Presence::new(parts.settings.name, &pubsub);
        parts.supervise(&presence);
        Ok(presence)
    }
}

impl Part for Arc<Tokens> {
    fn open(parts: &mut Parts) -> Result<Self, AppError> {
        let key = parts.settings.web.secret_key.as_ref();
        let key = key.ok_or("tokens need a key: set `web.secret_key` to a result of `throng secret`")?;
        Ok(Arc::new(Tokens::new(key.expose())?))
    }
}

impl Part for () {
    fn open(_: &mut Parts) -> Result<Self, AppError> {
        Ok(())
    }
}

impl<A: Part, B: Part> Part for (A, B) {
    fn open(parts: &mut Parts) -> Result<Self, AppError> {
        Ok((parts.get()?, parts.get()?))
    }
}
