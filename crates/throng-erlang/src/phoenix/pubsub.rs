//! `PhoenixPubSub`: the handle of a bridge between a `PubSub` and a Phoenix.PubSub.

use std::{fmt, sync::Arc};

use serde::{Serialize, de::DeserializeOwned};
use throng_etf::{TermError, from_term, to_term};
use throng_pubsub::{BroadcastError, Owner, PubSub, Subscription};
use throng_runtime::{__private::warn_limited, Address, CastError, Ctx, Handler, Message};

use super::bridge::Bridge;
use crate::Erlang;

/// Shares the broadcasts of a [`PubSub`] with a Phoenix.PubSub. It is a child of a supervisor, after its
/// [`Erlang`].
///
/// Each Throng node needs the bridge: it sends only the broadcasts that begin on it, and delivers those of
/// Elixir only to its own subscribers. As in Phoenix, a node that is not connected misses broadcasts.
///
/// ```
/// # use throng::{erlang::Erlang, prelude::*, pubsub::PubSub};
/// # async fn example(node: Node, erlang: Erlang, pubsub: PubSub) -> Result<(), Box<dyn std::error::Error>> {
/// let bridge = erlang.phoenix_pubsub("Shop.PubSub", &pubsub);
/// node.start(Supervisor::rest_for_one("shop").child(&erlang).child(&bridge)).await?;
/// pubsub.broadcast("room:1", "new_msg", serde_json::json!({ "body": "hello, Elixir" }))?;
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct PhoenixPubSub {
    pub(super) bridge: Arc<Bridge>,
}

/// Why a message was not broadcast.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum MessageError {
    /// The message cannot be converted into a term.
    #[error("the message cannot be converted into a term: {0}")]
    Term(TermError),
    /// The message cannot be sent to the other Throng nodes.
    #[error(transparent)]
    Cluster(#[from] BroadcastError),
}

impl From<TermError> for MessageError {
    fn from(error: TermError) -> Self {
        Self::Term(error)
    }
}

impl Erlang {
    /// Makes the bridge to the Phoenix.PubSub with this `name`, such as `Shop.PubSub`.
    pub fn phoenix_pubsub(&self, name: &str, pubsub: &PubSub) -> PhoenixPubSub {
        PhoenixPubSub { bridge: Bridge::new(self, name, pubsub) }
    }
}

impl PhoenixPubSub {
    /// Sends these keys of payloads as atoms, at each level, for Elixir code that matches `%{body: body}`.
    ///
    /// All other keys are strings. This also applies to the clones of the bridge.
    #[must_use]
    pub fn atom_keys(self, keys: impl IntoIterator<Item = &'static str>) -> Self {
        self.bridge.atom_keys.write().extend(keys);
        self
    }

    /// Returns the Elixir nodes that get the broadcasts of this node now.
    pub fn nodes(&self) -> Vec<String> {
        self.bridge.workers.borrow().iter().map(|worker| worker.connection.node.to_string()).collect()
    }

    /// Broadcasts a message other than a channel's event, as `Phoenix.PubSub.broadcast` does.
    ///
    /// It reaches the topic's subscribers on Elixir nodes, and those of [`subscribe`](Self::subscribe) on
    /// Throng nodes.
    ///
    /// # Errors
    ///
    /// The message is invalid or too large: then no subscriber has got it. A message for an Elixir node whose
    /// queue is full is dropped, counted and logged.
    pub fn broadcast(&self, topic: &str, message: impl Serialize) -> Result<(), MessageError> {
        Ok(self.bridge.broadcast_message(topic, to_term(&message)?)?)
    }

    /// Subscribes a server to the messages of a topic that are an `M`, such as `{:order_paid, 7}`.
    ///
    /// The subscription ends when it is dropped, or with its process. Clients never get these messages.
    #[must_use = "dropping the subscription ends it"]
    pub fn subscribe<M: Message<Reply = ()> + DeserializeOwned>(
        &self,
        ctx: &Ctx<impl Handler<M>>,
        topic: &str,
    ) -> Subscription {
        let me = ctx.me();
        self.subscribe_with(ctx, topic, move |message: M| {
            if let Err(error @ CastError::Full { .. }) = me.cast(message) {
                warn_limited("Phoenix.PubSub", "a message to a subscriber was dropped", &error);
            }
        })
    }

    /// As [`subscribe`](Self::subscribe), for a channel or any other owner. `deliver` runs in the process
    /// that receives or broadcasts the message, so it should only pass the message on.
    ///
    /// ```
    /// # use throng::{erlang::PhoenixPubSub, prelude::*, pubsub::Subscription, web::ChannelHandler};
    /// # #[derive(Message, serde::Deserialize)] enum OrderEvent { OrderPaid(u64) }
    /// # fn join<C: ChannelHandler<OrderEvent>>(bridge: PhoenixPubSub, socket: &mut Socket<'_, C>) -> Subscription {
    /// let channel = socket.address();
    /// bridge.subscribe_with(socket, "orders", move |event: OrderEvent| channel.cast(event))
    /// # }
    /// ```
    #[must_use = "dropping the subscription ends it"]
    pub fn subscribe_with<M: DeserializeOwned>(
        &self,
        owner: &impl Owner,
        topic: &str,
        deliver: impl Fn(M) + Send + Sync + 'static,
    ) -> Subscription {
        self.bridge.subscribe(owner, topic, move |topic, term| match from_term(term) {
            Ok(message) => deliver(message),
            Err(error) => tracing::debug!(topic, %error, "a subscriber skipped a message of another type"),
        })
    }
}

impl fmt::Debug for PhoenixPubSub {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("PhoenixPubSub").field(&self.bridge.adapter).finish()
    }
}
