//! The members of a room, with their presence and their broadcasts.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

use axum::extract::ws::Utf8Bytes;
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::sync::mpsc::Sender;

use crate::NODE;

/// The frames that wait for a client. If it is full, the client misses a frame.
pub(crate) type Outbox = Sender<Utf8Bytes>;

pub(crate) struct Room {
    pub(crate) id: i32,
    pub(crate) topic: String,
    members: Mutex<Vec<Member>>,
}

struct Member {
    id: u64,
    name: String,
    outbox: Outbox,
}

/// Dropping it leaves the room.
pub(crate) struct Membership<'a> {
    pub(crate) room: &'a Room,
    pub(crate) name: String,
    id: u64,
}

impl Room {
    pub(crate) fn new(id: i32, name: &str) -> Room {
        Room { id, topic: format!("room:{name}"), members: Mutex::default() }
    }

    /// Tells all members of the new member, and the new member of all members.
    pub(crate) fn join(&self, name: &str, outbox: &Outbox) -> Membership<'_> {
        static NEXT_ID: AtomicU64 = AtomicU64::new(0);
        let id = NEXT_ID.fetch_add(1, Relaxed);
        let member = Member { id, name: name.to_owned(), outbox: outbox.clone() };
        let diff = self.frame("presence_diff", &json!({ "joins": presences([&member]), "leaves": {} }));
        let mut members = self.members.lock();
        members.push(member);
        drop(outbox.try_send(self.frame("served_by", &json!({ "node": NODE }))));
        drop(outbox.try_send(self.frame("presence_state", &presences(members.iter()))));
        send(members.iter(), &diff);
        Membership { room: self, name: name.to_owned(), id }
    }

    fn frame(&self, event: &str, payload: &impl Serialize) -> Utf8Bytes {
        encode(&((), (), &self.topic, event, payload))
    }
}

impl Membership<'_> {
    /// Encodes the event once, and sends it to the other members.
    pub(crate) fn broadcast(&self, event: &str, payload: &impl Serialize) {
        let frame = self.room.frame(event, payload);
        send(self.room.members.lock().iter().filter(|member| member.id != self.id), &frame);
    }
}

impl Drop for Membership<'_> {
    fn drop(&mut self) {
        let mut members = self.room.members.lock();
        let left = Vec::from_iter(members.extract_if(.., |member| member.id == self.id));
        let diff = self.room.frame("presence_diff", &json!({ "joins": {}, "leaves": presences(&left) }));
        send(members.iter(), &diff);
    }
}

pub(crate) fn encode(frame: &impl Serialize) -> Utf8Bytes {
    serde_json::to_string(frame).expect("each key of a frame is a string").into()
}

fn send<'a>(members: impl Iterator<Item = &'a Member>, frame: &Utf8Bytes) {
    for member in members {
        drop(member.outbox.try_send(frame.clone()));
    }
}

/// The members by their names, in the format of Phoenix.
fn presences<'a>(members: impl IntoIterator<Item = &'a Member>) -> Value {
    let mut metas: BTreeMap<&str, Vec<Value>> = BTreeMap::new();
    for member in members {
        metas
            .entry(&member.name)
            .or_default()
            .push(json!({ "phx_ref": member.id.to_string(), "node": NODE }));
    }
    metas.into_iter().map(|(name, metas)| (name, json!({ "metas": metas }))).collect()
}
