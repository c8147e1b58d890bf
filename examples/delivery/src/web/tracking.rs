//! The live page on which a customer follows an order and its courier.

use throng::live::{Html, LiveView, MountError, NoEvent, View, html};
use throng::web::axum::extract::{Path, State};

use super::{api, courier::Position};
use crate::order::{Details, Order, Stage, euros};
use crate::{accounts::User, app::Shop};

pub(super) struct Tracking {
    order: Details,
    position: Option<Position>,
}

impl LiveView for Tracking {
    type Event = NoEvent;
    type Args = (User, State<Shop>, Path<String>);

    async fn mount((user, shop, Path(id)): Self::Args, view: &mut View<Self>) -> Result<Self, MountError> {
        let order = api::find(&shop, &user, id).await?;
        view.watch("order", shop.orders.watch(&order.id), |state, saved, _| {
            if let Ok(Some(Order { details: Some(order), .. })) = saved {
                state.order = order;
            }
        });
        let topic = format!("ride:{}", order.id);
        view.subscribe(&topic, |state, moved, _| state.position = moved.payload().parse().ok()).await;
        view.set_title("Your order");
        Ok(Tracking { order, position: None })
    }

    fn render(&self) -> Html {
        let news = match self.order.stage {
            Stage::Placed => "We are taking your payment",
            Stage::Paid => "Waiting for the restaurant",
            Stage::Cooking => "Your meal is being cooked",
            Stage::Underway => "Your courier is on the way",
            Stage::Delivered => "Enjoy your meal",
            Stage::Declined | Stage::Refunded => "Sorry, we cannot deliver. You get your money back",
        };
        html! {
            <main>
                <h1 aria-live="polite">{news}</h1>
                <ul><li>{summary(&self.order)}</li></ul>
                <svg if={self.order.stage.is_open()} viewBox="0 0 200 100" role="img" aria-label="The route">
                    <path d="M20 80H80V40H140V20H180" />
                    <text x="20" y="91">"Restaurant"</text> <text x="180" y="13">"You"</text>
                    <circle if={let Some(Position { x, y }) = self.position} cx={x} cy={y} r="4" />
                </svg>
            </main>
        }
    }
}

pub(super) fn summary(Details { id, cart, cents, stage, .. }: &Details) -> Html {
    let stage = format!("{stage:?}");
    html! {
        <a href={format!("/orders/{id}")}><b>{cart.dish}</b> <small>{cart.address}</small></a>
        {euros(*cents)} <span data-stage={stage}>{stage}</span>
    }
}
