//! Durable processes as parts.

use std::sync::{Arc, OnceLock, Weak};

use serde::{Serialize, de::DeserializeOwned};
use throng_durable::{__private::handler_key, Durable, DurableOptions, Persist};
use throng_runtime::{__private::node_local, Ctx, Node};

use crate::part::{AppError, Part, Parts, Values};

/// A durable process that an [`App`](crate::App) can run. `#[durable]` implements it.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a durable process of an application",
    note = "if `{Self}` is a record, its handle is `Records<{Self}>`",
    note = "otherwise put `#[durable(\"name\")]` on `impl {Self}`, or write `impl DurablePart for {Self}`"
)]
pub trait DurablePart: Persist<Args: Serialize + DeserializeOwned> {
    /// The name of these processes in the store.
    const STORED_AS: &'static str;

    /// What handlers get from [`PartCtx::env`]. It may contain these processes themselves.
    type Env: Part;

    /// Changes how the processes run, for example by [`Durable::sharded`].
    fn configure(durable: Durable<Self>) -> Durable<Self> {
        durable
    }
}

impl<S: DurablePart> Part for Durable<S> {
    fn open(parts: &mut Parts) -> Result<Self, AppError> {
        parts.claim_stored_name::<S>(S::STORED_AS)?;
        // A read saves no migrated state, so a faulty migration can still be rolled back.
        let options = DurableOptions::default().with(|options| options.lazy_migration = true);
        let durable = Durable::new(S::STORED_AS, &parts.get()?).options(options);
        parts.deferred.push(|parts| parts.get::<S::Env>().map(drop));
        Ok(parts.host(S::configure(durable)))
    }
}

/// What the handlers of a [`DurablePart`] get from their context.
pub trait PartCtx<S: DurablePart> {
    /// The key of this process.
    ///
    /// # Panics
    ///
    /// If no [`App`](crate::App) has started the process.
    fn key(&self) -> S::Args;

    /// The part that `#[durable(…, env = Type)]` names.
    ///
    /// # Panics
    ///
    /// If no [`App`](crate::App) has started the process.
    fn env(&self) -> S::Env;
}

impl<S: DurablePart> PartCtx<S> for Ctx<S> {
    fn key(&self) -> S::Args {
        handler_key(self)
            .unwrap_or_else(|cause| panic!("the key of {:?} has another type: {cause}", S::STORED_AS))
    }

    fn env(&self) -> S::Env {
        let values = node_local::<NodeParts>(self.node()).0.get().and_then(Weak::upgrade);
        let env = values.and_then(|values| values.get());
        env.unwrap_or_else(|| panic!("{:?} has no `env`: start it by an `App` or a `TestApp`", S::STORED_AS))
    }
}

/// The reference is weak, because parts refer to their node.
#[derive(Default)]
struct NodeParts(OnceLock<Weak<Values>>);

pub(crate) fn offer_to_processes(node: &Node, values: &Arc<Values>) {
    let is_first = node_local::<NodeParts>(node).0.set(Arc::downgrade(values)).is_ok();
    assert!(is_first, "each `App` has a node of its own");
}
