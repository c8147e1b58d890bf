//! Accounts without an `App`, through their routes and with the generated pages and mails.

mod api_tokens;
mod changes;
mod json_sessions;
mod links;
mod logins;
#[allow(unreachable_pub, reason = "generated code")]
#[path = "../../../throng-cli/templates/generate/accounts/mails.rs.j2"]
#[rustfmt::skip]
mod mails;
#[allow(unreachable_pub, reason = "generated code")]
#[path = "../../../throng-cli/templates/generate/accounts/pages.rs.j2"]
#[rustfmt::skip]
mod pages;
mod profiles;
mod released;
mod site;
mod stored;
