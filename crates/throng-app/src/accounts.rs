//! Accounts as parts.

use throng_accounts::{Accounts, Auth, AuthOptions, Mails, Pages, Profile};

use crate::{
    App,
    part::{AppError, Part, Parts},
};

impl<S: Part> App<S> {
    /// Adds the routes and jobs of accounts, and [mail](App::mail). All routes can then take a
    /// [`User`](throng_accounts::User).
    ///
    /// The parts are [`Accounts<P>`](Accounts) and [`Auth`]. To change its options,
    /// [provide](App::provide) an [`AuthOptions`].
    ///
    /// # Panics
    ///
    /// If the application has accounts already.
    #[track_caller]
    pub fn accounts<P: Profile>(mut self, pages: impl Pages, mails: impl Mails) -> Self {
        let is_first = self.plan.definitions.insert(Box::new(|parts| {
            let accounts = parts.get::<Accounts<P>>()?;
            Ok(Auth::new(&accounts, parts.get()?, parts.url(), pages).options(parts.get()?))
        }));
        assert!(is_first, "an `App` has one kind of accounts: call `.accounts` once");
        self.plan.has_accounts = true;
        self.plan.needs_pages = true;
        self.plan.worker.push(Box::new(|worker, parts| {
            Ok(parts.get::<Accounts<P>>()?.add_jobs(worker, parts.get()?, mails))
        }));
        self.mail().wrap(|routes, auth: Auth| auth.wrap(routes))
    }
}

impl<P: Profile> Part for Accounts<P> {
    fn open(parts: &mut Parts) -> Result<Self, AppError> {
        parts.claim_stored_name::<Self>("accounts")?;
        let mut accounts = Accounts::new(&parts.get()?, &parts.get()?);
        if let Some(cluster) = parts.cluster() {
            accounts = accounts.distributed(cluster);
        }
        parts.supervise(&accounts);
        Ok(accounts)
    }
}

impl Part for Auth {
    fn open(parts: &mut Parts) -> Result<Self, AppError> {
        parts.open_defined(".accounts::<Profile>(pages, mails)")
    }
}

impl Part for AuthOptions {
    fn open(_: &mut Parts) -> Result<Self, AppError> {
        Ok(AuthOptions::default())
    }
}
