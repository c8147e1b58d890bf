//! Computes an account at any moment from its events.

use std::{
    collections::VecDeque,
    time::{SystemTime, UNIX_EPOCH},
};

use throng::events::{Aggregate, EventError, RecordedEvent};

use crate::account::{Account, Accounts, Event};

const LINES_MAX: usize = 20;

/// Moments are seconds since 1970.
pub(crate) struct Statement {
    pub(crate) opened: u64,
    pub(crate) moment: u64,
    pub(crate) cents: u64,
    /// The last events up to the moment, newest first, each with the balance after it.
    pub(crate) lines: VecDeque<(RecordedEvent<Event>, u64)>,
}

pub(crate) fn seconds(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

/// Applies the events up to the end of the second `moment`.
pub(crate) async fn statement(accounts: &Accounts, id: &str, moment: u64) -> Result<Statement, EventError> {
    let (mut history, mut account) = (accounts.history(id), Account::default());
    let (mut opened, mut lines) = (None, VecDeque::new());
    'pages: while let Some(page) = history.next_page().await? {
        for recorded in page {
            opened.get_or_insert(seconds(recorded.time));
            if seconds(recorded.time) > moment {
                break 'pages;
            }
            account.apply(&recorded.event);
            lines.push_front((recorded, account.cents));
            lines.truncate(LINES_MAX);
        }
    }
    Ok(Statement { opened: opened.unwrap_or(moment), moment, cents: account.cents, lines })
}
