//! The token of a session or a link: the id of its account, and a random secret.

use sha2::{Digest, Sha256};

const RANDOM_BYTES: usize = 16;

#[derive(Clone)]
pub(super) struct Token {
    pub(super) account: String,
    secret: String,
}

impl Token {
    pub(super) fn new(account: &str) -> Token {
        Token {
            account: account.to_owned(),
            secret: random(),
        }
    }

    pub(super) fn parse(text: &str) -> Option<Token> {
        let (account, secret) = text.split_once('.')?;
        (account.len() == 2 * RANDOM_BYTES).then(|| Token {
            account: account.to_owned(),
            secret: secret.to_owned(),
        })
    }

    /// What the user gets.
    pub(super) fn text(&self) -> String {
        format!("{}.{}", self.account, self.secret)
    }

    /// What is stored. A fast hash is enough, because the secret is too long to guess.
    pub(super) fn hash(&self) -> String {
        hash(&self.secret)
    }
}

pub(super) fn random() -> String {
    let mut bytes = [0; RANDOM_BYTES];
    getrandom::fill(&mut bytes).expect("the operating system has random numbers");
    hex(&bytes)
}

pub(super) fn hash(text: &str) -> String {
    hex(&Sha256::digest(text))
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
