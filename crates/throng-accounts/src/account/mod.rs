//! A durable process for each account.

mod credentials;
mod handlers;
mod indexes;
pub(crate) mod messages;
pub(crate) mod state;

use throng_durable::{
    __private::Relations, Durable, DurableCtx, DurableOptions, Persist, Store, queries::AnyIndex,
};
use throng_live::SocketId;
use throng_pubsub::PubSub;
use throng_runtime::{Ctx, Exit, GenServer, Init};

pub(crate) use self::credentials::SESSION_LIFETIME;
use self::{credentials::ADDITIONS_VERSION, state::AccountState};
use crate::{Profile, start_check::StartError};

pub(crate) struct Account<P> {
    state: AccountState<P>,
    id: String,
    pubsub: PubSub,
}

impl<P: Profile> Account<P> {
    pub(crate) fn durable(store: &Store, pubsub: PubSub) -> Durable<Account<P>, String> {
        // A read saves no migrated state, so a faulty migration can still be rolled back.
        let options = DurableOptions::default().with(|options| options.lazy_migration = true);
        Durable::with_args("accounts", store, move |id| (id, pubsub.clone())).options(options)
    }
}

impl<P: Profile> GenServer for Account<P> {
    type Args = (String, PubSub);

    async fn init((id, pubsub): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        let state = ctx.load().await?;
        // Generated code may have saved the account since the start looked at it.
        if !state.unknown_fields.is_empty() {
            return Err(StartError::UnknownFields(state.unknown_fields).into());
        }
        if state.credentials.additions.version > ADDITIONS_VERSION {
            return Err(
                Exit::other("a later version of Throng has saved this account; upgrade Throng").into()
            );
        }
        Ok(Account { state, id, pubsub })
    }
}

impl<P: Profile> Persist for Account<P> {
    type State = AccountState<P>;
    const INDEXES: &'static [&'static dyn AnyIndex<Self>] = Self::USED_INDEXES;
    const REMOVED: &'static [&'static str] = P::REMOVED;
    const RELATIONS: Relations = Relations { is_target: true, ..Relations::NONE };

    fn state(&self) -> &AccountState<P> {
        &self.state
    }
}

/// The id of all sockets and views of an account.
pub(crate) fn socket_id(account: &str) -> SocketId {
    SocketId::new(format!("account_sockets:{account}"))
}

/// Closes a user's sockets and views on all nodes, and logs a failure.
pub(crate) fn disconnect(pubsub: &PubSub, account: &str) {
    if let Err(error) = socket_id(account).disconnect(pubsub) {
        tracing::warn!(%error, account, "cannot close the sockets of an account");
    }
}
