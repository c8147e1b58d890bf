//! `Accounts`: what an application does with its accounts.

use std::{fmt, marker::PhantomData, sync::Arc};

use throng_durable::{Durable, DurableAddress, Store, StoreError, hosts::Hosts, queries::QueryError};
use throng_jobs::Worker;
use throng_mail::Mailer;
#[cfg(feature = "mirror")]
use throng_mirror::{MirrorBuilder, Rows};
use throng_pubsub::{BroadcastError, PubSub};
use throng_runtime::{ChildSpec, GenServer, IntoChild, Supervisor};

use crate::{
    AccountError, ApiToken, Mails, Profile,
    account::{
        self, Account,
        messages::{ListApiTokens, PasswordHash, ReadProfile, ReplaceProfile},
    },
    directory::{Directory, Verified},
    jobs::Sender,
    start_check::StartCheck,
};

const UPDATE_ATTEMPTS: usize = 20;

/// All accounts, by their random ids. Cloning gives another handle.
///
/// An account counts once its address is confirmed: an unfinished sign-up is not found, and has no profile.
/// `&Accounts` is a child for the supervision tree, after its store.
///
/// ```
/// use serde::{Deserialize, Serialize};
/// use throng::{accounts::{self, Accounts}, prelude::*, store::Store};
///
/// #[derive(Clone, Default, Serialize, Deserialize)]
/// struct Profile {
///     name: String,
/// }
///
/// impl accounts::Profile for Profile {}
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let node = Node::new("shop");
/// let accounts = Accounts::<Profile>::new(&Store::in_memory(&node), &PubSub::new());
/// node.start(&accounts).await?;
///
/// let id = accounts.create("ada@example.com", "correct-horse-battery").await?;
/// accounts.update_profile(&id, |profile| profile.name = "Ada".into()).await?;
/// assert_eq!(accounts.find("Ada@example.com").await?, Some(id));
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct Accounts<P: Profile> {
    pub(crate) directory: Directory,
    processes: Durable<Account<P>, String>,
    store: Store,
    pubsub: PubSub,
}

impl<P: Profile> Accounts<P> {
    /// The accounts of a store. `pubsub` has to be that of the endpoint, whose sockets a logout closes.
    pub fn new(store: &Store, pubsub: &PubSub) -> Accounts<P> {
        let processes = Account::durable(store, pubsub.clone());
        Accounts {
            directory: Directory::new(Arc::new(processes.clone()), store),
            processes,
            store: store.clone(),
            pubsub: pubsub.clone(),
        }
    }

    /// Runs each account on one node of the cluster. Call it on each node, before the start.
    ///
    /// # Panics
    ///
    /// If the accounts run, or are already distributed.
    #[must_use]
    pub fn distributed(mut self, cluster: &impl Hosts) -> Accounts<P> {
        self.processes = self.processes.distributed(cluster);
        self
    }

    /// Lets a worker mail the links and the notices.
    pub fn add_jobs(&self, worker: Worker, mailer: Mailer, mails: impl Mails) -> Worker {
        Sender { directory: self.directory.clone(), mailer, mails: Arc::new(mails) }.add_jobs(worker)
    }

    /// Gives rows of a mirror to each account. The function gets its id, its address and its profile.
    ///
    /// ```
    /// # use throng::{accounts::{Accounts, Profile}, mirror::{Mirror, MirrorBuilder}};
    /// # fn define(accounts: Accounts<impl Profile>) -> MirrorBuilder {
    /// let mirror = Mirror::builder("shop", "CREATE TABLE users (id TEXT, email TEXT)");
    /// accounts.mirror(mirror, |id, email, _profile, rows| rows.insert("users", (id, email)))
    /// # }
    /// ```
    #[cfg(feature = "mirror")]
    pub fn mirror(
        &self,
        mirror: MirrorBuilder,
        insert: impl Fn(&str, &str, &P, &mut Rows) + Send + Sync + 'static,
    ) -> MirrorBuilder {
        mirror.states(&self.processes, move |id, state, rows| {
            if let Some(email) = state.confirmed_email() {
                insert(id, email, &state.profile, rows);
            }
        })
    }

    /// Makes an account without a mail, and returns its id. The caller vouches for the address.
    ///
    /// For an address that a stranger has typed, use [`Auth::sign_up`](crate::Auth::sign_up).
    ///
    /// # Errors
    ///
    /// The address or the password is [invalid](AccountError::Invalid), the address is
    /// [taken](AccountError::Taken), or the store fails.
    ///
    /// # Cancel safety
    ///
    /// A dropped future may still make the account.
    pub async fn create(&self, email: &str, password: &str) -> Result<String, AccountError> {
        self.directory.create(email, password).await
    }

