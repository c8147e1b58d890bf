//! Reports a channel's join, events and end to the endpoint's observers.

use std::{
    fmt,
    sync::{Arc, OnceLock},
    time::Instant,
};

use parking_lot::Mutex;
use throng_runtime::Exit;

use super::{ChannelEnded, ChannelHandledIn, ChannelJoined, Event, JoinResult, Observers, Redact};
use crate::protocol::{Message, Payload};

/// Collects what observers are told of a channel.
pub(crate) struct ChannelWatch {
    observers: Observers,
    topic: Arc<str>,
    id: Option<Arc<str>>,
    began: Instant,
    /// The payload of the join, until the join is answered.
    params: Mutex<Option<Payload>>,
    redact: Redact,
    /// Set when the join is answered: the time if it was accepted, or `None`.
    answered: OnceLock<Option<Instant>>,
}

impl ChannelWatch {
    /// `None` if the endpoint has no observers.
    pub(crate) fn begin(
        observers: &Observers,
        join: &Message,
        redact: Redact,
        id: Option<&Arc<str>>,
    ) -> Option<Box<ChannelWatch>> {
        let watch = || ChannelWatch {
            observers: observers.clone(),
            topic: join.topic.clone(),
            id: id.cloned(),
            began: Instant::now(),
            params: Mutex::new(Some(join.payload.clone())),
            redact,
            answered: OnceLock::new(),
        };
        observers.is_enabled().then(|| Box::new(watch()))
    }

    pub(crate) fn joined(&self) {
        self.answer(JoinResult::Ok, Some(Instant::now()));
    }

    pub(crate) fn refused(&self) {
        self.answer(JoinResult::Refused, None);
    }

    /// The channel has handled an event that arrived at `began`.
    pub(crate) fn handled(&self, event: &str, began: Instant) {
        let (topic, id, duration) = (&*self.topic, self.id.as_deref(), began.elapsed());
        self.observers.emit(|_| Event::ChannelHandledIn(ChannelHandledIn { duration, topic, event, id }));
    }

    /// The channel's process has ended.
    pub(crate) fn ended(&self, reason: &Exit) {
        match self.answered.get() {
            Some(Some(joined)) => {
                let (topic, id, duration) = (&*self.topic, self.id.as_deref(), joined.elapsed());
                self.observers.emit(|_| Event::ChannelEnded(ChannelEnded { duration, topic, id, reason }));
            }
            Some(None) => {}
            None => self.answer(JoinResult::Crashed(reason), None),
        }
    }

    /// Reports the result of the join, once.
    fn answer(&self, result: JoinResult<'_>, joined: Option<Instant>) {
        if self.answered.set(joined).is_err() {
            return;
        }
        let payload = self.params.lock().take().unwrap_or_else(Payload::empty);
        let (topic, id, duration) = (&*self.topic, self.id.as_deref(), self.began.elapsed());
        self.observers.emit(|filter| {
            let params = filter.join(&payload, self.redact);
            Event::ChannelJoined(ChannelJoined { duration, topic, id, params, result })
        });
    }
}

impl fmt::Debug for ChannelWatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ChannelWatch").field("topic", &self.topic).finish_non_exhaustive()
    }
}
