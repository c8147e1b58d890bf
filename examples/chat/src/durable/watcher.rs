//! Watches the store, and the rooms that have channels on this node.
//!
//! It asks each of these rooms for its status. That keeps the room from passivating, starts it again after the failure of its node,
//! and shows the channels a message whose broadcast was lost, even if no other message follows.

use std::{mem, time::Duration};

use throng::{cluster::NodeEvent, prelude::*};

use super::{DurableRooms, StoreStatus, notice::Notice, room::DurableRoomClient};
use crate::{directory_channel::DirectoryChannel, rooms::locked};

const STORE_INTERVAL: Duration = Duration::from_millis(250);
/// The longest delay of a message whose broadcast was lost, once its room runs.
const ROOM_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct Watcher(DurableRooms);

#[derive(Debug, Message)]
struct CheckStore;

#[derive(Debug, Message)]
struct CheckRooms;

impl GenServer for Watcher {
    type Args = DurableRooms;

    async fn init(rooms: DurableRooms, ctx: &mut Ctx<Self>) -> Init<Self> {
        rooms.shared.cluster.subscribe(ctx.me());
        ctx.send_after(Duration::ZERO, CheckStore);
        ctx.send_after(ROOM_INTERVAL, CheckRooms);
        Ok(Watcher(rooms))
    }
}

impl Handler<CheckStore> for Watcher {
    async fn handle(&mut self, _: CheckStore, ctx: &mut Ctx<Self>) -> Handled<CheckStore> {
        let shared = &self.0.shared;
        let status = StoreStatus::of(&shared.store);
        let before = mem::replace(&mut *locked(&shared.published), status.clone());
        if before != status {
            shared.rooms.pubsub().local_broadcast(DirectoryChannel::TOPIC, StoreStatus::EVENT, status)?;
        }
        ctx.send_after(STORE_INTERVAL, CheckStore);
        Ok(())
    }
}

impl Handler<CheckRooms> for Watcher {
    async fn handle(&mut self, _: CheckRooms, ctx: &mut Ctx<Self>) -> Handled<CheckRooms> {
        for name in self.0.occupied() {
            let (status, rooms) = (self.0.via(&name).status().send(), self.0.shared.rooms.clone());
            // The task ends with the timeout of its call. After an error, the next check asks again.
            drop(ctx.task(async move {
                if let Ok((incarnation, position)) = status.await {
                    Notice::Status { incarnation, position }.broadcast_here(&rooms, &name);
                }
            }));
        }
        ctx.send_after(ROOM_INTERVAL, CheckRooms);
        Ok(())
    }
}

impl Handler<NodeEvent> for Watcher {
    async fn handle(&mut self, event: NodeEvent, _: &mut Ctx<Self>) -> Handled<NodeEvent> {
        if let NodeEvent::Down { node, .. } = event {
            let notice = Notice::NodeDown { node };
            self.0.occupied().iter().for_each(|name| notice.broadcast_here(&self.0.shared.rooms, name));
        }
        Ok(())
    }
}
