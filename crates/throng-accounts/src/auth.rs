//! `Auth`: connects the accounts with requests and sockets.

use std::{fmt, sync::Arc, time::Duration};

use throng_runtime::__private::warn_limited;
use throng_web::{
    __private::{CrossOriginAllowed, FindUser, around, refusal_if_forged},
    ConnectInfo, Cookies, HttpError, MaxAge, Refusal, Tokens,
    axum::{
        Router,
        extract::Request,
        http::{HeaderMap, header},
        middleware::{self, Next},
        response::Response,
    },
    refuse_cross_origin,
};

use crate::{
    AccountError, Accounts, AuthOptions, Mistake, Pages, Profile, User,
    account::{
        SESSION_LIFETIME,
        messages::{CheckApiToken, CheckSession},
    },
    api_token,
    directory::Directory,
    email,
    jobs::{LinkPurpose, SendLink},
    limits::Limits,
    redirect::local_path,
    routes,
    token::Token,
    user::Credential,
};

const COOKIE_SALT: &str = "session cookie";
pub(crate) const HTTPS_COOKIE: &str = "__Host-session";
const BEARER_SALT: &str = "session bearer";
/// The beginning of the bearer token of a session.
const BEARER_PREFIX: &str = "throng-session.";
const SOCKET_SALT: &str = "session socket";
const SOCKET_TOKEN_LIFETIME: Duration = Duration::from_secs(60);

/// The site whose pages will send a cookie.
#[derive(Clone, Copy)]
pub(crate) enum CookieSite {
    Same,
    /// The browser keeps the cookie apart for the site that has got it, so no third site can send it.
    #[cfg(feature = "api")]
    Other,
}

/// The routes of accounts, and the check of sessions and API tokens. Cloning gives another handle.
///
/// The [crate's documentation](crate) has an example.
#[derive(Clone)]
pub struct Auth {
    pub(crate) directory: Directory,
    pub(crate) limits: Arc<Limits>,
    pub(crate) pages: Arc<dyn Pages>,
    /// Links begin with it. They never use the header `Host`, which the client chooses.
    pub(crate) site_url: Arc<str>,
    tokens: Arc<Tokens>,
    options: AuthOptions,
}

impl Auth {
    /// `site_url` is the address that users open, such as `https://shop.example`. With `https`, the cookie
    /// is `Secure`.
    pub fn new<P: Profile>(
        accounts: &Accounts<P>,
        tokens: Arc<Tokens>,
        site_url: &str,
        pages: impl Pages,
    ) -> Auth {
        let options = AuthOptions::default();
        Auth {
            directory: accounts.directory.clone(),
            limits: Arc::new(Limits::new(options.client_quota)),
            pages: Arc::new(pages),
            site_url: site_url.trim_end_matches('/').into(),
            tokens,
            options,
        }
    }

    /// Sets the options. Set them before [`wrap`](Auth::wrap).
    #[must_use]
    pub fn options(self, options: AuthOptions) -> Auth {
        Auth { limits: Arc::new(Limits::new(options.client_quota)), options, ..self }
    }

    /// Adds the routes of accounts, refuses forged requests, and lets the routes take a [`User`].
    ///
    /// The pages need a layout, so pass the result to `Live::endpoint`.
    ///
    /// # Panics
    ///
    /// If `routes` has one of the routes of accounts.
    pub fn wrap(&self, routes: Router) -> Router {
        let own = routes::router(&self.options).with_state(self.clone());
        let routes = routes.merge(own.layer(middleware::from_fn(refuse_forged)));
        let auth = self.clone();
        let user_finder = self.user_finder();
        around(routes, move |mut request, inner| {
            request.extensions_mut().insert(auth.clone());
            request.extensions_mut().insert(user_finder.clone());
            async move {
                match refusal_if_forged(&request) {
                    Some(refusal) => refusal,
                    None => inner.run(request).await,
                }
            }
        })
    }

    /// Begins a sign-up as `/sign-up` does, for example from an API or an invitation.
    ///
    /// The address gets a link, with which its owner chooses a password, and which then leads to the path
    /// `next`, unless that is empty. The result does not reveal whether the address has an account.
    ///
    /// # Errors
    ///
    /// The address is [invalid](AccountError::Invalid), its mailbox has had
    /// [too many](AccountError::RateLimited) sign-ups, or the store fails.
    ///
    /// # Cancel safety
    ///
    /// A dropped future may still send the mail.
    pub async fn sign_up(&self, email: &str, next: &str) -> Result<(), AccountError> {
        let email = email::parse_new(email).ok_or(Mistake::InvalidEmail)?;
        self.limits.count_for_mailbox(&email)?;
        self.send_link(email, LinkPurpose::SignUp, next).await
    }

