//! The router decides on each page load, join, patch and navigation.

use std::time::Duration;

use serde_json::json;
use throng::{
    live::{Html, Live, LiveOptions, LiveView, MountError, NoEvent, SocketId, View, client, html},
    prelude::*,
    web::{
        Tokens,
        axum::{
            Router,
            extract::{Path, Request},
            http::StatusCode,
            middleware::{Next, from_fn},
            routing::get,
        },
    },
};
use throng_test::{SimulatedCluster, advance};
use tokio::time::sleep;

use crate::support::{App, MILLISECOND, SECOND, Sessions, Ticket, User};

struct Folder(String);

impl LiveView for Folder {
    type Event = NoEvent;
    type Args = (User, Path<String>);

    async fn mount((User(user), Path(name)): Self::Args, _: &mut View<Self>) -> Result<Self, MountError> {
        Ok(Folder(format!("{name} of {user}")))
    }

    async fn handle_event(&mut self, event: NoEvent, _: &mut View<Self>) -> Result<(), Exit> {
        match event {}
    }

    async fn handle_patch(&mut self, args: Self::Args, view: &mut View<Self>) -> Result<(), Exit> {
        *self = Folder::mount(args, view).await.unwrap();
        Ok(())
    }

    fn render(&self) -> Html {
        html! {
            <h1>{self.0}</h1>
            <p for={name in ["sent", "admin"]} id={name}>
                <a class="patch" patch={format!("/{name}")}>"Patch"</a>
                <a class="navigate" navigate={format!("/{name}")}>"Navigate"</a>
            </p>
        }
    }
}

fn routes(sessions: &Sessions) -> Router {
    let guard = from_fn(async |request: Request, next: Next| match request.uri().path() {
        "/admin" => Err(StatusCode::FORBIDDEN),
        "/outage" => Err(StatusCode::SERVICE_UNAVAILABLE),
        _ => Ok(next.run(request).await),
    });
    let routes = Router::new().route("/{name}", Folder::route()).route("/login", get("Log in"));
    routes.layer(guard).with_state(sessions.clone())
}

fn app() -> (App, Sessions) {
    let sessions = Sessions::default();
    (App::new(routes(&sessions)), sessions)
}

#[tokio::test(start_paused = true)]
async fn lv13_an_extractor_decides_at_the_get_at_each_join_and_at_each_navigation() {
    let (app, sessions) = app();
    let ada = sessions.log_in(&app, "ada");
    let unjoined = Ticket::load(&ada, "/inbox").await;
    let mut pages = [ada.open("/inbox").await, ada.open("/inbox").await, ada.open("/inbox").await];
    sessions.remove("ada");

    assert_eq!(ada.open("/inbox").await.url(), "/login");
    assert_eq!(app.join(&unjoined, 0).await.unwrap_err(), "refused");
    pages[0].reconnect().await;
    pages[1].click("#sent .patch").await;
    pages[2].click("#sent .navigate").await;
    assert_eq!(pages.each_ref().map(|page| page.url()), ["/login"; 3]);
    advance(SECOND).await;
    assert_eq!((app.live.counts().mounts, app.views::<Folder>().len()), (4, 0));
}

#[tokio::test(start_paused = true)]
async fn lv13_a_layer_also_guards_patches_navigation_and_joins() {
    let (app, sessions) = app();
    let ada = sessions.log_in(&app, "ada");
    for link in [".patch", ".navigate"] {
        let mut page = ada.open("/inbox").await;
        page.click(&format!("#sent {link}")).await;
        assert_eq!(page.text("h1"), "sent of ada");
        page.click(&format!("#admin {link}")).await;
        assert_eq!(page.status(), 403);
    }
    let mut ticket = Ticket::load(&ada, "/inbox").await;
    let mut raw = app.join(&ticket, 0).await.unwrap();
    let reply = raw.push("live_patch", json!({ "url": "/admin" })).await;
    assert_eq!(reply["response"], json!({ "link_redirect": true }));
    for (url, reason) in [("/admin", "unauthorized"), ("/login", "unauthorized"), ("/outage", "unavailable")]
    {
        ticket.url = url.to_owned();
        assert_eq!(app.join(&ticket, 1).await.unwrap_err(), reason);
    }
}

#[tokio::test(start_paused = true)]
async fn lv13_a_token_joins_only_unchanged_in_its_browser_and_on_its_page() {
    let (app, sessions) = app();
    let own = Ticket::load(&sessions.log_in(&app, "ada"), "/inbox").await;
    let other = Ticket::load(&sessions.log_in(&app, "ada"), "/inbox").await;
    let spliced = [&own.token[..40], &other.token[40..]].concat();
    for (wrong, reason) in [
        (Ticket { token: String::new(), ..own.clone() }, "refused"),
        (Ticket { token: spliced, ..own.clone() }, "refused"),
        (Ticket { url: String::new(), ..own.clone() }, "refused"),
        (Ticket { cookies: "user=ada".to_owned(), ..own.clone() }, "refused"),
        (Ticket { cookies: other.cookies.clone(), ..own.clone() }, "stale"),
        (Ticket { topic: own.topic.clone(), ..other.clone() }, "refused"),
    ] {
        assert_eq!(app.join(&wrong, 0).await.unwrap_err(), reason);
    }
    for payload in [own.join_payload(0), json!({}), json!({ "url": 7 })] {
        let mut raw = app.connect(&other).await;
        assert_eq!(raw.call(&own.topic, "phx_join", payload).await["status"], "error");
    }
    app.join(&own, 0).await.unwrap();
    assert_eq!((app.live.counts().mounts, app.live.counts().adoptions), (2, 1));
}

