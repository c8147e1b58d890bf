//! Patches, navigation, redirects, titles and flash messages.

use serde::{Deserialize, Serialize};
use serde_json::json;
use throng::{
    live::{Flash, Html, Layout, LiveView, MountError, View, html},
    prelude::*,
    web::axum::{Router, extract::RawQuery, routing::get},
};
use throng_test::{advance, live::TestPage};

use crate::{
    counter::{self, Counter},
    support::{App, SECOND},
};

/// Shows each query that it was called with.
struct List(Vec<String>);

#[derive(Serialize, Deserialize)]
enum Go {
    Patch(String),
    Replace(String),
    Navigate(String),
    Redirect(String),
    External(String),
    Later(Box<Go>),
}

impl Go {
    fn run(self, view: &mut View<List>) {
        match self {
            Go::Patch(to) => _ = view.patch(to),
            Go::Replace(to) => view.patch(to).replace_history(),
            Go::Navigate(to) => _ = view.navigate(to),
            Go::Redirect(to) => view.redirect(to),
            Go::External(to) => view.redirect_external(to),
            Go::Later(go) => return view.task("go", tokio::time::sleep(SECOND), |_, (), view| go.run(view)),
        }
        view.flash(Flash::info("<Done>"));
    }
}

impl List {
    fn show(&mut self, RawQuery(query): RawQuery, view: &mut View<Self>) {
        let query = query.unwrap_or_default();
        match query.as_str() {
            "old" => view.patch("?new").replace_history(),
            "loop" => _ = view.patch("?loop"),
            _ => view.set_title(format!("List {query}")),
        }
        self.0.push(query);
    }
}

impl LiveView for List {
    type Event = Go;
    type Args = RawQuery;

    async fn mount(query: RawQuery, view: &mut View<Self>) -> Result<Self, MountError> {
        let mut list = List(Vec::new());
        list.show(query, view);
        Ok(list)
    }

    async fn handle_event(&mut self, go: Go, view: &mut View<Self>) -> Result<(), Exit> {
        go.run(view);
        Ok(())
    }

    async fn handle_patch(&mut self, query: RawQuery, view: &mut View<Self>) -> Result<(), Exit> {
        self.show(query, view);
        Ok(())
    }

    fn render(&self) -> Html<Go> {
        html! {
            <ol><li for={query in &self.0}>{query}</li></ol>
            <a id="second" patch={"/list?2"}>"2"</a>
            <a id="third" patch={"/list?3"} replace>"3"</a>
            <a id="counter" navigate={"/"}>"Counter"</a>
            <a id="patch-counter" patch={"/"}>"Counter"</a>
        }
    }
}

fn app() -> App {
    let about = async |layout: Layout| layout.page("About", html! { <h1>"About"</h1> });
    let failure = async |layout: Layout| layout.redirect("/list", Flash::error("Failed"));
    let plain = Router::new().route("/about", get(about)).route("/failure", get(failure));
    App::new(counter::routes().route("/list", List::route()).merge(plain))
}

fn flashes(page: &TestPage) -> Vec<String> {
    page.texts(".flash span")
}

#[tokio::test(start_paused = true)]
async fn lv12_patches_and_the_history_call_the_same_view() {
    let app = app();
    let mut page = app.open("/list?1").await;
    page.click("#second").await;
    page.click("#third").await;
    page.back().await;
    page.forward().await;
    page.push("Patch", json!("?4")).await;
    page.push("Replace", json!("?5")).await;
    page.back().await;
    assert_eq!(page.texts("li"), ["1", "2", "3", "1", "3", "4", "5", "3"]);
    assert_eq!((page.url(), page.title().as_str(), app.live.counts().mounts), ("/list?3", "List 3", 1));
    page.reconnect().await;
    assert_eq!(page.texts("li"), ["3"]);
}