    /// The connect function of a socket whose `authToken` comes from `/socket-token`.
    ///
    /// ```
    /// # use throng::{accounts::{Auth, User}, prelude::*};
    /// # fn sockets(auth: Auth) -> SocketRouter<User> {
    /// SocketRouter::with_state(auth, Auth::connect).auth_token().id(|user: &User| Some(user.socket_id()))
    /// # }
    /// ```
    ///
    /// # Errors
    ///
    /// The token is missing or older than a minute, its session has ended, or the account cannot be reached.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn connect(self, info: ConnectInfo) -> Result<User, Refusal> {
        let token = info.auth_token.ok_or(Refusal::FORBIDDEN)?;
        match self.user(self.decrypt(SOCKET_SALT, &token, SOCKET_TOKEN_LIFETIME)).await {
            Ok(user) => user.ok_or(Refusal::FORBIDDEN),
            Err(error) => Err(Refusal::new(error.status(), error.to_string())),
        }
    }

    pub(crate) async fn send_link(
        &self,
        email: String,
        purpose: LinkPurpose,
        next: &str,
    ) -> Result<(), AccountError> {
        let next = local_path(next).unwrap_or_default().to_owned();
        let job = SendLink { email, purpose, site_url: self.site_url.to_string(), next };
        self.directory.jobs.enqueue(job).await?;
        Ok(())
    }

    fn user_finder(&self) -> FindUser {
        let auth = self.clone();
        FindUser(Arc::new(move |headers| {
            let credential = auth.credential(headers);
            let auth = auth.clone();
            Box::pin(async move { Ok(auth.user(credential).await?.map(|user| user.id)) })
        }))
    }

    /// A bearer token decides alone, so that a revoked token is not covered by a cookie.
    pub(crate) fn credential(&self, headers: &HeaderMap) -> Option<Credential> {
        if let Some(token) = own_bearer_token(headers) {
            return match token.strip_prefix(BEARER_PREFIX) {
                Some(session) => self.decrypt(BEARER_SALT, session, SESSION_LIFETIME),
                None => Credential::parse(token),
            };
        }
        let cookie = Cookies::new(headers).get(self.cookie_name())?;
        self.decrypt(COOKIE_SALT, cookie, SESSION_LIFETIME)
    }

    pub(crate) async fn user(&self, credential: Option<Credential>) -> Result<Option<User>, HttpError> {
        let Some(credential) = credential else { return Ok(None) };
        let (Credential::Session(token) | Credential::Api(token)) = &credential;
        if !self.directory.accepts(token) {
            return Ok(None);
        }
        let id = token.account.clone();
        let processes = &self.directory.processes;
        let email = match &credential {
            Credential::Session(_) => processes.check_session(&id, CheckSession { session: token.hash() }),
            Credential::Api(_) => processes.check_api_token(&id, CheckApiToken { token: token.hash() }),
        };
        let email = email.await?;
        if let (None, Credential::Api(_)) = (&email, &credential) {
            warn_limited("accounts", "an API token was refused", &format_args!("it names the account {id}"));
        }
        Ok(email.map(|email| User { id, email, credential }))
    }

    pub(crate) fn socket_token(&self, user: &User) -> Result<String, HttpError> {
        Ok(self.tokens.encrypt(SOCKET_SALT, user.credential.text())?)
    }

    #[cfg(feature = "api")]
    pub(crate) fn session_bearer_token(&self, session: &Token) -> Result<String, HttpError> {
        Ok(format!("{BEARER_PREFIX}{}", self.tokens.encrypt(BEARER_SALT, session.text())?))
    }

    /// A value for `Set-Cookie`.
    pub(crate) fn session_cookie(&self, session: &Token, site: CookieSite) -> Result<String, HttpError> {
        let value = self.tokens.encrypt(COOKIE_SALT, session.text())?;
        Ok(self.cookie(&value, SESSION_LIFETIME, site))
    }

    pub(crate) fn expired_cookie(&self, site: CookieSite) -> String {
        self.cookie("", Duration::ZERO, site)
    }

    fn cookie(&self, value: &str, lifetime: Duration, site: CookieSite) -> String {
        let name = self.cookie_name();
        let seconds = lifetime.as_secs();
        let scope = match site {
            CookieSite::Same if self.is_https() => "SameSite=Lax; Secure",
            CookieSite::Same => "SameSite=Lax",
            // Browsers also accept `Secure` from `localhost`.
            #[cfg(feature = "api")]
            CookieSite::Other => "SameSite=None; Secure; Partitioned",
        };
        format!("{name}={value}; Max-Age={seconds}; Path=/; HttpOnly; {scope}")
    }

    /// With the prefix, browsers let no subdomain set the cookie.
    fn cookie_name(&self) -> &'static str {
        if self.is_https() { HTTPS_COOKIE } else { "session" }
    }

    fn is_https(&self) -> bool {
        self.site_url.starts_with("https:")
    }

    fn decrypt(&self, salt: &str, encrypted: &str, max_age: Duration) -> Option<Credential> {
        let text = self.tokens.decrypt(salt, encrypted, MaxAge::from(max_age)).ok()?;
        Credential::parse(text.as_str()?)
    }
}

impl fmt::Debug for Auth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Auth").field("site_url", &self.site_url).finish_non_exhaustive()
    }
}

/// The routes of accounts are for this site's own pages and its trusted origins, whatever paths the endpoint
/// opens to all sites.
pub(crate) async fn refuse_forged(mut request: Request, next: Next) -> Response {
    request.extensions_mut().remove::<CrossOriginAllowed>();
    refuse_cross_origin(request, next).await
}

/// Other bearer tokens are the application's own.
pub(crate) fn own_bearer_token(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    let token = token.trim();
    let is_own = token.starts_with(api_token::PREFIX) || token.starts_with(BEARER_PREFIX);
    (scheme.eq_ignore_ascii_case("bearer") && is_own).then_some(token)
}
