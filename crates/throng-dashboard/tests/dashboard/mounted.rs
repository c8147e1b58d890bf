//! The dashboard in an application's own router, behind its own login.

use std::net::SocketAddr;

use throng_dashboard::{Dashboard, DashboardBuilder};
use throng_runtime::{Defaults, Node};
use throng_web::axum::{
    self, Router,
    extract::Request,
    http::{StatusCode, header},
    middleware::{Next, from_fn},
    response::Response,
};
use tokio::net::TcpListener;

use super::{get, push_action, status};

const ADMIN: (&str, &str) = ("cookie", "session=admin");

async fn admins_only(request: Request, next: Next) -> Result<Response, StatusCode> {
    let is_admin = request.headers().get(header::COOKIE).is_some_and(|cookie| cookie == ADMIN.1);
    if is_admin { Ok(next.run(request).await) } else { Err(StatusCode::FORBIDDEN) }
}

/// An application that has a dashboard somewhere.
async fn application(
    change: impl FnOnce(DashboardBuilder) -> DashboardBuilder,
    mount: impl FnOnce(Router) -> Router,
) -> (Node, SocketAddr) {
    let node = Node::new("shop");
    let dashboard = change(Dashboard::builder(&node)).build().unwrap();
    let routes = mount(dashboard.router()).layer(from_fn(admins_only));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let addr = listener.local_addr().unwrap();
    tokio::spawn(axum::serve(listener, routes).into_future());
    (node, addr)
}

/// The targets of a page's links, scripts and forms, resolved as a browser does.
pub(super) fn link_targets(page: &str, path: &str) -> Vec<String> {
    let links =
        ["href=\"", "src=\"", "action=\""].into_iter().flat_map(|attribute| page.split(attribute).skip(1));
    let folder = path.split('?').next().unwrap().rsplit_once('/').unwrap().0;
    let links = links.map(|rest| {
        let link = rest.split('"').next().unwrap().replace("&amp;", "&");
        if link.starts_with('/') {
            return link;
        }
        let mut segments: Vec<_> = folder.split('/').collect();
        for segment in link.split('/') {
            match segment {
                "." => {}
                ".." => drop(segments.pop()),
                segment => segments.push(segment),
            }
        }
        segments.join("/")
    });
    links.collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn links_work_at_every_mount_path() {
    type Mount = fn(Router) -> Router;
    let mounts: [(&str, &[&str], Mount); 5] = [
        ("/admin/dashboard", &["", "/"], |routes| Router::new().nest_service("/admin/dashboard", routes)),
        ("/ops", &[""], |routes| Router::new().nest("/ops", routes)),
        ("/of/acme%20inc/live", &["", "/"], |routes| Router::new().nest_service("/of/{tenant}/live", routes)),
        ("/a/b", &[""], |routes| Router::new().nest("/a", Router::new().nest("/b", routes))),
        ("", &["/"], |routes| routes),
    ];
    for (path, roots, mount) in mounts {
        let (_node, addr) = application(|builder| builder, mount).await;
        let pages =
            ["/overview", "/processes", "/processes?find=x", "/processes/999999.1", "/tree", "/incidents"];
        for page in roots.iter().chain(&pages) {
            let page = format!("{path}{page}");
            let answer = get(addr, &page, &[("host", "shop.example.org"), ADMIN]).await;
            assert_eq!(status(&answer), "200", "{page}: {answer}");
            let links = link_targets(&answer, &page);
            assert!(links.len() > 8, "{links:?}");
            for link in links {
                let answer = get(addr, &link, &[("host", "shop.example.org"), ADMIN]).await;
                assert_eq!(status(&answer), "200", "{link} of {page}: {answer}");
            }
        }
        assert_eq!(status(&get(addr, &format!("{path}/tree"), &[("host", "localhost")]).await), "403");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mounted_dashboard_acts_over_a_socket_below_its_path() {
    let (node, addr) = application(DashboardBuilder::allow_actions, |routes| {
        Router::new().nest_service("/admin/dashboard", routes)
    })
    .await;
    let process = node.spawn(async |_| std::future::pending::<()>().await);
    let token = get(addr, "/admin/dashboard/token", &[("host", "localhost"), ADMIN]).await;
    let live = format!("ws://{addr}/admin/dashboard/live");
    let answer = push_action(&live, ADMIN.1, &token, "kill", &format!(r#"{{"process":"{process}"}}"#)).await;
    assert!(answer.contains(r#""status":"ok""#), "{answer}");
    node.wait(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mounted_dashboard_takes_samples_and_checks_its_password() {
    let (_node, addr) = application(|builder| builder, |routes| routes).await;
    while !get(addr, "/", &[("host", "localhost"), ADMIN]).await.contains("<figure>") {
        tokio::task::yield_now().await;
    }
    let (_node, addr) = application(|builder| builder.password("open, sesame!"), |routes| routes).await;
    assert_eq!(status(&get(addr, "/", &[("host", "localhost"), ADMIN]).await), "401");
    let password = ("authorization", "Basic YWRhOm9wZW4sIHNlc2FtZSE=");
    assert_eq!(status(&get(addr, "/", &[("host", "localhost"), ADMIN, password]).await), "200");
}

#[tokio::test(flavor = "multi_thread")]
async fn under_the_new_defaults_mounted_routes_need_a_password_or_a_declared_login() {
    type Change = fn(DashboardBuilder) -> DashboardBuilder;
    let cases: [(Change, &str); 3] = [
        (|builder| builder, "403"),
        (|builder| builder.password("a long enough password"), "401"),
        (DashboardBuilder::behind_login, "200"),
    ];
    for (change, expected) in cases {
        let node = Node::new("shop").with_defaults(Defaults::V0_1_5);
        let routes = change(Dashboard::builder(&node)).build().unwrap().router();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addr = listener.local_addr().unwrap();
        tokio::spawn(axum::serve(listener, routes).into_future());
        for path in ["/overview", "/token"] {
            assert_eq!(status(&get(addr, path, &[]).await), expected, "{path}");
        }
    }
}
