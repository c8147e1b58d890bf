//! The mirror as a part.

use std::sync::Arc;

use throng_mirror::{Mirror, MirrorBuilder};
use throng_runtime::Supervisor;

use crate::{
    App,
    part::{AppError, Part, Parts},
};

type Define = dyn Fn(&mut Parts) -> Result<MirrorBuilder, AppError> + Send + Sync;

#[derive(Clone)]
struct MirrorDefinition(Arc<Define>);

impl<S: Part> App<S> {
    /// Defines the part [`Mirror`], from a part with the `Durable`s that it follows.
    ///
    /// # Panics
    ///
    /// If the application has a mirror already.
    #[track_caller]
    pub fn mirror<P: Part>(self, define: impl Fn(P) -> MirrorBuilder + Send + Sync + 'static) -> Self {
        assert!(
            self.plan.values.get::<MirrorDefinition>().is_none(),
            "an `App` has one mirror: add the tables to the first"
        );
        let definition = MirrorDefinition(Arc::new(move |parts| parts.get().map(&define)));
        // It runs for `throng sql` even if no other part needs it.
        self.provide(definition).wrap(|router, _: Mirror| router)
    }
}

impl Part for MirrorDefinition {
    fn open(_: &mut Parts) -> Result<Self, AppError> {
        Err("the application has no mirror: add `.mirror(…)` to the `App`".into())
    }
}

impl Part for Mirror {
    fn open(parts: &mut Parts) -> Result<Self, AppError> {
        let MirrorDefinition(define) = parts.get()?;
        let mirror = define(parts)?.build(parts.settings.folder.join("mirrors"))?;
        // Its restart does not restart the other parts.
        parts.supervise(Supervisor::one_for_one("mirror").child(&mirror));
        Ok(mirror)
    }
}
