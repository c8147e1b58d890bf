//! A private view. Anybody can log in under any name.

use std::{collections::HashSet, sync::Arc};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use throng::{
    live::{Html, LiveView, MountError, SocketId, View, html},
    prelude::*,
    web::axum::{
        Json, Router,
        extract::{FromRequestParts, Path, State},
        http::{
            header::{COOKIE, SET_COOKIE},
            request::Parts,
        },
        response::{IntoResponse, Redirect},
        routing::get,
    },
};

pub(super) fn routes(pubsub: &PubSub) -> Router {
    Router::new()
        .route("/account", Account::route())
        .route("/login/{name}", get(log_in))
        .route("/logout", get(log_out))
        .route("/revoke/{name}", get(revoke))
        .with_state(Sessions { pubsub: pubsub.clone(), names: Arc::default() })
}

#[derive(Clone)]
struct Sessions {
    pubsub: PubSub,
    names: Arc<Mutex<HashSet<String>>>,
}

async fn log_in(Path(name): Path<String>, State(sessions): State<Sessions>) -> impl IntoResponse {
    let cookie = format!("user={name}; Path=/");
    sessions.names.lock().insert(name);
    ([(SET_COOKIE, cookie)], Redirect::to("/account"))
}

async fn log_out(User(name): User, State(sessions): State<Sessions>) -> Redirect {
    sessions.names.lock().remove(&name);
    SocketId::new(name).disconnect(&sessions.pubsub).expect("a local broadcast succeeds");
    Redirect::to("/plain")
}

/// Ends a session, and leaves its sockets open.
async fn revoke(Path(name): Path<String>, State(sessions): State<Sessions>) -> Json<bool> {
    Json(sessions.names.lock().remove(&name))
}

struct User(String);

impl FromRequestParts<Sessions> for User {
    type Rejection = Redirect;

    async fn from_request_parts(request: &mut Parts, sessions: &Sessions) -> Result<User, Redirect> {
        let cookies = request.headers.get(COOKIE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let name = cookies.split("; ").find_map(|cookie| cookie.strip_prefix("user=")).unwrap_or_default();
        if !sessions.names.lock().contains(name) {
            return Err(Redirect::to("/plain"));
        }
        request.extensions.insert(SocketId::new(name));
        Ok(User(name.to_owned()))
    }
}

struct Account {
    name: String,
    count: u32,
}

#[derive(Serialize, Deserialize)]
enum Event {
    Add,
}

impl LiveView for Account {
    type Event = Event;
    type Args = User;

    async fn mount(User(name): User, view: &mut View<Self>) -> Result<Self, MountError> {
        Ok(Account { name, count: view.keep(|account| account.count).await.unwrap_or(0) })
    }

    async fn handle_event(&mut self, Event::Add: Event, _: &mut View<Self>) -> Result<(), Exit> {
        self.count += 1;
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        html! {
            <h1>{self.name}</h1>
            <p>"Private count: " <b id="count">{self.count}</b></p>
            <button on:click={Event::Add}>"Add"</button>
            <a patch="/account?details">"Details"</a>
        }
    }
}
