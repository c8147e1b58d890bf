//! A disconnect ends all views of its user, with their queued events.

use std::sync::{
    Arc,
    atomic::{AtomicU32, Ordering::SeqCst},
};

use serde::{Deserialize, Serialize};
use throng::{
    live::{Html, LiveView, MountError, SocketId, View, html},
    prelude::*,
    web::axum::{Extension, Router},
};

use crate::support::{App, SECOND, Sessions, Ticket, User};

/// Counts the refunds.
struct Staff(Arc<AtomicU32>);

#[derive(Serialize, Deserialize)]
enum Event {
    Refund,
}

impl LiveView for Staff {
    type Event = Event;
    type Args = (User, Extension<Arc<AtomicU32>>);

    async fn mount((_, Extension(refunds)): Self::Args, _: &mut View<Self>) -> Result<Self, MountError> {
        Ok(Staff(refunds))
    }

    async fn handle_event(&mut self, _: Event, _: &mut View<Self>) -> Result<(), Exit> {
        self.0.fetch_add(1, SeqCst);
        tokio::time::sleep(SECOND).await;
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        html! { <p>"Staff"</p> }
    }
}

async fn load(refunds: Arc<AtomicU32>) -> (App, Ticket) {
    let sessions = Sessions::default();
    let app = App::new(
        Router::new().route("/", Staff::route()).layer(Extension(refunds)).with_state(sessions.clone()),
    );
    let ticket = Ticket::load(&sessions.log_in(&app, "ada"), "/").await;
    (app, ticket)
}

#[tokio::test(start_paused = true)]
async fn lv13_a_join_after_a_disconnect_mounts_again() {
    let (app, ticket) = load(Arc::default()).await;
    SocketId::new("user:ada").disconnect(&app.pubsub).unwrap();
    let _page = app.join(&ticket, 0).await.unwrap();
    assert_eq!((app.live.counts().mounts, app.views::<Staff>().len()), (2, 1));
}

#[tokio::test(start_paused = true)]
async fn lv13_queued_events_do_not_run_after_a_disconnect() {
    let refunds = Arc::new(AtomicU32::new(0));
    let (app, ticket) = load(refunds.clone()).await;
    let mut page = app.join(&ticket, 0).await.unwrap();
    for _ in 0..3 {
        page.send(&ticket.topic, "event", serde_json::json!({ "event": "Refund" })).await;
    }
    throng_test::advance(SECOND / 2).await;
    let view = app.views::<Staff>()[0];
    SocketId::new("user:ada").disconnect(&app.pubsub).unwrap();
    app.node.wait(view).await;
    assert_eq!(refunds.load(SeqCst), 1);
}
