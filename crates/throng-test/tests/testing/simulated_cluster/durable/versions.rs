//! Nodes with different versions of one server (U18).

use throng::durable::DurableError;

use super::*;

macro_rules! counter {
    ($module:ident, $version:literal) => {
        mod $module {
            use throng::prelude::*;

            pub(crate) struct Counter(u32);

            impl GenServer for Counter {
                type Args = String;

                async fn init(_: String, ctx: &mut Ctx<Self>) -> Init<Self> {
                    Ok(Counter(ctx.load().await?))
                }
            }

            impl Persist for Counter {
                type State = u32;
                const VERSION: u32 = $version;

                fn state(&self) -> &u32 {
                    &self.0
                }
            }

            #[server(durable = "counter")]
            impl Counter {
                #[call]
                pub(crate) fn add(&mut self) -> u32 {
                    self.0 += 1;
                    self.0
                }

                #[cast]
                pub(crate) fn bump(&mut self) {
                    self.0 += 1;
                }

                #[call]
                pub(crate) fn bump_later(&mut self, after: std::time::Duration, ctx: &mut Ctx<Self>) {
                    ctx.schedule("bump", after, Bump);
                }
            }
        }
    };
}

counter!(old, 1);
counter!(new, 2);

#[tokio::test(start_paused = true)]
async fn u18_a_state_that_is_too_new_for_its_owner_runs_on_a_node_with_a_higher_version() {
    use self::{new::DurableCounterClient as _, old::DurableCounterClient as _};

    let (mut cluster, data) = (SimulatedCluster::new(), MemoryBackend::new());
    let node = cluster.start("new").await;
    let upgraded = Durable::<new::Counter>::new("counters", &Store::new(&node, data.clone()))
        .distributed(node.cluster());
    node.start(&upgraded).await.unwrap();
    for key in keys(10) {
        upgraded.via(key.clone()).add().await.unwrap();
        upgraded.via(key).bump_later(2 * SECOND).await.unwrap();
    }
    let node = cluster.start("old").await;
    let outdated = Durable::<old::Counter>::new("counters", &Store::new(&node, data.clone()))
        .distributed(node.cluster());
    node.start(&outdated).await.unwrap();
    sleep(SECOND).await;
    let key = keys(10).find(|key| outdated.node_of(key).unwrap() == "old").unwrap();
    assert!(upgraded.whereis(&key).is_none());

    sleep(1_100 * MILLISECOND).await;
    outdated.via(key.clone()).bump().unwrap();
    assert_eq!(outdated.via(key.clone()).add().await.unwrap(), 4);
    assert_eq!(upgraded.via(key.clone()).add().await.unwrap(), 5);

    upgraded.drain().await;
    let error = outdated.via(key).add().await.unwrap_err();
    assert_eq!(cause::<DurableError>(error), DurableError::NewerState { stored: 2, known: 1 });
}
