//! The access of an open page is checked again (LV28), and what a page loses is logged (LV29).

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng::{
    live::{Html, LiveStream, LiveView, MountError, View, html},
    prelude::Exit,
    web::axum::{Router, routing::get},
};
use throng_test_support::Log;
use tokio::time::sleep;

use crate::support::{App, SECOND, Sessions, User};

#[derive(Serialize, Deserialize)]
enum Event {
    Add,
    Toggle,
    Clear,
    Export(u64),
}

struct Admin {
    added: u32,
    ticks: u32,
    rows: LiveStream<u32>,
    is_shown: bool,
}

impl LiveView for Admin {
    type Event = Event;
    type Args = User;

    async fn mount(_: User, view: &mut View<Self>) -> Result<Self, MountError> {
        view.every("tick", 25 * SECOND, |admin, _| admin.ticks += 1);
        Ok(Admin { added: 0, ticks: 0, rows: LiveStream::new("row"), is_shown: true })
    }

    async fn handle_event(&mut self, event: Event, view: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Add => {
                self.added += 1;
                self.rows.insert(self.added, self.added);
            }
            Event::Toggle => self.is_shown = !self.is_shown,
            Event::Clear => self.rows.reset(),
            Event::Export(id) => view.push_event("export", [id])?,
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        html! {
            <p id="added">{self.added}</p>
            <button id="add" on:click={Event::Add}>"Add"</button>
            <button id="toggle" on:click={Event::Toggle}>{self.ticks}</button>
            <button id="clear" on:click={Event::Clear}>"Clear"</button>
            <button id="small" on:click={Event::Export(1 << 53)}>"Export"</button>
            <button id="large" on:click={Event::Export((1 << 53) + 1)}>"Export"</button>
            <ul if={self.is_shown} id="rows" phx-update="stream"><li stream={row in &self.rows}>{row}</li></ul>
        }
    }
}

fn routes(sessions: &Sessions) -> Router {
    Router::new().route("/", Admin::route()).route("/login", get("Log in")).with_state(sessions.clone())
}

#[tokio::test(start_paused = true)]
async fn lv28_the_event_of_a_user_who_has_lost_access_loads_the_page_and_is_not_handled() {
    for (start, url) in [(App::with_new_defaults as fn(Router) -> App, "/login"), (App::new, "/")] {
        let sessions = Sessions::default();
        let mut page = sessions.log_in(&start(routes(&sessions)), "ada").open("/").await;
        page.click("#add").await;
        assert_eq!(page.text("#added"), "1");
        sessions.remove("ada");
        page.click("#add").await;
        assert_eq!(page.url(), url);
    }
}

#[tokio::test(start_paused = true)]
async fn lv28_a_page_that_only_listens_gets_no_update_a_minute_after_its_access_has_ended() {
    let sessions = Sessions::default();
    let app = App::with_new_defaults(routes(&sessions));
    let mut page = sessions.log_in(&app, "ada").open("/").await;
    sleep(Duration::from_secs(80)).await;
    page.wait_for_text("#toggle", "3").await;
    sessions.remove("ada");
    page.wait_until("it has left", |page| page.url() == "/login").await;
    assert_eq!(app.views::<Admin>(), []);
}

#[tokio::test(start_paused = true)]
async fn lv29_a_stream_that_returns_without_its_rows_and_a_rounded_integer_are_warnings() {
    let (log, _guard) = Log::capture();
    let sessions = Sessions::default();
    let mut page = sessions.log_in(&App::new(routes(&sessions)), "ada").open("/").await;
    for button in ["#toggle", "#add", "#toggle", "#toggle", "#clear", "#toggle", "#add", "#small"] {
        page.click(button).await;
    }
    assert_eq!((page.count("li"), log.lines_with("WARN")), (1, Vec::new()));
    for button in ["#toggle", "#toggle", "#large"] {
        page.click(button).await;
    }
    assert!(log.lines_with("a stream has lost its rows")[0].contains("row"));
    assert_eq!(log.lines_with("JavaScript rounds").len(), 1);
}
