//! The messages in PostgreSQL. sqlx prepares each statement once for each connection.

use std::time::Duration;

use parking_lot::Mutex;
use serde::Serialize;
use sqlx::{Connection, Error, PgConnection, query_as};
use tokio::{sync::Semaphore, time::timeout};

/// Commits that wait together share a sync, so there are many more connections than cores.
const CONNECTIONS: usize = 32;
const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(5);

/// A repeated id fails the whole statement, so the numbers have no gaps.
const ADD: &str = "
    WITH room AS (UPDATE rooms SET last_number = last_number + 1 WHERE id = $1 RETURNING last_number)
    INSERT INTO messages (room, number, id, author, text, sent_at)
    SELECT $1, last_number, $2, $3, $4, date_part('epoch', now())::bigint FROM room
    RETURNING number, author, text, sent_at";
const FIND: &str = "SELECT number, author, text, sent_at FROM messages WHERE room = $1 AND id = $2";
const HISTORY: &str = "
    SELECT number, author, text, sent_at FROM messages
    WHERE room = $1 AND number < $2 ORDER BY number DESC LIMIT 50";

/// It has a pool of its own, because that of sqlx pings each connection that is returned.
pub(crate) struct Database {
    url: String,
    permits: Semaphore,
    idle: Mutex<Vec<PgConnection>>,
}

#[derive(Serialize)]
pub(crate) struct Message {
    number: i64,
    author: String,
    text: String,
    sent_at: i64,
}

type Row = (i64, String, String, i64);

impl Database {
    /// Opens all connections, so that the first messages do not wait for them.
    pub(crate) async fn connect(url: String) -> Result<Database, Error> {
        let mut idle = Vec::new();
        for _ in 0..CONNECTIONS {
            idle.push(PgConnection::connect(&url).await?);
        }
        Ok(Database { url, permits: Semaphore::new(CONNECTIONS), idle: Mutex::new(idle) })
    }

    /// The id and the name of each room.
    pub(crate) async fn rooms(&self) -> Result<Vec<(i32, String)>, Error> {
        self.run(async |connection| query_as("SELECT id, name FROM rooms").fetch_all(connection).await).await
    }

    /// A repeat of the id returns the first message, and adds none.
    pub(crate) async fn add(&self, room: i32, id: i64, author: &str, text: &str) -> Result<Message, Error> {
        let row = self.run(async |connection| {
            let add = query_as::<_, Row>(ADD).bind(room).bind(id).bind(author).bind(text);
            match add.fetch_one(&mut *connection).await {
                Err(Error::Database(error)) if error.is_unique_violation() => {
                    query_as(FIND).bind(room).bind(id).fetch_one(connection).await
                }
                added => added,
            }
        });
        row.await.map(Message::from)
    }

    /// The last page before a number, with the oldest message first.
    pub(crate) async fn history(&self, room: i32, before: i64) -> Result<Vec<Message>, Error> {
        let query = query_as::<_, Row>(HISTORY).bind(room).bind(before);
        let rows = self.run(async |connection| query.fetch_all(connection).await).await?;
        Ok(rows.into_iter().rev().map(Message::from).collect())
    }

    /// The connection is closed if the work fails or is cancelled.
    async fn run<T>(
        &self,
        work: impl AsyncFnOnce(&mut PgConnection) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let _permit =
            timeout(ACQUIRE_TIMEOUT, self.permits.acquire()).await.map_err(|_| Error::PoolTimedOut)?;
        let idle = self.idle.lock().pop();
        let mut connection = match idle {
            Some(connection) => connection,
            None => Box::pin(PgConnection::connect(&self.url)).await?,
        };
        let result = work(&mut connection).await?;
        self.idle.lock().push(connection);
        Ok(result)
    }
}

impl From<Row> for Message {
    fn from((number, author, text, sent_at): Row) -> Message {
        Message { number, author, text, sent_at }
    }
}
