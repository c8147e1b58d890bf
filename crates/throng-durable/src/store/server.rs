//! The process that ties a store's back end to a supervision tree.

use std::time::Duration;

use throng_runtime::{
    __private::{wait_if_orphaned, warn_limited},
    ChildSpec, Ctx, Exit, GenServer, Init, IntoChild,
};

use super::Store;

/// How long a back end may take to finish its commits and close its files.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);

/// The process of a [`Store`] in a supervision tree. It stops the back end when it is stopped itself.
#[derive(Debug)]
pub struct StoreServer(Store);

impl GenServer for StoreServer {
    type Args = Store;

    async fn init(store: Store, ctx: &mut Ctx<Self>) -> Init<Self> {
        // Otherwise the predecessor would close the store after this start.
        let predecessor = *store.0.server.lock();
        wait_if_orphaned(ctx.node(), predecessor).await;
        *store.0.server.lock() = Some(ctx.id());
        store.start().await?;
        Ok(StoreServer(store))
    }

    async fn terminate(&mut self, _: &Exit, _: &mut Ctx<Self>) {
        if let Err(error) = self.0.close().await {
            warn_limited(self.0.location(), "the store failed to close", &error);
        }
    }
}

impl IntoChild for &Store {
    type Server = StoreServer;

    fn into_child(self) -> ChildSpec<StoreServer> {
        let id = |store: &Store| match store.replication() {
            // Its id is not known before it has started.
            Some(_) => format!("store {}", store.location()),
            None => format!("store {}", store.id()),
        };
        StoreServer::child(self.clone()).fallback_id(id).shutdown(STOP_TIMEOUT)
    }
}
