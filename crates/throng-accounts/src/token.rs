//! The secret of a session, a link or an API token, with the id of its account.

use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;
use throng_durable::StoreId;

const RANDOM_BYTES: usize = 16;
const STORE_MARK_DIGITS: usize = 8;

#[derive(Clone)]
pub(crate) struct Token {
    pub(crate) account: String,
    secret: String,
}

impl Token {
    pub(crate) fn new(account: &str) -> Token {
        Token { account: account.to_owned(), secret: random() }
    }

    /// A token that ends at a restore, because a restored store has another id (AC20).
    pub(crate) fn for_store(account: &str, store: StoreId) -> Token {
        Token { account: account.to_owned(), secret: format!("{}-{}", random(), store_mark(store)) }
    }

    /// The stored hash covers the mark, so a client can neither change nor remove it.
    pub(crate) fn fits_store(&self, store: StoreId) -> bool {
        let mark = self.secret.get(2 * RANDOM_BYTES..).and_then(|rest| rest.strip_prefix('-'));
        mark.is_none_or(|mark| mark == store_mark(store))
    }

    pub(crate) fn parse(text: &str) -> Option<Token> {
        let (account, secret) = text.split_once('.')?;
        let is_id = account.len() == 2 * RANDOM_BYTES && account.bytes().all(|byte| byte.is_ascii_hexdigit());
        is_id.then(|| Token { account: account.to_owned(), secret: secret.to_owned() })
    }

    /// What the user gets.
    pub(crate) fn text(&self) -> String {
        format!("{}.{}", self.account, self.secret)
    }

    /// What is stored. A fast hash is enough, because the secret is too long to guess.
    pub(crate) fn hash(&self) -> String {
        hash(&self.secret)
    }
}

pub(crate) fn random() -> String {
    let mut bytes = [0; RANDOM_BYTES];
    getrandom::fill(&mut bytes).expect("the operating system has random numbers");
    hex(&bytes)
}

pub(crate) fn hash(text: &str) -> String {
    hex(&Sha256::digest(text))
}

/// Compares two hashes in a time that does not depend on where they differ.
pub(crate) fn is_same(one: &str, other: &str) -> bool {
    one.as_bytes().ct_eq(other.as_bytes()).into()
}

fn store_mark(store: StoreId) -> String {
    hash(&store.to_string())[..STORE_MARK_DIGITS].to_owned()
}

fn hex(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(2 * bytes.len());
    for half in bytes.iter().flat_map(|byte| [byte >> 4, byte & 0xf]) {
        text.push(char::from(b"0123456789abcdef"[usize::from(half)]));
    }
    text
}
