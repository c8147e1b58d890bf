//! One visitor does not use up the kept states of the others.

use throng::{
    live::{Html, LiveView, MountError, NoEvent, View, html},
    prelude::*,
    web::axum::Router,
};

use crate::support::{App, MILLISECOND, Ticket};

/// Whether it was restored.
struct Draft<const BYTES: usize>(bool);

impl<const BYTES: usize> LiveView for Draft<BYTES> {
    type Event = NoEvent;
    type Args = ();

    async fn mount((): (), view: &mut View<Self>) -> Result<Self, MountError> {
        Ok(Draft(view.keep(|_| "a".repeat(BYTES)).await.is_some()))
    }

    async fn handle_event(&mut self, event: NoEvent, _: &mut View<Self>) -> Result<(), Exit> {
        match event {}
    }

    fn render(&self) -> Html {
        html! { <h1>{self.0}</h1><input name="text" /> }
    }
}

#[tokio::test(start_paused = true)]
async fn lv23_the_pages_of_one_visitor_evict_only_each_other() {
    let app = App::new(Router::new().route("/", Draft::<65_000>::route()));
    let mut other = app.open("/").await;
    other.disconnect();
    let browser = app.browser();
    for _ in 0..1_050 {
        throng_test::advance(MILLISECOND).await;
        app.join(&Ticket::load(&browser, "/").await, 0).await.unwrap();
    }
    other.connect().await;
    assert_eq!(other.text("h1"), "true");
}

#[tokio::test(start_paused = true)]
async fn lv8_a_user_who_has_typed_is_told_of_a_lost_state() {
    let app = App::new(Router::new().route("/", Draft::<300_000>::route()));
    let mut page = app.open("/").await;
    page.reconnect().await;
    assert!(!page.has(".flash"));
    page.fill("input", "a").await;
    page.reconnect().await;
    assert!(page.text(".flash-error").contains("may be lost"));
}