#[tokio::test(start_paused = true)]
async fn lv12_a_link_to_another_view_needs_no_page_load_and_ends_the_old_view() {
    let app = app();
    let mut page = app.open("/list?1").await;
    for link in ["#counter", "#patch-counter"] {
        page.click(link).await;
        page.click("#add").await;
        assert_eq!((page.url(), page.title().as_str(), app.views::<List>().len()), ("/", "", 0));
        page.back().await;
        assert_eq!(page.title(), "List 1");
    }
    assert_eq!((page.page_loads(), app.views::<Counter>().len()), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn lv12_a_view_without_handle_patch_is_mounted_again() {
    let mut raw = app().raw("/").await;
    let reply = raw.push("live_patch", json!({ "url": "http://localhost/?2" })).await;
    assert_eq!(reply["response"], json!({ "link_redirect": true }));
}

#[tokio::test(start_paused = true)]
async fn lv12_each_navigation_of_an_event_or_a_task_shows_its_flash_once() {
    let app = app();
    for (kind, to, url, page_loads) in [
        ("Patch", "?2", "/list?2", 1),
        ("Patch", "?old", "/list?new", 1),
        ("Patch", "/", "/", 1),
        ("Patch", "/about", "/about", 2),
        ("Navigate", "/", "/", 1),
        ("Navigate", "/list?old", "/list?new", 1),
        ("Navigate", "/about", "/about", 2),
        ("Redirect", "/", "/", 2),
        ("Redirect", "/list?old", "/list?new", 2),
        ("Redirect", "/about", "/about", 2),
    ] {
        for (event, value) in [(kind, json!(to)), ("Later", json!({ kind: to }))] {
            let mut page = app.open("/list").await;
            page.push(event, value).await;
            page.wait_until(url, |page| page.url() == url).await;
            assert_eq!(flashes(&page), ["<Done>"], "{page:?}");
            assert_eq!(page.page_loads(), page_loads, "{page:?}");
            page.reload().await;
            assert!(!page.has(".flash"), "{page:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn lv12_back_returns_from_a_patch_whose_url_the_view_has_corrected() {
    let mut page = app().open("/list?1").await;
    page.push("Patch", json!("?old")).await;
    assert_eq!(page.url(), "/list?new");
    page.back().await;
    assert_eq!(page.url(), "/list?1");
}

#[tokio::test(start_paused = true)]
async fn lv12_a_flash_outlasts_a_late_join_and_ends_with_its_button_or_a_link() {
    let app = app();
    for selector in [".flash-error button", "#second", "#counter"] {
        let mut page = app.browser().load("/failure").await;
        advance(11 * SECOND).await;
        page.connect().await;
        assert_eq!(flashes(&page), ["Failed"]);
        page.click(selector).await;
        assert!(!page.has(".flash"));
        page.reconnect().await;
        assert!(!page.has(".flash"));
    }
}

#[tokio::test(start_paused = true)]
async fn lv12_only_an_external_redirect_leaves_the_site() {
    let app = app();
    for kind in ["Patch", "Navigate", "Redirect", "External"] {
        for to in ["https://shop.invalid/", "//shop.invalid/", "/\\shop.invalid", "javascript:alert(1)"] {
            let mut page = app.open("/list").await;
            page.push(kind, json!(to)).await;
            let may_leave = kind == "External" && to.starts_with("https");
            assert_eq!(!page.url().starts_with('/'), may_leave, "{page:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn lv12_a_loop_of_patches_ends_the_view() {
    let app = app();
    let mut page = app.browser().allow_crashes().open("/list?1").await;
    page.push("Patch", json!("?loop")).await;
    assert_eq!((page.url(), app.live.counts().mounts), ("/list?1", 2));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lv12_the_end_of_the_old_view_never_disturbs_the_next_on_the_same_topic() {
    let app = app();
    let mut page = app.open("/list").await;
    for _ in 0..200 {
        page.push("Navigate", json!("/")).await;
        counter::broadcast(&app);
        page.back().await;
    }
    assert_eq!((page.page_loads(), app.live.counts().mounts), (1, 401));
}
