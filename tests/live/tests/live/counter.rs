//! A view that counts clicks, broadcasts, ticks and the results of tasks.

use std::cell::Cell;

use futures_util::stream;
use serde::{Deserialize, Serialize};
use serde_json::json;
use throng::{
    live::{Html, LiveView, MountError, View, html},
    prelude::*,
    web::axum::Router,
};
use tokio::time::sleep;

use crate::support::{App, SECOND};

pub(crate) const TOPIC: &str = "counters";

pub(crate) fn routes() -> Router {
    Router::new().route("/", Counter::route())
}

/// Adds one to each counter.
pub(crate) fn broadcast(app: &App) {
    app.pubsub.broadcast(TOPIC, "add", json!({})).unwrap();
}

#[derive(Default)]
pub(crate) struct Counter {
    count: u64,
    renders: Cell<u64>,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Event {
    Add,
    Set {
        count: u64,
    },
    /// Replies with the number of renders before this event.
    Renders,
    Sleep,
    AddLater(u64),
    Tick,
    Watch(usize),
    Announce,
    Cancel,
    Panic,
    PanicInTask,
    Fail,
}

impl LiveView for Counter {
    type Event = Event;
    type Args = ();

    async fn mount((): (), view: &mut View<Self>) -> Result<Self, MountError> {
        view.subscribe(TOPIC, |counter, _, _| counter.count += 1).await;
        Ok(Counter::default())
    }

    async fn handle_event(&mut self, event: Event, view: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Add => self.count += 1,
            Event::Set { count } => self.count = count,
            Event::Renders => view.reply(self.renders.get())?,
            Event::Sleep => sleep(SECOND).await,
            Event::AddLater(amount) => {
                view.task("source", sleep(SECOND), move |counter, (), _| counter.count += amount)
            }
            Event::Tick => view.every("source", SECOND, |counter, _| counter.count += 1),
            Event::Watch(items) => view.watch("source", stream::iter(0..items), |counter, item, _| {
                assert_eq!(counter.count, item as u64, "items arrive in order");
                counter.count += 1;
            }),
            Event::Announce => {
                view.subscribe(TOPIC, |_, _, view| view.push_event("added", ()).unwrap()).await
            }
            Event::Cancel => view.cancel("source"),
            Event::Panic => panic!("the test asks for a panic"),
            Event::PanicInTask => {
                view.task("source", async { panic!("the test asks for it") }, |_, (), _| {})
            }
            Event::Fail => return Err(Exit::other("the test asks for an error")),
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        self.renders.update(|renders| renders + 1);
        html! {
            <h1>{"A value that never changes"}</h1>
            <p id="count">{self.count}</p>
            <button id="add" on:click={Event::Add}>"Add"</button>
            <button id="largest" on:click={Event::Set { count: u64::MAX }}>"Largest"</button>
            <button id="reset" on:click={Event::Set { count: 0 }} disabled={self.count == 0}>"Reset"</button>
        }
    }
}
