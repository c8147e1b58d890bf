//! Proves after a reconnect which rows a view has added to a form, and removed from it. Version 1.
//!
//! Only the page still knows them then, and a client could otherwise change any list. The page has the token
//! in `data-rows`, followed by `~` and the [base](super::base) of its record.

use std::{collections::BTreeSet, sync::Arc, time::UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use siphasher::sip128::SipHasher13;
use throng_web::{MaxAge, Tokens};

use super::{base::BaseKey, names::child_name, record::Record, texts::Texts};

const SALT: &str = "throng live rows 1";
const BASE_SALT: &str = "throng live base 1";
pub(super) const SEPARATOR: char = '~';

/// Makes and reads the tokens of one page.
#[derive(Clone)]
pub(crate) struct RowTokens {
    pub(crate) tokens: Arc<Tokens>,
    pub(crate) page: Arc<str>,
}

#[derive(Default, Serialize, Deserialize)]
pub(super) struct ChangedRows {
    page: String,
    /// The parts of the record's mark that are the same on all nodes.
    record: Option<(u64, u64)>,
    pub(super) added: Vec<String>,
    pub(super) removed: BTreeSet<String>,
}

impl RowTokens {
    /// What the page has to return with each event of a form.
    pub(super) fn attribute(&self, texts: &Texts) -> Option<String> {
        let token = self.sign(texts);
        let Some(record) = &texts.record else { return token };
        let mut attribute = format!("{}{SEPARATOR}{}", token.unwrap_or_default(), self.base_of(record));
        if !texts.edits.contested.is_empty() {
            attribute = format!("{attribute}.{}", self.base_key().encode_conflicts(&texts.edits.contested));
        }
        Some(attribute)
    }

    pub(super) fn base_of<'a>(&self, record: &'a Record) -> &'a str {
        record.base.get_or_init(|| self.base_key().encode(&record.values))
    }

    /// No client ever gets the token from which the key is made.
    pub(super) fn base_key(&self) -> BaseKey {
        let secret = self.tokens.sign_at(BASE_SALT, "", UNIX_EPOCH).expect("an empty text fits into a token");
        let (first, second) = SipHasher13::new().hash(secret.as_bytes()).as_u64();
        BaseKey(first, second)
    }

    /// The token of a form, if its rows have changed. It has no time, so that it causes no diff.
    fn sign(&self, texts: &Texts) -> Option<String> {
        if texts.edits.lists.is_empty() && texts.edits.removed.is_empty() {
            return None;
        }
        let mut added = Vec::new();
        for list in &texts.edits.lists {
            let rows =
                texts.row_numbers(list).into_iter().map(|number| child_name(list, &number.to_string()));
            added.extend(rows.filter(|row| !texts.has_stored_row(row)));
        }
        let removed = texts.edits.removed.iter().filter(|row| texts.has_stored_row(row)).cloned().collect();
        let rows = ChangedRows { page: self.page.to_string(), record: record_of(texts), added, removed };
        let json = serde_json::to_string(&rows).expect("names serialize");
        self.tokens.sign_at(SALT, json, UNIX_EPOCH).ok()
    }

    /// The rows of a token, if it is for this page and this record.
    pub(super) fn open(&self, token: &str, shown: &Texts) -> Option<ChangedRows> {
        let json = self.tokens.verify(SALT, token, MaxAge::Infinite).ok()?;
        let rows: ChangedRows = serde_json::from_str(json.as_str()?).ok()?;
        (rows.page == *self.page && rows.record == record_of(shown)).then_some(rows)
    }
}

fn record_of(texts: &Texts) -> Option<(u64, u64)> {
    texts.record_mark().map(|mark| (mark.id, mark.rows))
}
