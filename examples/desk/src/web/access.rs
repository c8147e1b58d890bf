//! The one place that decides who may use an organisation.

use jiff::Timestamp;
use serde::Deserialize;
use throng::live::{Flash, LiveView, View};
use throng::prelude::*;
use throng::records::{Id, RecordServer};
use throng::web::HttpError;
use throng::web::axum::extract::{FromRequestParts, Path};
use throng::web::axum::http::request::Parts;
use throng::web::axum::response::{IntoResponse, Response};

use crate::import::Import;
use crate::organisation::{DurableOrganisationClient, Member, Organisation, Role};
use crate::ticket::{DurableTicketClient, Request, Ticket};
use crate::{Services, accounts::User};

pub(super) const BEING_ERASED: &str = "The organisation is being erased.";
const ROLE_TOO_LOW: &str = "Your role does not allow this.";

/// A member of the organisation that the URL names. To others, that organisation does not exist.
pub(super) struct Access {
    pub(super) services: Services,
    pub(super) id: Id<Organisation>,
    pub(super) organisation: Organisation,
    /// The address under which the user was invited.
    pub(super) email: String,
    user_id: String,
    pub(super) member: Member,
}

#[derive(Deserialize)]
struct OrganisationPath {
    organisation: Id<Organisation>,
}

impl FromRequestParts<Services> for Access {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, services: &Services) -> Result<Access, Response> {
        let user = User::from_request_parts(parts, services).await?;
        let path = Path::<OrganisationPath>::from_request_parts(parts, services).await;
        let id = path.map_err(IntoResponse::into_response)?.0.organisation;
        Access::check(services.clone(), id, user).await.map_err(IntoResponse::into_response)
    }
}

impl Access {
    async fn check(services: Services, id: Id<Organisation>, user: User) -> Result<Access, HttpError> {
        let process = services.organisations.via(id);
        let mut organisation = process.read().optional().await?.ok_or_else(no_such_organisation)?;
        if organisation.member_of(&user.id).is_none() && organisation.open_invitation(&user.email).is_some() {
            match process.accept(user.email.clone(), user.id.clone()).await {
                Ok(accepted) => organisation = accepted,
                // During a deploy, its node may run the earlier release. The invitation then stays open.
                Err(CallError::NotAccepted { .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
        let found = organisation.member_of(&user.id).or_else(|| organisation.open_invitation(&user.email));
        let (email, member) = found.ok_or_else(no_such_organisation)?;
        let (email, member) = (email.clone(), member.clone());
        Ok(Access { services, id, organisation, email, user_id: user.id, member })
    }

    /// The role that the user has in a later state. The invited address may belong to another member by then.
    fn role_in(&self, organisation: &Organisation) -> Option<Role> {
        let member = organisation.members.get(&self.email)?;
        (member.account == self.member.account || member.account.as_ref() == Some(&self.user_id))
            .then_some(member.role)
    }

    pub(super) fn is(&self, role: Role) -> bool {
        self.member.role >= role
    }

    pub(super) fn require(&self, role: Role) -> Result<(), HttpError> {
        if self.is(role) { Ok(()) } else { Err(HttpError::forbidden(ROLE_TOO_LOW)) }
    }

    /// Reads the role again, because it can change while a page is open.
    pub(super) async fn allows(&self, role: Role, view: &mut View<impl LiveView>) -> Result<bool, CallError> {
        let is_allowed = self.role_in(&self.process().read().await?) >= Some(role);
        if !is_allowed {
            view.flash(Flash::error(ROLE_TOO_LOW));
        }
        Ok(is_allowed)
    }

    /// Keeps a view's list of members current, and ends the view when its user's role changes.
    pub(super) fn follow<V: LiveView>(&self, view: &mut View<V>, access_of: fn(&mut V) -> &mut Access) {
        view.watch("access", self.services.organisations.watch(self.id), move |page, state, view| {
            let Ok(state) = state else { return };
            let access = access_of(page);
            match state {
                // The first state may be from before the invitation was accepted, and so lack the account.
                Some(state) if state.role(&access.email) == Some(access.member.role) => {
                    access.organisation = state
                }
                Some(state) if !state.members.is_empty() => {
                    view.flash(Flash::info("Your membership has changed."));
                    view.redirect("/");
                }
                _ => {
                    view.flash(Flash::info(BEING_ERASED));
                    view.redirect("/");
                }
            }
        });
    }

    pub(super) fn process(&self) -> DurableVia<RecordServer<Organisation>> {
        self.services.organisations.via(self.id)
    }

    pub(super) fn import(&self) -> DurableVia<Import> {
        self.services.imports.via(self.id)
    }

    pub(super) fn ticket(&self, number: u64) -> DurableVia<RecordServer<Ticket>> {
        self.services.tickets.via((self.id, number))
    }

    /// Returns the ticket's number. A repeat with the same key gets the same ticket.
    pub(super) async fn open_ticket(&self, request: Request, key: String) -> Result<u64, CallError> {
        let number = self.process().reserve_numbers(1).idempotency_key(key).await?;
        self.ticket(number).open(request).unless_exists().await?;
        Ok(number)
    }

    pub(super) fn url(&self, path: &str) -> String {
        format!("/o/{}{path}", self.id)
    }

    pub(super) fn local_time(&self, time: Timestamp) -> String {
        self.organisation.zone().to_datetime(time).strftime("%-d %b %Y, %H:%M").to_string()
    }
}

fn no_such_organisation() -> HttpError {
    HttpError::not_found("There is no such organisation.")
}
