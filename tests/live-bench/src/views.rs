//! The views that are measured, and the channel that they are compared with.

use serde::{Deserialize, Serialize};
use throng_live::{Html, LiveView, MountError, View, html};
use throng_runtime::Exit;
use throng_web::{Channel, JoinError, Reply, Socket, axum::extract::Path};

#[derive(Serialize, Deserialize)]
pub(crate) enum Event {
    Click,
}

pub(crate) struct Counter(u64);

impl LiveView for Counter {
    type Event = Event;
    type Args = ();

    async fn mount((): (), _: &mut View<Self>) -> Result<Self, MountError> {
        Ok(Counter(0))
    }

    async fn handle_event(&mut self, _: Event, _: &mut View<Self>) -> Result<(), Exit> {
        self.0 += 1;
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        html! { <h1>"Count: " {self.0}</h1><button id="button" on:click={Event::Click}>"Add"</button> }
    }
}

/// Each view owns its rows: a number and a name.
pub(crate) struct List(Vec<(u64, String)>);

impl LiveView for List {
    type Event = Event;
    type Args = Path<u64>;

    async fn mount(Path(rows): Path<u64>, _: &mut View<Self>) -> Result<Self, MountError> {
        Ok(List((1..=rows).map(|id| (id, format!("item {id}"))).collect()))
    }

    async fn handle_event(&mut self, _: Event, _: &mut View<Self>) -> Result<(), Exit> {
        self.0[1].1 = "<renamed>".to_owned();
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        html! {
            <ul><li for={(id, name) in &self.0} key={id} id={format!("i{id}")}>{name}</li></ul>
            <button id="button" on:click={Event::Click}>"Rename"</button>
        }
    }
}

/// A counter in one template with rows that do not change.
pub(crate) struct Beside(u64);

impl LiveView for Beside {
    type Event = Event;
    type Args = ();

    async fn mount((): (), _: &mut View<Self>) -> Result<Self, MountError> {
        Ok(Beside(0))
    }

    async fn handle_event(&mut self, _: Event, _: &mut View<Self>) -> Result<(), Exit> {
        self.0 += 1;
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        html! {
            <h1>"Count: " {self.0}</h1><button id="button" on:click={Event::Click}>"Add"</button>
            <table><tr for={row in 0..1_000} key={row}><td for={cell in 0..5}>{row * cell}</td></tr></table>
        }
    }
}

/// Gets the push of a click, and replies with the name of its event.
pub(crate) struct Echo;

#[derive(Deserialize)]
#[serde(tag = "event", content = "payload", rename_all = "snake_case")]
pub(crate) enum EchoEvent {
    Event(Push),
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Push {
    event: String,
}

impl Channel for Echo {
    type Assigns = ();
    type Params = ();
    type Event = EchoEvent;

    async fn join((): (), _: &mut Socket<'_, Self>) -> Result<Self, JoinError> {
        Ok(Echo)
    }

    async fn handle_in(&mut self, event: EchoEvent, _: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        let EchoEvent::Event(push) = event;
        Ok(Reply::ok(push))
    }
}
