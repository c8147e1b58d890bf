//! Tests the dashboard with HTTP requests over TCP.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod access;
mod cluster;
#[cfg(feature = "jobs")]
mod jobs;
mod mounted;
mod names;
mod prefix;
mod requests;
#[cfg(feature = "durable")]
mod shards;
#[cfg(feature = "durable")]
mod stored;

use std::{net::SocketAddr, time::SystemTime};

use base64::{Engine, prelude::BASE64_STANDARD_NO_PAD};
use futures_util::{SinkExt, StreamExt};
use throng_dashboard::{Dashboard, DashboardBuilder, DashboardError};
use throng_runtime::{
    Address, CrashReport, Ctx, Distribution, GenServer, Handled, Handler, Init, MergedDuplicate,
    Message as ProcessMessage, MovingProcess, Node, NodeProcesses, Supervisor,
    breaker::{Breaker, BreakerState, TripPolicy},
    status::{Column, Row, StatusTable},
};
use throng_test_support::http::Request;
use throng_web::{Endpoint, Presence, PubSub};
use tokio::sync::oneshot;
use tokio_tungstenite::{
    connect_async,
    tungstenite::{Message, client::IntoClientRequest},
};

const LOOPBACK: ([u8; 4], u16) = ([127, 0, 0, 1], 0);

/// Starts a node with a dashboard.
async fn start_dashboard(change: impl FnOnce(DashboardBuilder) -> DashboardBuilder) -> (Node, Dashboard) {
    let node = Node::new("shop");
    let dashboard = change(Dashboard::builder(&node)).build().unwrap();
    node.start(dashboard.listen(LOOPBACK).unwrap()).await.unwrap();
    (node, dashboard)
}

/// A page as a program gets it that knows the printed address.
async fn open(dashboard: &Dashboard, path: &str) -> String {
    let (addr, url) = (dashboard.local_addr().unwrap(), dashboard.url().unwrap());
    let key = url.strip_prefix(&format!("http://{addr}")).unwrap();
    get(addr, &format!("{key}{path}"), &[("host", "localhost")]).await
}

/// The answer to a request with these headers: its status line, the other lines, and the body.
async fn get(addr: SocketAddr, path: &str, headers: &[(&str, &str)]) -> String {
    let mut request = Request::get(addr, path);
    for (name, value) in headers {
        request = request.header(name, value);
    }
    let response = request.send().await;
    format!("{}\r\n\r\n{}", response.head, response.body)
}

fn status(answer: &str) -> &str {
    answer.split(' ').nth(1).unwrap_or_default()
}

#[tokio::test(flavor = "multi_thread")]
async fn o21_every_page_shows_its_contents() {
    let (node, dashboard) = start_dashboard(|builder| builder).await;
    let (sleeps, asleep) = oneshot::channel();
    let sleeper = node.spawn(async move |ctx| {
        ctx.set_label("the <sleeper>");
        let _ = sleeps.send(());
        std::future::pending::<()>().await
    });
    asleep.await.unwrap();
    let id = sleeper.to_string();
    let process = format!("/processes/{}", id.trim_matches(['<', '>']));
    for (path, words) in [
        ("/", "Needs attention"),
        ("/processes?by=queue", "No process has a message waiting."),
        ("/processes?find=SLEEPER", "the &lt;sleeper&gt;"),
        ("/processes?find=SLEEPER", "<title>“SLEEPER” · shop</title>"),
        (&process, "<title>the &lt;sleeper&gt; &lt;"),
        (&process, "the &lt;sleeper&gt;</dd>"),
        ("/processes/999999.1", "The process has exited."),
        ("/processes/999999.1", "<title>Process 999999.1 · shop</title>"),
        ("/tree", "Process tree"),
        ("/breakers", "Breakers"),
        ("/channels", "has no endpoint to show"),
        ("/incidents", "Incidents"),
    ] {
        let answer = open(&dashboard, path).await;
        assert!(status(&answer) == "200" && answer.contains(words), "{path}: {answer}");
        assert!(answer.contains("content-security-policy: default-src 'none'"), "{path}: {answer}");
    }
    assert_eq!(status(&open(&dashboard, "/elsewhere").await), "404");
}

struct Import;

impl GenServer for Import {
    type Args = ();

    async fn init((): (), ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.set_label("<b>orders</b>");
        Ok(Import)
    }
}

struct Line;

impl ProcessMessage for Line {
    type Reply = ();
}

