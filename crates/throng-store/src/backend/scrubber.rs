//! Reads a store's file in the background, so that damage is found while a good backup still exists (U59).

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use parking_lot::Mutex;
use throng_runtime::Node;
use tokio::time::sleep;

use super::{checked_storage::CheckedStorage, service::Service};

const STEP: Duration = Duration::from_secs(1);
/// A test may pass months.
const VIRTUAL_STEP: Duration = Duration::from_secs(60);

/// The blocks of the current connection. They keep no lock, so a store that is dropped during a step can be
/// opened again at once.
pub(super) type ScrubTarget = Arc<Mutex<Weak<CheckedStorage>>>;

/// Starts a process that ends after the service.
pub(super) fn spawn(node: &Node, service: &Arc<Service>) {
    let step = if node.clock().is_virtual() { VIRTUAL_STEP } else { STEP };
    let folder = service.options.folder.clone();
    let interval = service.options.scrub_interval;
    let target = service.scrub_target.clone();
    let service = Arc::downgrade(service);
    node.spawn(async move |ctx| {
        ctx.set_label("store scrubber");
        while service.strong_count() > 0 {
            sleep(step).await;
            let Some(storage) = target.lock().upgrade() else { continue };
            let scrubbed = folder.run(move || storage.scrub(step, interval)).await;
            if let Some(service) = scrubbed.and_then(Result::err).and_then(|_| service.upgrade()) {
                folder.run(move || service.verify_after_mismatch()).await;
            }
        }
    });
}
