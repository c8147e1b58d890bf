//! The connection that receives the messages of other nodes.

use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

use fred::{
    error::Error,
    interfaces::{ClientLike, EventInterface, PubsubInterface},
    types::{Message, Value},
};
use tokio::{
    sync::broadcast::{
        self,
        error::{RecvError, TryRecvError},
    },
    time::sleep,
};

use crate::{
    connection::{Connection, TIMEOUT, reconnect_delays},
    frame::Frame,
    link_state::Half,
    transport::Shared,
};

/// After this time without a message, Redis is asked whether it is still there.
const PING_AFTER: Duration = Duration::from_secs(2);
const CLOSED: &str = "Redis closed the connection";
/// Nodes whose last number is remembered after they were silent for a while.
const SENDERS_MAX: usize = 1_000;
/// A node that was silent for longer is forgotten, if there are many.
const FORGET_AFTER: Duration = Duration::from_secs(600);

/// Receives messages as long as the node runs, over one connection after the other.
pub(crate) async fn run(shared: Arc<Shared>) {
    let (delays, mut failures) = (reconnect_delays(), 0);
    let mut inbox = Inbox::default();
    loop {
        let why = match subscribe(&shared).await {
            Err(error) => error.to_string(),
            Ok((connection, mut messages)) => {
                shared.state.connected(Half::Subscriber);
                failures = 0;
                let why = receive_all(connection, &mut messages, &shared, &mut inbox).await;
                drain(&mut messages, &shared, &mut inbox);
                why
            }
        };
        shared.state.lost(Half::Subscriber, &why);
        failures += 1;
        sleep(delays.delay(failures)).await;
    }
}

async fn subscribe(shared: &Shared) -> Result<(Connection, broadcast::Receiver<Message>), Error> {
    let connection = Connection::open(&shared.config, TIMEOUT).await?;
    let messages = connection.redis.message_rx();
    connection.redis.subscribe(vec![shared.channel_of_all().to_owned(), shared.own_channel()]).await?;
    Ok((connection, messages))
}

/// Passes on messages until the connection ends, and returns why.
async fn receive_all(
    mut connection: Connection,
    messages: &mut broadcast::Receiver<Message>,
    shared: &Shared,
    inbox: &mut Inbox,
) -> String {
    loop {
        tokio::select! {
            message = messages.recv() => match message {
                Ok(message) => inbox.receive(&message, shared),
                Err(RecvError::Lagged(missed)) => shared.state.missed(missed),
                Err(RecvError::Closed) => return CLOSED.to_owned(),
            },
            ended = &mut connection.task => {
                return ended.ok().and_then(Result::err).map_or(CLOSED.to_owned(), |error| error.to_string());
            }
            // A connection whose other end has vanished looks like a quiet one.
            () = sleep(PING_AFTER) => {
                if let Err(error) = connection.redis.ping::<Value>(None).await {
                    return error.to_string();
                }
            }
        }
    }
}

/// Passes on the messages that arrived before the connection ended: their publishers do not send them again.
fn drain(messages: &mut broadcast::Receiver<Message>, shared: &Shared, inbox: &mut Inbox) {
    loop {
        match messages.try_recv() {
            Ok(message) => inbox.receive(&message, shared),
            Err(TryRecvError::Lagged(missed)) => shared.state.missed(missed),
            Err(TryRecvError::Empty | TryRecvError::Closed) => return,
        }
    }
}

/// Passes each message on once.
#[derive(Debug, Default)]
struct Inbox {
    senders: HashMap<Box<str>, Sender>,
    /// A node with the name of this one, which was reported.
    namesake: Option<u64>,
}

#[derive(Debug)]
struct Sender {
    incarnation: u64,
    /// The number of its last message.
    number: u64,
    heard: Instant,
}

impl Inbox {
    fn receive(&mut self, message: &Message, shared: &Shared) {
        let frame = match Frame::decode(message.value.as_bytes().unwrap_or_default()) {
            Ok(frame) => frame,
            Err(error) => {
                let channel = &*message.channel;
                return tracing::warn!(channel, %error, "a message on Redis was ignored");
            }
        };
        if frame.node == shared.node() {
            return self.check_namesake(&frame, shared.incarnation);
        }
        if self.is_new(&frame, Instant::now())
            && let Some(receiver) = shared.receiver()
        {
            receiver.receive(frame.node, frame.message);
        }
    }

    /// Reports another node with the same name, once.
    fn check_namesake(&mut self, frame: &Frame<'_>, own_incarnation: u64) {
        let other = frame.incarnation;
        if other != own_incarnation && self.namesake != Some(other) {
            self.namesake = Some(other);
            tracing::error!(
                node = frame.node,
                "two nodes have this name and do not hear each other: give each node a name of its own"
            );
        }
    }

    /// Whether this message did not arrive before.
    fn is_new(&mut self, frame: &Frame<'_>, now: Instant) -> bool {
        let &Frame { incarnation, number, .. } = frame;
        if let Some(sender) = self.senders.get_mut(frame.node) {
            let is_new = sender.incarnation != incarnation || sender.number < number;
            if is_new {
                *sender = Sender { incarnation, number, heard: now };
            }
            return is_new;
        }
        if self.senders.len() >= SENDERS_MAX {
            self.senders.retain(|_, sender| now.duration_since(sender.heard) < FORGET_AFTER);
        }
        self.senders.insert(frame.node.into(), Sender { incarnation, number, heard: now });
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_message_is_passed_on_once_and_a_restarted_node_counts_anew() {
        let (mut inbox, now) = (Inbox::default(), Instant::now());
        let arrivals = [
            ("a", 1, 5, true),
            ("a", 1, 6, true),
            ("b", 9, 6, true),
            ("a", 1, 5, false),
            ("a", 1, 6, false),
            ("a", 1, 9, true),
            ("a", 2, 1, true),
        ];
        for (node, incarnation, number, is_new) in arrivals {
            let frame = Frame { node, incarnation, number, message: b"" };
            assert_eq!(inbox.is_new(&frame, now), is_new, "{frame:?}");
        }
    }

    #[test]
    fn nodes_that_have_gone_are_forgotten() {
        let (mut inbox, start) = (Inbox::default(), Instant::now());
        for start_of in 0..10 * SENDERS_MAX as u64 {
            let node = format!("node-{start_of}");
            let frame = Frame { node: &node, incarnation: start_of, number: 1, message: b"" };
            assert!(inbox.is_new(&frame, start + Duration::from_secs(start_of)));
        }
        assert!(inbox.senders.len() <= SENDERS_MAX);
    }
}
