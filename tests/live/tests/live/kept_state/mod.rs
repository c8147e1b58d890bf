//! A view keeps its state through reconnects and deploys.

mod cluster;
mod one_node;

use std::fmt::Display;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use throng::{
    live::{Html, LiveView, MountError, View, html},
    prelude::*,
    web::axum::Router,
};

use crate::support::{SECOND, Sessions, User};

/// What a version of the application keeps.
trait Kept: Clone + Default + Display + Serialize + DeserializeOwned + Send + 'static {}

impl Kept for String {}
impl Kept for u32 {}

fn routes<T: Kept>(sessions: &Sessions) -> Router {
    Router::new().route("/{name}", Draft::<T>::route()).with_state(sessions.clone())
}

struct Draft<T>(T);

#[derive(Deserialize)]
enum Event<T> {
    Set(T),
    SetSlowly(T),
    Work(u32),
    Panic,
    Fail,
}

impl<T: Kept> LiveView for Draft<T> {
    type Event = Event<T>;
    type Args = User;

    async fn mount(_: User, view: &mut View<Self>) -> Result<Self, MountError> {
        Ok(Draft(view.keep(|draft| draft.0.clone()).await.unwrap_or_default()))
    }

    async fn handle_event(&mut self, event: Event<T>, _: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Set(value) => self.0 = value,
            Event::SetSlowly(value) => {
                tokio::time::sleep(SECOND / 2).await;
                self.0 = value;
            }
            Event::Work(seconds) => tokio::time::sleep(seconds * SECOND).await,
            Event::Panic => panic!("the test asks for a panic"),
            Event::Fail => return Err(Exit::other("the test asks for an error")),
        }
        Ok(())
    }

    fn render(&self) -> Html<Event<T>> {
        html! { <p>{self.0.to_string()}</p><a navigate={"/other"}>"Other"</a> }
    }
}
