//! The channel `ride:ORDER`, on which the order's courier sends positions. They are not stored.

use serde::{Deserialize, Serialize, de::IgnoredAny};
use throng::prelude::*;

use crate::accounts::{Auth, User};
use crate::{app::Shop, order::DurableOrderClient};

#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Position {
    pub x: u8,
    pub y: u8,
}

#[derive(Deserialize)]
#[serde(tag = "event", content = "payload", rename_all = "snake_case")]
enum Event {
    Moved(Position),
}

struct Ride;

impl Channel for Ride {
    type Assigns = (User, Shop);
    type Params = IgnoredAny;
    type Event = Event;

    async fn join(_: IgnoredAny, socket: &mut Socket<'_, Self>) -> Result<Self, JoinError> {
        let (user, shop) = socket.assigns();
        let order = shop.orders.via(socket.topic().replacen("ride:", "", 1)).read().await?;
        let courier = order.filter(|order| order.stage.is_open()).and_then(|order| order.courier);
        if courier.as_ref() == Some(&user.id) { Ok(Ride) } else { Err(JoinError::refused("not your ride")) }
    }

    async fn handle_in(&mut self, event: Event, socket: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        let Event::Moved(position) = event;
        socket.broadcast("moved", position)?;
        Ok(Reply::ack())
    }
}

pub(super) fn sockets(auth: Auth, shop: Shop) -> SocketRouter<(User, Shop)> {
    SocketRouter::with_state((auth, shop), async |(auth, shop): (Auth, Shop), info| {
        Ok((auth.connect(info).await?, shop))
    })
    .auth_token()
    .id(|(user, _)| Some(user.socket_id()))
    .channel::<Ride>("ride:*")
}
