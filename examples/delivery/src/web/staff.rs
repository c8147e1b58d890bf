//! The live page of the open orders, for cooks and couriers. Its filter is in the URL.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use throng::live::{Flash, Html, LiveView, MountError, View, html};
use throng::web::axum::extract::{Query, State};
use throng::{prelude::*, queries::Count};

use self::Event::Decide;
use super::{api, tracking::summary};
use crate::order::{Details, OPEN, Stage};
use crate::{accounts::User, app::Shop};

pub(super) struct Board {
    user: User,
    shop: Shop,
    filter: Option<Stage>,
    orders: Vec<Details>,
    counts: BTreeMap<Option<Stage>, Count>,
    is_stale: bool,
}

#[derive(Deserialize)]
pub(super) struct Filter {
    stage: Option<Stage>,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Event {
    Decide(String, Stage),
}

impl LiveView for Board {
    type Event = Event;
    type Args = (User, State<Shop>, Query<Filter>);

    async fn mount((user, shop, filter): Self::Args, view: &mut View<Self>) -> Result<Self, MountError> {
        api::require_staff(&shop, &user)?;
        let mut counts = BTreeMap::new();
        for stage in [None, Some(Stage::Paid), Some(Stage::Cooking), Some(Stage::Underway)] {
            let name = format!("count of {stage:?}");
            let watch = shop.orders.query(&OPEN).eq(stage).watch_count(1_000);
            let first = view.watch_now(&name, watch, move |board, count, _| {
                if let Ok(count) = count {
                    board.counts.insert(stage, count);
                }
            });
            if let Some(count) = first.await {
                counts.insert(stage, count?);
            }
        }
        let query = shop.orders.query(&OPEN).eq(filter.stage);
        let orders = query.page().await?.rows.into_iter().map(|row| row.summary).collect();
        view.watch("orders", query.watch(), |board, page, _| {
            board.is_stale = page.is_err();
            let Ok(page) = page else { return };
            board.orders = page.rows.into_iter().map(|row| row.summary).collect();
        });
        view.set_title("Open orders");
        Ok(Board { user, shop: shop.0, filter: filter.stage, orders, counts, is_stale: false })
    }

    async fn handle_event(&mut self, Decide(id, stage): Event, view: &mut View<Self>) -> Result<(), Exit> {
        if let Err(error) = api::decide(&self.shop, &self.user, id, stage).await {
            view.flash(Flash::error(error.to_string()));
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        let url = |stage: &Option<Stage>| stage.map_or("/staff".into(), |it| format!("/staff?stage={it:?}"));
        html! {
            <main>
                <h1>"Open orders"</h1>
                <nav>
                    <a for={(stage, count) in &self.counts} patch={url(stage)}
                        aria-current={*stage == self.filter}>
                        <b>{count}</b> " " {stage.map_or("Open".into(), |stage| format!("{stage:?}"))}
                    </a>
                </nav>
                <p if={self.is_stale} class="flash" role="alert">"This list may be out of date."</p>
                <ul class="board">
                    <li for={order in &self.orders} key={order.id}>{summary(order)} {self.actions(order)}</li>
                </ul>
                <p if={self.orders.is_empty()} class="empty">"No order is waiting."</p>
            </main>
        }
    }
}

impl Board {
    fn actions(&self, order: &Details) -> Html<Event> {
        let is_mine = order.courier.as_ref() == Some(&self.user.id);
        let actions: &[_] = match order.stage {
            Stage::Paid => &[("Accept", Stage::Cooking), ("Decline", Stage::Declined)],
            Stage::Cooking => &[("Pick up", Stage::Underway)],
            Stage::Underway if is_mine => &[("Hand over", Stage::Delivered)],
            _ => &[],
        };
        html! {
            <div class="actions">
                <button for={(label, to) in actions} on:click={Decide(order.id.clone(), *to)}>{label}</button>
                <span if={is_mine} id={format!("ride:{}", order.id)} phx-hook="Ride" hidden></span>
            </div>
        }
    }
}
