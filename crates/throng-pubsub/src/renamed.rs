//! Old names of public items, which programs written against 0.1.0 use.

use crate::{Claim, Dedup, DedupOptions, HistoryBuilder, StoredReply};

/// The former name of [`StoredReply`].
#[deprecated(note = "renamed to `StoredReply`")]
pub type Answer = StoredReply;

/// The former name of [`DedupOptions`].
#[deprecated(note = "renamed to `DedupOptions`")]
pub type AnswerOptions = DedupOptions;

/// The former name of [`Dedup`].
#[deprecated(note = "renamed to `Dedup`")]
pub type Standing = Dedup;

impl Claim {
    /// The former name of [`reply`](Claim::reply).
    #[deprecated(note = "renamed to `reply`")]
    pub fn answer(&self, reply: StoredReply) {
        self.reply(reply);
    }
}

impl HistoryBuilder {
    /// The former name of [`dedup`](HistoryBuilder::dedup).
    #[deprecated(note = "renamed to `dedup`")]
    pub fn answers(self, options: DedupOptions) -> HistoryBuilder {
        self.dedup(options)
    }
}
