//! Shares broadcasts and presences with Phoenix.

mod bridge;
mod json;
mod presence;
mod process;
mod pubsub;

pub use self::{
    presence::{PhoenixPresence, PresenceProcess},
    process::PubSubProcess,
    pubsub::{MessageError, PhoenixPubSub},
};

/// Returns the atom's name for a name as Elixir code has it: `Shop.PubSub`, or `:shop_pubsub`.
fn atom_name(name: &str) -> String {
    match name.strip_prefix(':') {
        None if name.starts_with(char::is_uppercase) && !name.starts_with("Elixir.") => {
            format!("Elixir.{name}")
        }
        plain => plain.unwrap_or(name).to_owned(),
    }
}
