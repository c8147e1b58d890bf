//! Sources: the streams, tasks, timers and topics that update a view (LV6).
//!
//! Each stream runs in a process of its own. If the view polled it, the stream would stand still during a
//! callback, and might hold a lock or a connection that this callback waits for.

use std::{any::Any, collections::BTreeMap, sync::Arc, time::Duration};

use futures_util::{
    Stream, StreamExt,
    stream::{self, BoxStream},
};
use throng_pubsub::{Broadcast, Presence, Presences};
use throng_runtime::{Address, Message, Node, Pid};
use tokio::{
    sync::{Notify, OwnedSemaphorePermit, Semaphore, oneshot},
    time::{Instant, MissedTickBehavior},
};

use super::{LiveView, View};
use crate::server::{Overloaded, ViewServer};

/// How many items of a stream may wait for the view.
const ITEMS_MAX: usize = 64;
/// How many bytes of a topic's broadcasts may wait for the view.
const BROADCAST_BYTES_MAX: usize = 8 << 20;
/// What a waiting broadcast costs beside its payload.
const BROADCAST_OVERHEAD_BYTES: usize = 256;

type Item = Box<dyn Any + Send>;
type Update<V> = Box<dyn FnMut(&mut V, Item, &mut View<V>) + Send>;

/// The sources of a view, by name.
pub(super) struct Sources<V> {
    running: BTreeMap<Arc<str>, Source<V>>,
    last_number: u64,
}

struct Source<V> {
    number: u64,
    /// `None` while it runs.
    update: Option<Update<V>>,
    /// Dropping it stops the source.
    _guard: Box<dyn Send>,
}

/// The number tells a source from an earlier one with its name.
#[derive(Clone)]
struct SourceId {
    name: Arc<str>,
    number: u64,
}

/// An item of a source, or its end.
pub(crate) struct SourceMessage {
    source: SourceId,
    item: Option<Item>,
    _permit: OwnedSemaphorePermit,
}

impl Message for SourceMessage {
    type Reply = ();
}

/// Each source has a name, and replaces an earlier source of that name, whose waiting items are dropped. It
/// ends with the view, and its panic ends the view.
impl<V: LiveView> View<V> {
    /// Calls `update` with each item of a stream, such as the `watch()` of a query. The stream is read at
    /// most 64 items ahead.
    pub fn watch<T: Send + 'static>(
        &mut self,
        name: &str,
        stream: impl Stream<Item = T> + Send + 'static,
        update: impl FnMut(&mut V, T, &mut View<V>) + Send + 'static,
    ) {
        self.watch_ahead(name, ITEMS_MAX, stream, update);
    }

    /// Returns the first item of a stream, and [watches](View::watch) the others. So a mount reads a query
    /// once, and its first render has the result. `None` if the stream is empty.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, so is the stream, and an earlier source of this name continues.
    pub async fn watch_now<T: Send + 'static>(
        &mut self,
        name: &str,
        stream: impl Stream<Item = T> + Send + 'static,
        update: impl FnMut(&mut V, T, &mut View<V>) + Send + 'static,
    ) -> Option<T> {
        let mut stream = stream.fuse().boxed();
        let first = stream.next().await;
        self.watch(name, stream, update);
        first
    }

    /// Runs a future beside the view, and calls `update` with its result. The future is dropped when the view
    /// ends, so work that has to finish belongs into a job.
    pub fn task<T: Send + 'static>(
        &mut self,
        name: &str,
        future: impl Future<Output = T> + Send + 'static,
        update: impl FnOnce(&mut V, T, &mut View<V>) + Send + 'static,
    ) {
        let mut update = Some(update);
        self.watch(name, stream::once(self.page.locale.scope(future)), move |state, output, view| {
            if let Some(update) = update.take() {
                update(state, output, view);
            }
        });
    }

    /// Calls `update` after each period, which is at least a millisecond. A busy view skips ticks.
    pub fn every(
        &mut self,
        name: &str,
        period: Duration,
        mut update: impl FnMut(&mut V, &mut View<V>) + Send + 'static,
    ) {
        self.watch_ahead(name, 1, ticks(period), move |state, _, view| update(state, view));
    }

    /// Calls `update` with each broadcast on a topic, which is also the source's name. Read the current data
    /// after this has returned, so that no change lies between the two.
    ///
    /// A view that falls behind by 8 MiB of broadcasts ends, and its client mounts it again.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting for the other nodes.
    pub async fn subscribe(
        &mut self,
        topic: &str,
        update: impl FnMut(&mut V, Broadcast, &mut View<V>) + Send + 'static,
    ) {
        let pubsub = self.pubsub().clone();
        let id = self.sources.next_id(topic);
        let subscription = pubsub.subscribe_with(self, topic, forward_broadcasts(self.process, id.clone()));
        self.sources.insert(id, Box::new(subscription), update);
        // An unreachable node fails no mount. The `PubSub` logs it.
        let _ = pubsub.confirm_subscriptions(topic).await;
    }

    /// Calls `update` with the presences of a topic: soon, and after each change. The source's name is the
    /// name of the presence, a colon, and the topic.
    pub fn watch_presence(
        &mut self,
        presence: &Presence,
        topic: &str,
        update: impl FnMut(&mut V, Presences, &mut View<V>) + Send + 'static,
    ) {
        let changed = Arc::new(Notify::new());
        changed.notify_one();
        let notify = changed.clone();
        let subscription = presence.pubsub().subscribe_with(self, topic, move |broadcast| {
            if broadcast.event() == "presence_diff" {
                notify.notify_one();
            }
        });
        let watched = (presence.clone(), topic.to_owned(), changed, subscription);
        let lists = stream::unfold(watched, async |(presence, topic, changed, subscription)| {
            changed.notified().await;
            // The presences of a node that does not answer arrive later, as a change.
            let list = presence.load(&topic).await.unwrap_or_else(|_| presence.list(&topic));
            Some((list, (presence, topic, changed, subscription)))
        });
        self.watch_ahead(&format!("{}:{topic}", presence.name()), 1, lists, update);
    }

    /// Stops the source of this name, if there is one.
    pub fn cancel(&mut self, name: &str) {
        self.sources.running.remove(name);
    }

    pub(super) fn handle_source(&mut self, state: &mut V, message: SourceMessage) {
        let Some(source) = self.sources.find(&message.source) else { return };
        let Some(item) = message.item else { return self.cancel(&message.source.name) };
        let mut update = source.update.take().expect("a view handles one item at a time");
        update(state, item, self);
        // The update may have replaced or cancelled its own source.
        if let Some(source) = self.sources.find(&message.source) {
            source.update = Some(update);
        }
    }

    fn watch_ahead<T: Send + 'static>(
        &mut self,
        name: &str,
        items_max: usize,
        stream: impl Stream<Item = T> + Send + 'static,
        update: impl FnMut(&mut V, T, &mut View<V>) + Send + 'static,
    ) {
        let id = self.sources.next_id(name);
        let items = stream.map(|item| Box::new(item) as Item).boxed();
        let guard = forward_items(self.node(), self.process, id.clone(), items, items_max);
        self.sources.insert(id, Box::new(guard), update);
    }
}