impl Handler<Line> for Import {
    async fn handle(&mut self, _: Line, _: &mut Ctx<Self>) -> Handled<Line> {
        panic!("<script>alert(7)</script>")
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn o25_an_incident_leads_to_its_crash_report() {
    let (node, dashboard) = start_dashboard(|builder| builder).await;
    let tree = node.start(Supervisor::one_for_one("imports")).await.unwrap();
    let import = Supervisor::start_child(&tree, Import::child(())).await.unwrap();
    import.cast(Line).unwrap();
    node.wait(import).await;

    let incidents = open(&dashboard, "/incidents").await;
    let id = import.to_string();
    let story = format!("/processes/{}", id.trim_matches(['<', '>']));
    assert!(incidents.contains(&format!("<a href=\"../..{story}\">Crash report")), "{incidents}");

    let story = open(&dashboard, &story).await;
    for part in [
        "dashboard::Line",
        "&lt;b&gt;orders&lt;/b&gt;",
        "&lt;script&gt;alert(7)",
        "imports",
        "dashboard/main.rs:",
    ] {
        assert!(story.contains(part), "{part:?} is not in {story}");
    }
    assert!(!story.contains("<script>alert") && !story.contains("<b>orders"), "{story}");
    // There is one if the environment asks for it.
    let has_backtrace = CrashReport::of(import).unwrap().backtrace().is_some();
    assert_eq!(story.contains("<summary>Backtrace</summary>"), has_backtrace, "{story}");
}

/// A page from elsewhere can have its own name lead to this machine.
#[tokio::test(flavor = "multi_thread")]
async fn o21_without_a_password_only_this_machine_is_answered() {
    let (_node, dashboard) = start_dashboard(|builder| builder).await;
    let addr = dashboard.local_addr().unwrap();
    for path in ["/", "/processes", "/tree", "/breakers", "/channels", "/incidents", "/token"] {
        assert_eq!(status(&get(addr, path, &[("host", "shop.example.org")]).await), "403", "{path}");
    }
    let upgrade = [
        ("host", "localhost"),
        ("upgrade", "websocket"),
        ("connection", "upgrade"),
        ("sec-websocket-version", "13"),
        ("sec-websocket-key", "AAAAAAAAAAAAAAAAAAAAAA=="),
        ("sec-websocket-protocol", "phoenix, base64url.bearer.phx.Z3Vlc3NlZA"),
    ];
    let refused = get(addr, "/live/websocket?vsn=2.0.0", &upgrade).await;
    assert_eq!(status(&refused), "403", "a socket with a token that was made up: {refused}");
}

#[tokio::test(flavor = "multi_thread")]
async fn o21_the_password_admits_clients_from_any_host() {
    let (_node, dashboard) = start_dashboard(|builder| builder.password("open, sesame!")).await;
    let addr = dashboard.local_addr().unwrap();
    let (host, good) = (("host", "shop.example.org"), "Basic YWRhOm9wZW4sIHNlc2FtZSE=");
    assert_eq!(status(&get(addr, "/", &[host, ("authorization", good)]).await), "200");
    for wrong in [&[host][..], &[host, ("authorization", "Basic YWRhOm9wZW4=")], &[("host", "localhost")]] {
        let refused = get(addr, "/", wrong).await;
        assert!(status(&refused) == "401" && refused.contains("www-authenticate: Basic"), "{refused}");
    }
}

#[tokio::test]
async fn o21_listening_on_other_addresses_needs_a_strong_password() {
    let node = Node::new("shop");
    let (open, anywhere) = (Dashboard::builder(&node).build().unwrap(), ([0, 0, 0, 0], 0));
    assert!(open.listen(anywhere).unwrap_err().to_string().contains("needs a password"));
    let weak = Dashboard::builder(&node).password("sesame").build();
    assert!(matches!(weak, Err(DashboardError::WeakPassword)));
    assert!(Dashboard::builder(&node).password("open, sesame!").build().unwrap().listen(anywhere).is_ok());
}

#[tokio::test(flavor = "multi_thread")]
async fn o21_the_largest_topics_are_listed_with_their_presences() {
    let presence = Presence::new("customers", &PubSub::new());
    let door = Endpoint::builder(&Node::new("door"), presence.pubsub()).build().unwrap();
    let (node, dashboard) = start_dashboard(|builder| builder.endpoint(&door).presence(&presence)).await;
    let (begins, begun) = oneshot::channel();
    node.spawn(async move |ctx| {
        let _here = ["<news>", "<news>"].map(|topic| presence.pubsub().subscribe_with(&ctx, topic, |_| ()));
        for name in ["ann", "bob", "eve"] {
            presence.track(&ctx, "aisle", name, serde_json::json!({})).unwrap();
        }
        let _ = begins.send(());
        std::future::pending::<()>().await
    });
    begun.await.unwrap();
    let page = open(&dashboard, "/channels").await;
    let rows = [
        "aisle</td><td class=\"number\">0</td><td class=\"number\">3<",
        "&lt;news&gt;</td><td class=\"number\">2<",
    ];
    let places = rows.map(|row| page.find(row).unwrap_or_else(|| panic!("{row:?} is not in {page}")));
    assert!(places[0] < places[1], "the largest comes first: {page}");
}

/// Pushes an action over a page's socket with this token, and returns the outcome.
async fn push_action(live: &str, cookie: &str, token: &str, event: &str, payload: &str) -> String {
    let token = BASE64_STANDARD_NO_PAD.encode(token.rsplit("\r\n").next().unwrap());
    let mut request = format!("{live}/websocket?vsn=2.0.0").into_client_request().unwrap();
    let offer = format!("phoenix, base64url.bearer.phx.{token}").parse().unwrap();
    request.headers_mut().insert("sec-websocket-protocol", offer);
    request.headers_mut().insert("cookie", cookie.parse().unwrap());
    let (mut socket, _) = connect_async(request).await.unwrap();
    let push = format!(r#"["1","2","page","{event}",{payload}]"#);
    let mut last = String::new();
    for message in [r#"["1","1","page","phx_join",{"address":"/incidents"}]"#, &push] {
        socket.send(Message::text(message)).await.unwrap();
        last = socket.next().await.unwrap().unwrap().into_text().unwrap().to_string();
    }
    last
}

#[tokio::test(flavor = "multi_thread")]
async fn o21_a_dashboard_acts_only_where_that_is_allowed() {
    let bank = Breaker::builder("the bank of this test", TripPolicy::Consecutive(1)).build().unwrap();
    let breaker = format!(r#"{{"breaker":"{}"}}"#, bank.name());
    let act = async |dashboard: &Dashboard, event: &str, payload: &str| {
        let live = format!("ws://{}/live", dashboard.local_addr().unwrap());
        push_action(&live, "", &open(dashboard, "/token").await, event, payload).await
    };

    let (node, dashboard) = start_dashboard(|builder| builder).await;
    let process = node.spawn(async |_| std::future::pending::<()>().await);
    for (event, payload) in [("kill", &format!(r#"{{"process":"{process}"}}"#)), ("disable", &breaker)] {
        let answer = act(&dashboard, event, payload).await;
        assert!(answer.contains("this dashboard only looks"), "{answer}");
    }
    assert!(node.is_alive(process) && bank.state() == BreakerState::Closed);

    let (node, dashboard) = start_dashboard(DashboardBuilder::allow_actions).await;
    let process = node.spawn(async |_| std::future::pending::<()>().await);
    let answer = act(&dashboard, "kill", &format!(r#"{{"process":"{process}"}}"#)).await;
    assert!(answer.contains(r#""status":"ok""#), "{answer}");
    node.wait(process).await;
    bank.record_failure();
    for (event, state) in [
        ("reset", BreakerState::Closed),
        ("disable", BreakerState::Disabled),
        ("enable", BreakerState::Closed),
    ] {
        let answer = act(&dashboard, event, &breaker).await;
        assert!(answer.contains(r#""status":"ok""#) && bank.state() == state, "{event}: {answer}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_overview_shows_distributed_processes_by_node_with_moves_and_merges() {
    const KEY: &str = "<b>old";
    let (node, dashboard) = start_dashboard(|builder| builder).await;
    assert!(!open(&dashboard, "/").await.contains("Distributed processes"));
    node.list_distribution_with("rooms", || {
        let mut rooms = Distribution::default();
        (rooms.name, rooms.moving_count, rooms.merged_count) = ("rooms".to_owned(), 1, 7);
        rooms.nodes = vec![NodeProcesses { node: "chat-1".to_owned(), processes: 1_200 }];
        rooms.moving = vec![MovingProcess { key: KEY.to_owned(), from: "chat-1".to_owned() }];
        let [key, from, into] = ["lobby", "chat-2", "chat-1"].map(str::to_owned);
        rooms.merged = vec![MergedDuplicate { key, from, into, at: SystemTime::now() }];
        Some(rooms)
    });
    let page = open(&dashboard, "/").await;
    for words in [
        "Distributed processes",
        "1,200",
        "<bdi>&lt;b&gt;old</bdi>",
        "<bdi>lobby</bdi>",
        "<strong>7</strong>",
    ] {
        assert!(page.contains(words), "{words}: {page}");
    }
}

#[tokio::test]
async fn the_status_page_shows_the_tables_of_any_crate() {
    static REPLICAS: StatusTable<(), 1, 2> = StatusTable::new(
        "replica",
        "Replicas",
        ["host"],
        [Column::seconds("lag", "Its lag."), Column::counter("reads", "Reads so far.")],
        |()| vec![Row::new([&"db-1"], [0.04, 1_200.0]), Row::new([&"<b>old"], [f64::NAN, 0.0]).warn("down")],
    );
    let source = std::sync::Arc::new(());
    REPLICAS.register(&source);
    let (_node, dashboard) = start_dashboard(|builder| builder).await;
    let page = open(&dashboard, "/status").await;
    let warned = r#"<bdi>&lt;b&gt;old</bdi> <strong class="alarm"><bdi>down</bdi>"#;
    for words in ["<h2>Replicas</h2>", ">Reads</th>", "40 ms", "1,200", warned] {
        assert!(page.contains(words), "{words}: {page}");
    }
}