    /// The id of the account that has this address, in any case of its letters.
    ///
    /// # Errors
    ///
    /// The index or the account cannot be read.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn find(&self, email: &str) -> Result<Option<String>, AccountError> {
        self.directory.find(email).await
    }

    /// The id of the account that has this value in the [`Unique`](crate::Unique) of this name.
    ///
    /// # Errors
    ///
    /// The profile declares no such name, or the index cannot be read.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn find_by(&self, name: &str, value: &str) -> Result<Option<String>, AccountError> {
        let Some(unique) = P::UNIQUE.iter().find(|unique| unique.name == name) else {
            return Err(
                QueryError::Invalid(format!("the profile has no unique value {name:?}").into()).into()
            );
        };
        let query = self.processes.query(&Account::<P>::index_named(unique.name)).eq(value.to_owned());
        Ok(query.page().await?.rows.pop().map(|row| row.key))
    }

    /// The current address, in lower case. It is `None` if there is no such account.
    ///
    /// # Errors
    ///
    /// The account cannot be reached.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn email(&self, id: &str) -> Result<Option<String>, AccountError> {
        self.directory.email(id).await
    }

    /// The profile. It is `None` if there is no such account.
    ///
    /// # Errors
    ///
    /// The account cannot be reached.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn profile(&self, id: &str) -> Result<Option<P>, AccountError> {
        let read = self.processes.via(id.to_owned()).call(ReadProfile(PhantomData)).await?;
        Ok(read.map(|(_, profile)| profile))
    }

    /// Changes the profile, and returns it as it was saved. It is `None` if there is no such account.
    ///
    /// If another update comes between, `change` runs again on the newer profile. So no update is lost.
    ///
    /// # Errors
    ///
    /// A unique value is [taken](AccountError::Taken), 20 attempts were [contended](AccountError::Contended),
    /// or the account cannot be reached.
    ///
    /// # Cancel safety
    ///
    /// A dropped future may still change the profile, once.
    pub async fn update_profile(
        &self,
        id: &str,
        mut change: impl FnMut(&mut P) + Send,
    ) -> Result<Option<P>, AccountError> {
        let account = self.processes.via(id.to_owned());
        for _ in 0..UPDATE_ATTEMPTS {
            let Some((revision, mut profile)) = account.call(ReadProfile(PhantomData)).await? else {
                return Ok(None);
            };
            change(&mut profile);
            if account.call(ReplaceProfile { revision, profile: profile.clone() }).await? {
                return Ok(Some(profile));
            }
        }
        Err(AccountError::Contended(StoreError::Conflict))
    }

    /// Makes an API token, and returns its secret, which cannot be read again.
    ///
    /// A request with `Authorization: Bearer SECRET` is that of the account's [`User`](crate::User), until
    /// the token is revoked or the password changes. The result is `None` if there is no such account, or if
    /// its password has just changed.
    ///
    /// # Errors
    ///
    /// The name is [invalid](AccountError::Invalid), the account has 50 tokens, or it cannot be reached.
    ///
    /// # Cancel safety
    ///
    /// A dropped future may still make a token, whose secret nobody knows.
    pub async fn create_api_token(&self, id: &str, name: &str) -> Result<Option<String>, AccountError> {
        let Some(password_hash) = self.directory.processes.password_hash(id, PasswordHash).await? else {
            return Ok(None);
        };
        self.directory.create_api_token(Verified { account: id.to_owned(), password_hash }, name).await
    }

    /// The API tokens of an account. The oldest is first.
    ///
    /// # Errors
    ///
    /// The account cannot be reached.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn api_tokens(&self, id: &str) -> Result<Vec<ApiToken>, AccountError> {
        Ok(self.directory.processes.list_api_tokens(id, ListApiTokens).await?)
    }

    /// Revokes the token with this [id](ApiToken::id), and closes its sockets. Returns whether there was one.
    ///
    /// # Errors
    ///
    /// The account cannot be reached.
    ///
    /// # Cancel safety
    ///
    /// A dropped future may still revoke the token.
    pub async fn revoke_api_token(&self, id: &str, token_id: &str) -> Result<bool, AccountError> {
        self.directory.revoke_api_token(id, token_id).await
    }

    /// Ends a user's open pages and sockets on all nodes, for example after a change of the user's role.
    ///
    /// The user stays logged in. The pages reconnect, and their access is checked again.
    ///
    /// # Errors
    ///
    /// Other nodes cannot be reached. Then nothing is closed.
    pub fn disconnect(&self, id: &str) -> Result<(), BroadcastError> {
        account::socket_id(id).disconnect(&self.pubsub)
    }

    /// Ends all sessions of a user, with their pages and sockets. API tokens stay valid.
    ///
    /// # Errors
    ///
    /// The account cannot be reached.
    ///
    /// # Cancel safety
    ///
    /// A dropped future may still end the sessions.
    pub async fn log_out_everywhere(&self, id: &str) -> Result<(), AccountError> {
        self.directory.log_out_everywhere(id).await
    }

    /// Removes an account with its profile, frees its address, and ends its pages and sockets.
    ///
    /// Records and items that refer to it are erased or cleared, as their `on_delete` says.
    ///
    /// # Errors
    ///
    /// The erasure has not finished. Repeat it.
    ///
    /// # Cancel safety
    ///
    /// An erasure that has begun continues, but a dropped future closes no socket.
    pub async fn erase(&self, id: &str) -> Result<(), AccountError> {
        let erased = self.processes.erase(&id.to_owned()).await;
        account::disconnect(&self.pubsub, id);
        Ok(erased?)
    }
}

/// The start fails if stored accounts have fields that the profile lacks.
impl<P: Profile> IntoChild for &Accounts<P> {
    type Server = Supervisor;

    fn into_child(self) -> ChildSpec<Supervisor> {
        let check = StartCheck::child((self.store.clone(), self.processes.clone()));
        Supervisor::rest_for_one("accounts").child(check).child(&self.processes)
    }
}

impl<P: Profile> fmt::Debug for Accounts<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Accounts").finish_non_exhaustive()
    }
}
