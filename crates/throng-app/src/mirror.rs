//! The mirror as a part.

use std::sync::Arc;

use throng_cluster::{
    __private::{Lane, Listener, Port, Responder},
    Cluster,
};
use throng_durable::{
    queries::{Collection, Storable},
    records::{Record, RecordServer, Records},
};
use throng_mirror::{KeyColumns, Mirror, MirrorBuilder, Table};
use throng_runtime::{__private::is_command, Node, Supervisor};

use crate::{
    App,
    assembly::Assembly,
    part::{AppError, Part, Parts},
};

/// A request is empty. Its response is empty, or the text of an error.
const PORT: &str = "mirror/catch-up 1";

type Define = dyn Fn(&mut Parts) -> Result<MirrorBuilder, AppError> + Send + Sync;

type AddTable = dyn Fn(MirrorBuilder, &mut Parts) -> Result<MirrorBuilder, AppError> + Send + Sync;

#[derive(Clone, Default)]
struct MirrorDefinition {
    handwritten: Option<Arc<Define>>,
    derived: Vec<Arc<AddTable>>,
}

impl<S: Part> App<S> {
    /// Gives the part [`Mirror`] the [table of a kind of records](MirrorBuilder::records).
    pub fn mirror_records<T: Record<Key: KeyColumns, Env: Part> + Table>(self) -> Self {
        self.derive_table(Arc::new(|mirror, parts| Ok(mirror.records(&parts.get::<Records<T>>()?))))
    }

    /// Gives the part [`Mirror`] the [table of a record's collection](MirrorBuilder::collection).
    pub fn mirror_collection<T, K, V>(self, items: Collection<RecordServer<T>, K, V>) -> Self
    where
        T: Record<Key: KeyColumns, Env: Part> + Table,
        K: Storable + KeyColumns,
        V: Storable + Table,
    {
        self.derive_table(Arc::new(move |mirror, parts| Ok(mirror.collection(&parts.get()?, &items))))
    }

    /// Gives the part [`Mirror`] its handwritten tables, from a part with the `Durable`s that they follow.
    ///
    /// # Panics
    ///
    /// If the application has handwritten tables already.
    #[track_caller]
    pub fn mirror<P: Part>(self, define: impl Fn(P) -> MirrorBuilder + Send + Sync + 'static) -> Self {
        let mut definition = self.mirror_definition();
        assert!(definition.handwritten.is_none(), "an `App` has one mirror: add the tables to the first");
        definition.handwritten = Some(Arc::new(move |parts| parts.get().map(&define)));
        self.define_mirror(definition)
    }

    fn derive_table(self, add: Arc<AddTable>) -> Self {
        let mut definition = self.mirror_definition();
        definition.derived.push(add);
        self.define_mirror(definition)
    }

    fn mirror_definition(&self) -> MirrorDefinition {
        self.plan.values.get().unwrap_or_default()
    }

    /// The mirror runs for `throng sql` even if no other part needs it.
    fn define_mirror(self, definition: MirrorDefinition) -> Self {
        self.provide(definition).part::<Mirror>()
    }
}

impl MirrorDefinition {
    fn builder(&self, parts: &mut Parts) -> Result<MirrorBuilder, AppError> {
        let first = match &self.handwritten {
            Some(define) => define(parts)?,
            None => Mirror::builder("records", ""),
        };
        self.derived.iter().try_fold(first, |mirror, add| add(mirror, parts))
    }
}

impl Part for MirrorDefinition {
    fn open(_: &mut Parts) -> Result<Self, AppError> {
        Err("the application has no mirror: add `.mirror_records::<Type>()` or `.mirror(…)` to the `App`"
            .into())
    }
}

impl Part for Mirror {
    fn open(parts: &mut Parts) -> Result<Self, AppError> {
        let definition: MirrorDefinition = parts.get()?;
        let is_command = is_command(&parts.get()?);
        let folder =
            if is_command { parts.settings.scratch.clone() } else { parts.settings.folder.join("mirrors") };
        let mirror = definition.builder(parts)?.build(folder)?;
        match parts.cluster().cloned() {
            Some(cluster) if is_command => {
                mirror.leave_to_servers(move || Box::pin(ask_servers(cluster.clone())))
            }
            Some(cluster) => parts.values.insert(Answering::start(&cluster, &mirror)),
            None => {}
        }
        // Its restart does not restart the other parts.
        parts.supervise(Supervisor::one_for_one("mirror").child(&mirror));
        Ok(mirror)
    }
}

/// Under earlier defaults, queries fail only if most values of a source have no rows.
pub(crate) fn check_data(assembly: &Assembly, file: &str, is_strict: bool) -> Result<(), AppError> {
    let Some(mirror) = assembly.part::<Mirror>() else { return Ok(()) };
    let gaps = mirror.gaps_in_backup(file.as_ref()).map_err(|error| error.to_string())?;
    let lines = String::from_iter(gaps.iter().map(|gap| format!("\n  {gap}")));
    if gaps.iter().any(|gap| is_strict || gap.is_broken()) {
        return Err(format!("queries of the mirror would fail{lines}").into());
    }
    if !gaps.is_empty() {
        eprintln!("Warning: the mirror would lack rows{lines}");
    }
    Ok(())
}

/// Answers the commands that wait for this node's mirror, until it is dropped (J35).
struct Answering {
    _listener: Arc<CatchUp>,
}

struct CatchUp {
    node: Node,
    mirror: Mirror,
}

impl Answering {
    fn start(cluster: &Cluster, mirror: &Mirror) -> Answering {
        let port = Port::new(cluster, PORT);
        let listener = Arc::new(CatchUp { node: port.node().clone(), mirror: mirror.clone() });
        port.listen(Arc::<CatchUp>::downgrade(&listener));
        Answering { _listener: listener }
    }
}

impl Listener for CatchUp {
    fn receive(self: Arc<Self>, _: &[u8], responder: Responder) {
        self.node.clone().spawn(async move |_| {
            let error = self.mirror.catch_up().await.err();
            responder.respond(error.map(|error| error.to_string()).unwrap_or_default().as_bytes());
        });
    }
}

/// A server that stops meanwhile, or runs an earlier release, is not waited for.
async fn ask_servers(cluster: Cluster) -> Result<(), String> {
    let port = Port::new(&cluster, PORT);
    let requests =
        cluster.nodes().into_iter().map(|node| (port.request(&node.name, Lane::Urgent, &[]), node.name));
    for (response, node) in Vec::from_iter(requests) {
        if let Some(error) = response.await.ok().filter(|error| !error.is_empty()) {
            return Err(format!("on {node}, {}", String::from_utf8_lossy(&error)));
        }
    }
    Ok(())
}
