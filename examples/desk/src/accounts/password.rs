//! The rule for passwords, and their hashes with Argon2id.

use std::collections::BTreeSet;

use argon2::password_hash::phc::PasswordHash;
use argon2::{Argon2, PasswordHasher, PasswordVerifier};
use throng::overload::{ConcurrencyLimit, Limit, Priority};
use throng::web::HttpError;
use unicode_normalization::UnicodeNormalization;

pub(super) const CHARACTERS_MIN: usize = 12;
const CHARACTERS_MAX: usize = 128;
/// The different characters that a password needs beside its predictable parts.
const OWN_CHARACTERS_MIN: usize = 5;
/// Add the name of your site.
const COMMON_WORDS: &str = "administrator admin baseball changeme dragon football iloveyou \
    letmein monkey p@ssw0rd p@ssword passw0rd password princess sunshine superman welcome";
const SEQUENCES: &str = "01234567890 abcdefghijklmnopqrstuvwxyz qwertyuiop qwertzuiop azerty \
    asdfghjkl zxcvbnm 1qaz2wsx3edc4rfv qazwsxedcrfv 1q2w3e4r5t6y7u q1w2e3r4t5y6";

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
        // Keyboards encode the same accent in different ways.
        let password = String::from_iter(password.nfkc());
        let hash = move || Argon2::default().hash_password(password.as_bytes());
        Ok(self.run(Priority::Normal, hash).await??.to_string())
    }

    /// It takes as long without a hash. Anyone can cause this work, so new passwords go first.
    pub(super) async fn verify(
        &self,
        password: &str,
        hash: Option<&str>,
    ) -> Result<bool, HttpError> {
        // A stored hash may be that of a password which was not normalized.
        let forms = BTreeSet::from([
            password.nfkc().collect(),
            password.nfd().collect(),
            password.to_owned(),
        ]);
        let hash = hash.map(PasswordHash::new).transpose()?;
        let is_right = move |password: &[u8]| match &hash {
            Some(hash) => Argon2::default().verify_password(password, hash).is_ok(),
            None => {
                let _ = std::hint::black_box(Argon2::default().hash_password(password));
                false
            }
        };
        let verify = move || forms.iter().any(|form| is_right(form.as_bytes()));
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
pub(super) fn validate(password: &str, email: &str) -> Result<(), String> {
    let password = String::from_iter(password.nfkc());
    let length = password.chars().count();
    if length < CHARACTERS_MIN {
        Err(format!("Use at least {CHARACTERS_MIN} characters."))
    } else if length > CHARACTERS_MAX {
        Err(format!("Use at most {CHARACTERS_MAX} characters."))
    } else if is_predictable(&password, email) {
        Err("This password is easy to guess. Try a few unrelated words.".to_owned())
    } else {
        Ok(())
    }
}

/// Whether little remains without the user's address, common words and runs of four keys.
fn is_predictable(password: &str, email: &str) -> bool {
    let mut rest = password.to_lowercase();
    let own_words = [email].into_iter().chain(email.split('@'));
    for word in own_words.chain(COMMON_WORDS.split(' ')) {
        rest = rest.replace(word, "");
    }
    let characters = Vec::from_iter(rest.chars());
    let mut own = characters.clone();
    for (start, run) in characters.windows(4).enumerate() {
        let directions = [String::from_iter(run), String::from_iter(run.iter().rev())];
        if directions.iter().any(|run| SEQUENCES.contains(run)) {
            own[start..start + run.len()].fill(' ');
        }
    }
    own.retain(|character| !character.is_whitespace());
    BTreeSet::from_iter(own).len() < OWN_CHARACTERS_MIN
}
