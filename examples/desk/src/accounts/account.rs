//! A durable process for each account. It sees only the hashes of passwords and tokens.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};
use throng::queries::{AnyIndex, Index};
use throng::{durable::DurableOptions, live::SocketId, prelude::*, store::Store};

use super::mail::SendPasswordNotice;

pub(super) const SESSION_LIFETIME: Duration = Duration::from_secs(30 * 24 * 3600);
pub(super) const SESSIONS_MAX: usize = 20;
pub(super) const LINK_LIFETIME: Duration = Duration::from_secs(3600);
pub(super) const LINKS_MAX: usize = 5;

pub(super) const BY_EMAIL: Index<Account, String> = Index::new("email", email_entries).unique();

pub struct Account {
    state: AccountState,
    id: String,
    node: Node,
    pubsub: PubSub,
}

#[derive(Default, Serialize, Deserialize)]
pub struct AccountState {
    email: Option<String>,
    /// `None` until the user has followed the first link.
    password_hash: Option<String>,
    /// The oldest is first.
    sessions: Vec<StoredToken>,
    /// By the job that mails the link.
    links: BTreeMap<String, StoredToken>,
}

#[derive(Serialize, Deserialize)]
struct StoredToken {
    hash: String,
    expires_at: SystemTime,
}

impl GenServer for Account {
    type Args = (String, PubSub);

    async fn init((id, pubsub): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Account {
            state: ctx.load().await?,
            id,
            node: ctx.node().clone(),
            pubsub,
        })
    }
}

impl Persist for Account {
    type State = AccountState;
    const INDEXES: &[&dyn AnyIndex<Self>] = &[&BY_EMAIL];

    fn state(&self) -> &AccountState {
        &self.state
    }
}

#[server(durable = "accounts.account")]
impl Account {
    /// The call fails if another account has the address.
    #[call]
    pub(super) fn register(
        &mut self,
        email: String,
        password_hash: Option<String>,
        ctx: &mut Ctx<Self>,
    ) {
        self.state.email = Some(email);
        self.state.password_hash = password_hash;
        ctx.schedule("expire", LINK_LIFETIME, Expire);
    }

    #[call]
    pub(super) fn email(&self) -> Option<String> {
        self.state.email.clone()
    }

    #[call]
    pub(super) fn password_hash(&self) -> Option<String> {
        self.state.password_hash.clone()
    }

    /// Refuses if the password has changed since the caller verified it.
    #[call]
    pub(super) fn start_session(
        &mut self,
        password_hash: String,
        session: String,
        ctx: &mut Ctx<Self>,
    ) -> bool {
        if self.state.password_hash != Some(password_hash) {
            return false;
        }
        self.add_session(session, ctx);
        true
    }

    /// The email address, if the session is valid.
    #[call]
    pub(super) fn check_session(&self, session: String) -> Option<String> {
        let mut sessions = self.state.sessions.iter();
        sessions.find(|stored| self.accepts(stored, &session))?;
        self.state.email.clone()
    }

    #[call]
    pub(super) fn end_session(&mut self, session: String, ctx: &mut Ctx<Self>) {
        self.state.sessions.retain(|stored| stored.hash != session);
        self.disconnect_after_commit(ctx);
    }

    /// Replaces the link of the job's earlier attempt. Other links stay valid, so that a stranger
    /// cannot cancel them. Refuses if there are too many.
    #[call]
    pub(super) fn add_link(&mut self, job: String, link: String, ctx: &mut Ctx<Self>) -> bool {
        self.state.links.remove(&job);
        if self.state.email.is_none() || self.state.links.len() >= LINKS_MAX {
            return false;
        }
        let link = self.stored_token(link, LINK_LIFETIME);
        self.state.links.insert(job, link);
        self.schedule_expiry(ctx);
        true
    }

    #[call]
    pub(super) fn remove_link(&mut self, job: String) {
        self.state.links.remove(&job);
    }

    #[call]
    pub(super) fn has_link(&self, link: String) -> bool {
        let mut links = self.state.links.values();
        links.any(|stored| self.accepts(stored, &link))
    }

    /// Sets the password, and replaces all links and sessions by this session.
    #[call]
    pub(super) fn use_link(
        &mut self,
        link: String,
        password_hash: String,
        session: String,
        ctx: &mut Ctx<Self>,
    ) -> bool {
        if !self.has_link(link) {
            return false;
        }
        if self.state.password_hash.is_some() {
            ctx.enqueue(SendPasswordNotice {
                account: self.id.clone(),
            });
        }
        self.state.password_hash = Some(password_hash);
        self.state.links.clear();
        self.state.sessions.clear();
        self.add_session(session, ctx);
        self.disconnect_after_commit(ctx);
        true
    }

    /// Removes expired sessions and links, and an account whose sign-up was never finished.
    #[cast]
    pub(super) fn expire(&mut self, ctx: &mut Ctx<Self>) {
        let now = self.now();
        let sessions = self.state.sessions.len();
        self.state.sessions.retain(|stored| stored.expires_at > now);
        self.state.links.retain(|_, stored| stored.expires_at > now);
        if self.state.sessions.len() < sessions {
            self.disconnect_after_commit(ctx);
        }
        if self.state.password_hash.is_none() && self.state.links.is_empty() {
            ctx.delete();
        } else {
            self.schedule_expiry(ctx);
        }
    }
}

impl Account {
    pub(super) fn durable(store: &Store, pubsub: PubSub) -> Durable<Account, String> {
        // A read saves no migrated state, so a faulty migration can still be rolled back.
        let options = DurableOptions::default().with(|options| options.lazy_migration = true);
        Durable::with_args("accounts", store, move |id| (id, pubsub.clone())).options(options)
    }

    fn add_session(&mut self, hash: String, ctx: &mut Ctx<Self>) {
        if self.state.sessions.len() >= SESSIONS_MAX {
            self.state.sessions.remove(0);
            self.disconnect_after_commit(ctx);
        }
        let session = self.stored_token(hash, SESSION_LIFETIME);
        self.state.sessions.push(session);
        self.schedule_expiry(ctx);
    }

    fn schedule_expiry(&self, ctx: &mut Ctx<Self>) {
        let tokens = self.state.sessions.iter().chain(self.state.links.values());
        if let Some(next) = tokens.map(|stored| stored.expires_at).min() {
            ctx.schedule_at("expire", next, Expire);
        }
    }

    fn disconnect_after_commit(&self, ctx: &mut Ctx<Self>) {
        let (pubsub, id) = (self.pubsub.clone(), self.id.clone());
        ctx.after_commit(move || disconnect(&pubsub, &id));
    }

    fn stored_token(&self, hash: String, lifetime: Duration) -> StoredToken {
        let expires_at = self.now() + lifetime;
        StoredToken { hash, expires_at }
    }

    fn accepts(&self, stored: &StoredToken, hash: &str) -> bool {
        stored.hash == hash && stored.expires_at > self.now()
    }

    fn now(&self) -> SystemTime {
        self.node.clock().system_time()
    }
}

pub(super) fn socket_id(id: &str) -> String {
    format!("account_sockets:{id}")
}

/// Closes a user's sockets and views on all nodes. Those with a valid session reconnect.
pub(super) fn disconnect(pubsub: &PubSub, id: &str) {
    if let Err(error) = SocketId::new(socket_id(id)).disconnect(pubsub) {
        tracing::warn!(%error, id, "cannot close the sockets of an account");
    }
}

fn email_entries(state: &AccountState) -> Vec<(String, ())> {
    Vec::from_iter(state.email.clone().map(|email| (email, ())))
}
