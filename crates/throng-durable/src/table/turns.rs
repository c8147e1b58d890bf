//! Turns on a table, for the handlers whose transactions have had a conflict (U57).
//!
//! Handlers that all take the next number get the same result, and only one of them can commit. If the others
//! simply ran again, one would win each round, and the work would grow with the square of their number. So
//! they run one after the other. A first attempt takes no turn, because most transactions never conflict.

use std::{sync::Arc, time::Duration};

use tokio::{
    sync::{Mutex, OwnedMutexGuard},
    time::timeout,
};

/// The next handler waits at most this long for one holder, which may be waiting for that handler's reply.
const HOLDER_WAIT: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct Turns {
    /// Its holder is next. The others wait in the order of their arrival.
    queue: Mutex<()>,
    turn: Arc<Mutex<()>>,
}

/// Dropping it ends the turn.
pub(crate) struct TableTurn {
    _guard: OwnedMutexGuard<()>,
}

impl Turns {
    pub(super) async fn take(&self) -> Option<TableTurn> {
        let _next = self.queue.lock().await;
        let guard = timeout(HOLDER_WAIT, self.turn.clone().lock_owned()).await.ok()?;
        Some(TableTurn { _guard: guard })
    }
}
