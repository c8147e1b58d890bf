//! A page number in the URL, and each way to leave it.

use serde::{Deserialize, Serialize};
use throng::{
    live::{Flash, Html, Js, LiveView, MountError, View, html},
    prelude::*,
    web::axum::extract::Query,
};

const LAST_PAGE: u32 = 500;

pub(super) struct Book {
    page: u32,
    patches: u32,
}

#[derive(Deserialize)]
pub(super) struct Params {
    #[serde(default)]
    page: u32,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Event {
    Skip,
    Finish,
    Leave,
    Reload,
}

impl LiveView for Book {
    type Event = Event;
    type Args = Query<Params>;

    async fn mount(Query(Params { page }): Self::Args, view: &mut View<Self>) -> Result<Self, MountError> {
        view.set_title(format!("Page {page}"));
        Ok(Book { page, patches: 0 })
    }

    async fn joined(&mut self, view: &mut View<Self>) -> Result<(), Exit> {
        if self.page > LAST_PAGE {
            view.patch(format!("?page={LAST_PAGE}")).replace_history();
        }
        Ok(())
    }

    async fn handle_patch(&mut self, Query(params): Self::Args, view: &mut View<Self>) -> Result<(), Exit> {
        self.page = params.page;
        self.patches += 1;
        view.set_title(format!("Page {}", self.page));
        Ok(())
    }

    async fn handle_event(&mut self, event: Event, view: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Skip => {
                view.patch(format!("/book?page={}", self.page + 10));
            }
            Event::Finish => {
                view.flash(Flash::info("<Finished>"));
                view.navigate("/lists");
            }
            Event::Reload => view.redirect("/book#top"),
            Event::Leave => {
                view.flash(Flash::error("Left"));
                view.redirect("/plain");
            }
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        html! {
            <h1>"Page " {self.page}</h1>
            <p id="patches">{self.patches}</p>
            <a patch={format!("/book?page={}", self.page + 1)}>"Next"</a>
            <a patch="/book?page=99" replace>"Replace"</a>
            <a patch="/lists">"Patch to lists"</a>
            <a navigate="/counter/book">"Counter"</a>
            <p for={name in ["Account", "Files", "Lists", "Plain", "Profile"]}>
                <a navigate={format!("/{}", name.to_lowercase())}>{name}</a>
            </p>
            <button on:click={Event::Skip}>"Skip"</button>
            <button on:click={Event::Finish}>"Finish"</button>
            <button on:click={Event::Leave}>"Leave"</button>
            <button on:click={Event::Reload}>"Reload"</button>
            <button on:click={Js::new().patch("?page=2")}>"Second"</button>
            <button on:click={Js::new().navigate("?page=3")}>"Third"</button>
        }
    }
}
