//! The rule for passwords, and their hashes with Argon2id.

use argon2::password_hash::phc::PasswordHash;
use argon2::{Argon2, PasswordHasher, PasswordVerifier};
use throng::overload::{ConcurrencyLimit, Limit, Priority};
use throng::web::HttpError;

pub(super) const CHARACTERS_MIN: usize = 12;
const CHARACTERS_MAX: usize = 128;

/// Each hash takes a core and 19 MiB for some tens of milliseconds.
const CONCURRENT_HASHES_MAX: usize = 2;

/// Hashes on threads of its own, so that a flood of logins does not stop other requests.
#[derive(Clone)]
pub(super) struct Hasher(ConcurrencyLimit);

impl Hasher {
    pub(super) fn new() -> Hasher {
        let limit = Limit::Fixed(CONCURRENT_HASHES_MAX);
        Hasher(ConcurrencyLimit::new("password hashes", limit))
    }

    pub(super) async fn hash(&self, password: &str) -> Result<String, HttpError> {
        let password = password.to_owned();
        let hash = move || Argon2::default().hash_password(password.as_bytes());
        Ok(self.run(Priority::Normal, hash).await??.to_string())
    }

    /// It takes as long without a hash. Anyone can cause this work, so new passwords go first.
    pub(super) async fn verify(
        &self,
        password: &str,
        hash: Option<&str>,
    ) -> Result<bool, HttpError> {
        let password = password.as_bytes().to_vec();
        let hash = hash.map(PasswordHash::new).transpose()?;
        let verify = move || match hash {
            Some(hash) => Argon2::default().verify_password(&password, &hash).is_ok(),
            None => {
                let _ = std::hint::black_box(Argon2::default().hash_password(&password));
                false
            }
        };
        self.run(Priority::Sheddable, verify).await
    }

    async fn run<T: Send + 'static>(
        &self,
        priority: Priority,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, HttpError> {
        let admission = self.0.admit(priority).await?;
        let thread = tokio::task::spawn_blocking(move || {
            // The thread holds the admission, because it goes on when its client has left.
            let _admission = admission;
            work()
        });
        Ok(thread.await?)
    }
}

/// The error is a sentence for the user.
pub(super) fn validate(password: &str) -> Result<(), String> {
    match password.chars().count() {
        ..CHARACTERS_MIN => Err(format!("Use at least {CHARACTERS_MIN} characters.")),
        CHARACTERS_MIN..=CHARACTERS_MAX => Ok(()),
        _ => Err(format!("Use at most {CHARACTERS_MAX} characters.")),
    }
}