impl<V> Sources<V> {
    pub(super) fn new() -> Sources<V> {
        Sources { running: BTreeMap::new(), last_number: 0 }
    }

    fn next_id(&mut self, name: &str) -> SourceId {
        self.last_number += 1;
        SourceId { name: name.into(), number: self.last_number }
    }

    fn insert<T: 'static>(
        &mut self,
        id: SourceId,
        guard: Box<dyn Send>,
        mut update: impl FnMut(&mut V, T, &mut View<V>) + Send + 'static,
    ) {
        let update: Update<V> = Box::new(move |state, item, view| {
            update(state, *item.downcast().expect("a source has items of one type"), view);
        });
        self.running.insert(id.name, Source { number: id.number, update: Some(update), _guard: guard });
    }

    fn find(&mut self, id: &SourceId) -> Option<&mut Source<V>> {
        self.running.get_mut(&id.name).filter(|source| source.number == id.number)
    }
}

/// Starts a process that sends the items to the view, until the result is dropped.
fn forward_items(
    node: &Node,
    view: Pid<ViewServer>,
    source: SourceId,
    mut items: BoxStream<'static, Item>,
    items_max: usize,
) -> oneshot::Sender<()> {
    let (guard, stopped) = oneshot::channel();
    let permits = Arc::new(Semaphore::new(items_max));
    let forward = async move {
        while let Ok(permit) = permits.clone().acquire_owned().await {
            let item = items.next().await;
            let has_ended = item.is_none();
            drop(view.cast(SourceMessage { source: source.clone(), item, _permit: permit }));
            if has_ended {
                return;
            }
        }
    };
    node.spawn(async move |ctx| {
        if ctx.link(view).is_ok() {
            tokio::select! {
                biased;
                _ = stopped => {}
                () = forward => {}
            }
        }
    });
    guard
}

/// A broadcaster cannot wait, so a view that falls too far behind is ended.
fn forward_broadcasts(view: Pid<ViewServer>, source: SourceId) -> impl Fn(&Broadcast) + Send + Sync {
    let permits = Arc::new(Semaphore::new(BROADCAST_BYTES_MAX));
    move |broadcast| {
        let bytes = broadcast.payload().as_wire().len() + BROADCAST_OVERHEAD_BYTES;
        // A few broadcasts of any size may wait.
        let cost = bytes.min(BROADCAST_BYTES_MAX / 4) as u32;
        if let Ok(permit) = permits.clone().try_acquire_many_owned(cost) {
            let item: Item = Box::new(broadcast.clone());
            drop(view.cast(SourceMessage { source: source.clone(), item: Some(item), _permit: permit }));
        } else if !permits.is_closed() {
            permits.close();
            drop(view.cast(Overloaded));
        }
    }
}

fn ticks(period: Duration) -> impl Stream<Item = Instant> {
    let period = period.max(Duration::from_millis(1));
    let mut interval = tokio::time::interval(period);
    interval.set_missed_tick_behavior(MissedTickBehavior::Skip);
    // The first tick is due at once.
    stream::poll_fn(move |cx| interval.poll_tick(cx).map(Some)).skip(1)
}
