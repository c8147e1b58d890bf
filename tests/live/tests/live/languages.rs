//! A layout that sees the request, pages for errors, and other languages.

use serde::{Deserialize, Serialize};
use throng::{
    live::{
        Form, FormErrors, Html, LiveView, MountError, Page, Query, Validate, View, html, language,
        set_language, translate,
    },
    prelude::*,
    web::axum::{Router, extract::Request, http::StatusCode, middleware::map_request, routing::get},
};

use crate::support::App;

#[derive(Deserialize)]
struct Filter {
    page: Option<u8>,
    tag: Vec<String>,
}

impl Validate for Filter {
    fn validate(&self, errors: &mut FormErrors) {
        errors.check("page", self.page != Some(0), translate("Begin with 1."));
    }
}

struct List(Filter, Form<Filter>);

#[derive(Serialize, Deserialize)]
enum Event {
    Change(Form<Filter>),
    French,
}

impl LiveView for List {
    type Event = Event;
    type Args = Query<Filter>;

    async fn mount(Query(filter): Self::Args, view: &mut View<Self>) -> Result<Self, MountError> {
        view.set_description(translate("A <list>"));
        Ok(List(filter, Form::default()))
    }

    async fn handle_event(&mut self, event: Event, _: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Change(form) => self.1 = form,
            Event::French => assert!(set_language("fr")),
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        html! {
            <h1 on:click={Event::French}>{translate("Tags: ")} {self.0.tag.concat()} {self.0.page}</h1>
            <form id="filter" on:change={Event::Change}>{self.1.field("page").input("text", "Page")}</form>
        }
    }
}

fn app() -> App {
    let log_in = async |mut request: Request| {
        set_language("de");
        request.extensions_mut().insert("Ada");
        request
    };
    let routes = Router::new()
        .route("/", List::route())
        .route("/busy", get((StatusCode::TOO_MANY_REQUESTS, [("retry-after", "5")], "<wait>")))
        .fallback(StatusCode::NOT_FOUND)
        .layer(map_request(log_in));
    App::with(routes, |live| {
        live.layout(layout)
            .languages(["en", "de", "fr"], |language, text| Some(format!("{language}: {text}")))
    })
}

fn layout(page: Page) -> Html {
    html! {
        <html lang={language()}>
            <head>{page.head}</head>
            <body>
                <nav>{page.request.extensions.get::<&str>()} {page.request.uri.path()}</nav>
                {page.body}
            </body>
        </html>
    }
}

#[tokio::test(start_paused = true)]
async fn lv20_lv21_a_page_has_its_user_and_its_language() {
    let app = app();
    let mut page = app.open("/?page=&tag=a").await;
    assert_eq!(page.texts("[lang=de] nav, h1"), ["Ada/", "de: Tags: a"]);
    assert!(page.has("meta[content='de: A <list>']") && page.has("[data-texts*='de: The connection']"));
    page.reconnect().await;
    for (text, error) in [("256", "de: Enter 255 or less."), ("0", "de: Begin with 1.")] {
        page.fill("input", text).await;
        assert_eq!(page.text(".field-error"), error);
    }
    page.click("h1").await;
    assert_eq!(page.text("h1"), "fr: Tags: a");
}

#[tokio::test(start_paused = true)]
async fn lv20_a_browser_gets_an_error_as_a_page_and_a_program_as_it_is() {
    let app = app();
    for (url, status, text) in [
        ("/busy", 429, "de: <wait>"),
        ("/none", 404, "de: Not Found"),
        ("/?page=x", 400, "page: de: Enter a whole"),
    ] {
        let page = app.open(url).await;
        assert!(page.status() == status && page.text("[lang=de] body").contains(text), "{page:?}");
    }
    let response = app.browser().request(Request::get("/busy").body("").unwrap()).await;
    assert_eq!(response.body(), "<wait>");
}
