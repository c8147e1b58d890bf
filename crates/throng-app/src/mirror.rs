//! The mirror as a part.

use std::sync::Arc;

use throng_cluster::{
    __private::{Lane, Listener, Port, Responder},
    Cluster,
};
use throng_mirror::{Mirror, MirrorBuilder};
use throng_runtime::{__private::is_command, Node, Supervisor};

use crate::{
    App,
    assembly::Assembly,
    part::{AppError, Part, Parts},
};

/// A request is empty. Its response is empty, or the text of an error.
const PORT: &str = "mirror/catch-up 1";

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
        self.provide(definition).part::<Mirror>()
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
        let is_command = is_command(&parts.get()?);
        let folder =
            if is_command { parts.settings.scratch.clone() } else { parts.settings.folder.join("mirrors") };
        let mirror = define(parts)?.build(folder)?;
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
