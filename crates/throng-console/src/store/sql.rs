//! Answers `throng sql`.

use std::{mem, time::Duration};

use throng_durable::Store;
use throng_mirror::__private::{ResultSet, StartedMirror};
use tokio::sync::{mpsc, watch};

use super::{ProgressInfo, SqlRequest, answer::WorkResult};
use crate::protocol::Reply;

const PAGE_BYTES: usize = 256 << 10;

pub(super) async fn answer(
    store: &Store,
    mirror: Option<&str>,
    request: SqlRequest,
    replies: &mpsc::Sender<Reply>,
    progress: &watch::Sender<ProgressInfo>,
) -> WorkResult<Reply> {
    let mirror = StartedMirror::find(store, mirror)?;
    match request {
        SqlRequest::Schema => Ok(Reply::SqlSchema(mirror.schema().to_owned())),
        SqlRequest::Compare => {
            mirror.compare(|compared| progress.send_modify(|info| info.entries = compared)).await?;
            Ok(Reply::MirrorCompared)
        }
        SqlRequest::Query { sql, allows_stale, seconds } => {
            send_rows(mirror.query(&sql, allows_stale, Duration::from_secs(seconds)).await?, replies).await
        }
    }
}

/// Returns the reply that follows the rows.
async fn send_rows(
    ResultSet { columns, rows, unreadable }: ResultSet,
    replies: &mpsc::Sender<Reply>,
) -> WorkResult<Reply> {
    let mut page = Vec::new();
    let mut bytes = 0;
    for row in rows {
        bytes += row.iter().map(|cell| size_of_val(cell) + cell.as_str().map_or(0, str::len)).sum::<usize>();
        page.push(row);
        if bytes > PAGE_BYTES {
            replies.send(Reply::SqlRows(mem::take(&mut page))).await?;
            bytes = 0;
        }
    }
    replies.send(Reply::SqlRows(page)).await?;
    Ok(Reply::SqlEnd { columns, unreadable })
}
