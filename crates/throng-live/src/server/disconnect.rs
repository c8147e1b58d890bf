//! Notices a disconnect of a view's user, also before the join and ahead of queued events (LV13).

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::SeqCst},
};

use throng_pubsub::{__private::DISCONNECT, PubSub, Subscription};
use throng_runtime::Ctx;

use super::ViewServer;

pub(crate) struct DisconnectWatch {
    has_happened: Arc<AtomicBool>,
    _subscription: Subscription,
}

impl DisconnectWatch {
    /// `then` runs in the broadcast.
    pub(super) fn begin(
        pubsub: &PubSub,
        socket_id: &str,
        ctx: &Ctx<ViewServer>,
        then: impl Fn() + Send + Sync + 'static,
    ) -> DisconnectWatch {
        let has_happened = Arc::new(AtomicBool::new(false));
        let flag = has_happened.clone();
        let subscription = pubsub.subscribe_to_disconnects(ctx, socket_id.into(), move |broadcast| {
            if broadcast.event() == DISCONNECT {
                flag.store(true, SeqCst);
                then();
            }
        });
        DisconnectWatch { has_happened, _subscription: subscription }
    }

    pub(super) fn has_happened(&self) -> bool {
        self.has_happened.load(SeqCst)
    }
}
