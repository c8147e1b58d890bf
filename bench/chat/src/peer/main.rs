//! The chat of the example `rooms`, in axum, sqlx and PostgreSQL.
//!
//! It reads `PORT` and `DATABASE_URL`, and expects the tables of `schema.sql`. It does less than `rooms`: it
//! runs on one node, limits no rates, logs no requests and has no metrics.

mod database;
mod room;
mod socket;

use std::{collections::HashMap, env, error::Error, sync::Arc};

use axum::{
    Json, Router,
    extract::{Path, Query, State},
    http::StatusCode,
    routing::get,
    serve::ListenerExt,
};
use serde::{Deserialize, Serialize};
use tokio::net::TcpSocket;

use crate::{
    database::{Database, Message},
    room::Room,
};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const NODE: &str = "axum";
const BACKLOG: u32 = 4_096;

struct Chat {
    database: Database,
    rooms: HashMap<String, Room>,
}

#[derive(Deserialize)]
struct HistoryQuery {
    before: Option<i64>,
}

#[derive(Serialize)]
struct History {
    messages: Vec<Message>,
    node: &'static str,
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    rlimit::increase_nofile_limit(u64::MAX)?;
    let database = Database::connect(env::var("DATABASE_URL")?).await?;
    let mut rooms = HashMap::new();
    for (id, name) in database.rooms().await? {
        let room = Room::new(id, &name);
        rooms.insert(name, room);
    }
    let routes = Router::new()
        .route("/socket/websocket", get(socket::upgrade))
        .route("/rooms/{room}/messages", get(history))
        .with_state(Arc::new(Chat { database, rooms }));

    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind(([127, 0, 0, 1], env::var("PORT")?.parse()?).into())?;
    let listener = socket.listen(BACKLOG)?.tap_io(|stream| drop(stream.set_nodelay(true)));
    Ok(axum::serve(listener, routes).await?)
}

async fn history(
    chat: State<Arc<Chat>>,
    Path(room): Path<String>,
    Query(query): Query<HistoryQuery>,
) -> Result<Json<History>, StatusCode> {
    let room = chat.rooms.get(&room).ok_or(StatusCode::NOT_FOUND)?;
    let messages = chat.database.history(room.id, query.before.unwrap_or(i64::MAX)).await;
    let messages = messages.map_err(|_| StatusCode::SERVICE_UNAVAILABLE)?;
    Ok(Json(History { messages, node: NODE }))
}