#[tokio::test(start_paused = true)]
async fn lv13_the_next_user_of_a_browser_does_not_get_the_views_of_the_last() {
    let (app, sessions) = app();
    let browser = sessions.log_in(&app, "ada");
    let mut page = browser.open("/inbox").await;
    let mut unjoined = Ticket::load(&browser, "/inbox").await;
    sessions.log_in(&app, "bob");
    browser.set_cookie("user", "bob");
    unjoined.cookies = unjoined.cookies.replace("user=ada", "user=bob");
    assert_eq!(app.join(&unjoined, 0).await.unwrap_err(), "refused");
    page.reconnect().await;
    assert_eq!((page.text("h1").as_str(), page.page_loads()), ("inbox of bob", 2));
}

#[tokio::test(start_paused = true)]
async fn lv13_after_a_change_of_the_secret_a_page_is_loaded_again() {
    let (app, sessions) = app();
    let mut page = sessions.log_in(&app, "ada").open("/inbox").await;
    let tokens = Tokens::new("another secret of this application").unwrap();
    let live = Live::builder(&app.node, &app.pubsub, tokens, client!()).build();
    page.reconnect_to(&live.endpoint(routes(&sessions)).build().unwrap()).await;
    assert_eq!((page.is_connected(), page.page_loads()), (true, 2));
}

// Tokens use the system's clock.
#[tokio::test]
async fn lv13_a_token_expires() {
    let sessions = Sessions::default();
    let options = LiveOptions::default().with(|options| options.token_max_age = SECOND);
    let app = App::with(routes(&sessions), |live| live.options(options));
    let ticket = Ticket::load(&sessions.log_in(&app, "ada"), "/inbox").await;
    let mut early = app.connect(&ticket).await;
    sleep(Duration::from_millis(1_100)).await;
    assert_eq!(app.join(&ticket, 0).await.unwrap_err(), "stale");
    assert_eq!(early.push("phx_join", ticket.join_payload(1)).await["response"]["reason"], "stale");
}

#[tokio::test(start_paused = true)]
async fn lv13_the_socket_checks_the_origin() {
    let (app, sessions) = app();
    let ticket = Ticket::load(&sessions.log_in(&app, "ada"), "/inbox").await;
    for (origin, refusal) in
        [("http://localhost", None), ("https://other.invalid", Some(StatusCode::FORBIDDEN))]
    {
        let mut request = ticket.handshake();
        request.headers_mut().insert("origin", origin.parse().unwrap());
        assert_eq!(app.endpoint.connect(request).await.err().map(|response| response.status()), refusal);
    }
}

async fn two_nodes(cluster: &mut SimulatedCluster, sessions: &Sessions) -> [App; 2] {
    let nodes = [cluster.start("a").await, cluster.start("b").await];
    let apps =
        nodes.map(|node| App::on(&node, PubSub::over(node.cluster().clone()), routes(sessions), |live| live));
    advance(SECOND).await;
    apps
}

fn log_out(app: &App, sessions: &Sessions, name: &str) {
    sessions.remove(name);
    SocketId::new(format!("user:{name}")).disconnect(&app.pubsub).unwrap();
}

#[tokio::test(start_paused = true)]
async fn lv13_a_logout_ends_the_views_of_that_user_on_all_nodes() {
    let mut cluster = SimulatedCluster::new();
    let sessions = Sessions::default();
    let [a, b] = two_nodes(&mut cluster, &sessions).await;
    let _bob = sessions.log_in(&b, "bob").open("/inbox").await;
    let view_of_bob = b.views::<Folder>();
    let on_a = sessions.log_in(&a, "ada").open("/inbox").await;
    let on_b = sessions.log_in(&b, "ada").open("/inbox").await;
    log_out(&a, &sessions, "ada");
    advance(SECOND).await;
    assert_eq!([a.views::<Folder>(), b.views::<Folder>()].concat(), view_of_bob);
    for mut page in [on_a, on_b] {
        page.wait_until("the login", |page| page.url() == "/login").await;
    }
}

#[tokio::test(start_paused = true)]
async fn lv13_no_view_outlives_a_logout_at_any_moment_of_its_join() {
    let mut cluster = SimulatedCluster::new();
    let sessions = Sessions::default();
    let [a, b] = two_nodes(&mut cluster, &sessions).await;
    for delay in 0..30 {
        let mut page = sessions.log_in(&a, "ada").open("/inbox").await;
        let logout = async {
            sleep(delay / 2 * MILLISECOND).await;
            log_out(if delay % 2 == 0 { &a } else { &b }, &sessions, "ada");
        };
        tokio::join!(page.reconnect_to(&b.endpoint), logout);
        page.wait_until("the login", |page| page.url() == "/login").await;
    }
    advance(SECOND).await;
    assert_eq!(b.views::<Folder>(), []);
}
