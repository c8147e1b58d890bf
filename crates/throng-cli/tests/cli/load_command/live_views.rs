//! Clients of a live view.

use std::sync::{Arc, atomic::Ordering::SeqCst};

use serde::{Deserialize, Serialize};
use throng::{
    live::{Html, Js, LiveView, MountError, View, html},
    prelude::*,
    web::{
        Cookies,
        axum::{
            Router,
            extract::{Path, State},
            http::HeaderMap,
            response::Redirect,
            routing::post,
        },
    },
};

use crate::load_command::{
    server::Seen,
    support::{Site, texts},
};

const SCENARIO: &str = r##"stages = [{ clients = 5, over = "100ms" }, { clients = 5, over = "500ms" }]
[[client]]
login = { path = "/form-login", form.user = "user-{client}" }
page = "/counters/user-{client}"
push = [
  { name = "add", click = "#add", every = "100ms" },
  { name = "commands", click = "#commands", every = "100ms" },
  { event = "Add", payload.text = "<'&amp;\">", every = "100ms" },
]
"##;
const TEXT: &str = "<'&amp;\">";

pub(super) fn routes(seen: &Arc<Seen>) -> Router {
    let log_in = async |form: String| ([("set-cookie", format!("{form}; Path=/"))], Redirect::to("/"));
    let routes = Router::new().route("/counters/{user}", Counter::route()).route("/form-login", post(log_in));
    routes.with_state(seen.clone())
}

struct Counter(Arc<Seen>);

#[derive(Serialize, Deserialize)]
enum Event {
    Add { text: String },
}

impl LiveView for Counter {
    type Event = Event;
    type Args = (Path<String>, HeaderMap, State<Arc<Seen>>);

    async fn mount(
        (Path(user), headers, State(seen)): Self::Args,
        _: &mut View<Self>,
    ) -> Result<Self, MountError> {
        if Cookies::new(&headers).get("user") != Some(&user) {
            return Err(MountError::redirect("/"));
        }
        seen.names.lock().unwrap().push(user);
        Ok(Counter(seen))
    }

    async fn handle_event(&mut self, Event::Add { text }: Event, _: &mut View<Self>) -> Result<(), Exit> {
        assert_eq!(text, TEXT);
        self.0.pushes.fetch_add(1, SeqCst);
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        let add = || Event::Add { text: TEXT.to_owned() };
        html! {
            <p>{"A page that needs several reads. ".repeat(10_000)}</p>
            <button id="add" on:click={add()}>"Add"</button>
            <button id="commands" on:click={Js::new().hide("p").push(add())}>"Add"</button>
        }
    }
}

#[test]
fn j28_clients_log_in_load_a_page_join_its_view_and_click() {
    let site = Site::live(SCENARIO);
    let figures = site.run(0);
    assert_eq!(figures["errors"], 0, "{figures}");
    assert_eq!(figures["pushes"], site.seen.pushes.load(SeqCst));
    for name in ["add", "commands", "Add"] {
        assert!(figures["latency_ms"][name]["samples"].as_u64().unwrap() >= 25, "{figures}");
    }
    assert_eq!(site.seen.names.lock().unwrap().len(), 5, "each view mounts once");
}

#[test]
fn j28_a_mistake_about_a_live_view_is_explained() {
    let site = Site::live(SCENARIO);
    for (right, wrong, exit_code, cause) in [
        ("form.user", "form.name", 1, "the page has the HTTP status 303"),
        ("/counters/user-{client}", "/health/live", 1, "the page has no live view"),
        ("#add", "#missing", 1, "no element #missing"),
        ("event = \"Add\"", "event = \"Other\"", 1, "Other: refused: the view has no event"),
        ("#add", "button", 2, "`click` has to be the id of an element"),
        ("name = \"add\"", "event = \"add\"", 2, "`event` cannot be used with `click`"),
        ("\"/counters", "\"counters", 2, "`page` has to be a path"),
        ("page =", "join.topic =", 2, "`click` needs a client of a live view"),
    ] {
        site.write(&SCENARIO.replacen(right, wrong, 1));
        let (figures, errors) = texts(&site.command(&["--json"]).output().unwrap(), exit_code);
        assert!(figures.contains(cause) || errors.contains(cause), "{wrong}: {figures}{errors}");
    }
}
