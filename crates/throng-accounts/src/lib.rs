//! Sign-up, login, profiles and API tokens: begin with [`Accounts`].
//!
//! ```text
//!   request ─► Auth ─► User ─► your routes and views
//!               │ └─► your Pages
//!               ▼
//!            Accounts ─► a durable process for each account, with your Profile
//!               └─► jobs ─► your Mails ─► Mailer
//! ```
//!
//! This crate has what guards a login: passwords, sessions, mailed links, API tokens and limits. The
//! application has the [`Pages`], the texts of the [`Mails`] and the type of the [`Profile`], which
//! `throng generate accounts` writes. Roles are the application's too.
//!
//! In an `App`, `.accounts::<Profile>(pages, mails)` adds all of it. By hand:
//!
//! ```
//! use std::sync::Arc;
//!
//! use throng::accounts::{Accounts, Auth, Mails, Pages, Profile, User};
//! use throng::web::axum::{Router, routing::get};
//! use throng::{jobs::Worker, mail::Mailer, prelude::*, store::Store, web::Tokens};
//!
//! fn wire<P: Profile>(
//!     store: &Store,
//!     pubsub: &PubSub,
//!     tokens: Arc<Tokens>,
//!     (pages, mails): (impl Pages, impl Mails),
//! ) -> (ChildSpec<Supervisor>, Router) {
//!     let accounts = Accounts::<P>::new(store, pubsub);
//!     let worker = accounts.add_jobs(Worker::new(store), Mailer::terminal(), mails);
//!     let tree = Supervisor::rest_for_one("shop").child(store).child(&accounts).child(worker);
//!
//!     let auth = Auth::new(&accounts, tokens, "https://shop.example", pages);
//!     let routes = Router::new().route("/me", get(async |user: User| user.email));
//!     (tree, auth.wrap(routes)) // for `Live::endpoint`
//! }
//! ```
//!
//! The guide is `docs/web/accounts.md`, and the rules are in `docs/internals/account-rules.md`.
#![forbid(unsafe_code)]

mod account;
mod accounts;
mod api_token;
mod auth;
mod directory;
mod email;
mod error;
mod jobs;
mod limits;
mod mails;
mod options;
mod pages;
mod password;
mod profile;
mod redirect;
mod routes;
mod start_check;
mod token;
mod user;

pub use self::{
    accounts::Accounts,
    api_token::ApiToken,
    auth::Auth,
    error::{AccountError, Mistake},
    mails::Mails,
    options::AuthOptions,
    pages::{PageForm, Pages},
    password::PASSWORD_CHARACTERS_MIN,
    profile::{Profile, Unique},
    user::{Account, User},
};

/// For `throng-app`. Not a part of the API.
#[cfg(feature = "api")]
#[doc(hidden)]
pub mod __private {
    pub use crate::routes::session::methods as session_methods;
}
