//! The routes. Each one below `/o/{organisation}` takes an [`access::Access`].

mod access;
mod api;
mod erasure;
mod home;
mod import;
mod inbox;
mod layout;
mod members;
mod new_ticket;
mod ticket;

use throng::web::axum::routing::{get, post};
use throng::{app::App, live::client};

use crate::Services;

pub(crate) fn add(app: App<Services>) -> App<Services> {
    app.pages(client!(), layout::document)
        .routes(layout::ASSETS.routes())
        .route("/", get(home::show).post(home::create))
        .route("/demo", post(home::demo))
        .view::<inbox::Inbox>("/o/{organisation}")
        .view::<new_ticket::NewTicket>("/o/{organisation}/tickets/new")
        .view::<ticket::TicketPage>("/o/{organisation}/tickets/{number}")
        .route("/o/{organisation}/tickets/{number}/files/{comment}/{index}", get(ticket::download))
        .view::<members::Members>("/o/{organisation}/members")
        .route("/o/{organisation}/erase", get(erasure::confirm).post(erasure::erase))
        .view::<import::ImportPage>("/o/{organisation}/import")
        .route("/o/{organisation}/api/tickets", post(api::open))
        .route("/o/{organisation}/api/tickets/{number}", get(api::show))
        .route("/o/{organisation}/api/tickets/{number}/comments", post(api::comment))
        .route("/o/{organisation}/api/import", get(api::import_stage).post(api::import))
}
