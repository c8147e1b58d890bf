//! The socket of watches, and the server of each join.

use std::sync::Arc;

use serde::Deserialize;
use serde_json::{Value, json};
use throng_runtime::{Ctx, Exit, GenServer, Halt, Handled, Handler, Init, Node, Restart};
use throng_web::{
    CustomJoin, FromClient, Mount, SocketRouter,
    axum::{Router, http::Uri},
};

use super::{client::Client, run::run};

/// Where clients connect. The origin check guards the cookies of a handshake, and the routes check all else.
pub fn mount() -> Mount {
    Mount::at("/api/socket").session_without_token().auth_token().redact_joins(redact_join)
}

/// The socket that serves the watches of these routes.
pub fn sockets(node: &Node, routes: &Router) -> SocketRouter<Arc<Client>> {
    let node = node.clone();
    // `with_state` builds the layers once, which axum would otherwise do for each request.
    SocketRouter::with_state(routes.clone().with_state(()), async |routes, info| {
        Ok(Arc::new(Client::new(routes, &info)))
    })
    .adopting("watch:*", move |join| {
        let node = node.clone();
        async move { node.start(Watch::child(join).restart(Restart::Temporary)).await }
    })
}

/// A query can have what a user has typed.
fn redact_join(join: &mut Value) {
    if let Some(Value::String(url)) = join.get_mut("url") {
        url.truncate(url.find('?').unwrap_or(url.len()));
    }
}

#[derive(Deserialize)]
struct Params {
    url: String,
}

/// Waits for the end of a join. A linked process does the work, so a slow handler delays no leave.
struct Watch;

impl GenServer for Watch {
    type Args = CustomJoin<Arc<Client>>;

    async fn init(CustomJoin { assigns, params, socket, .. }: Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        let url = params.parse::<Params>().ok().filter(|params| params.url.starts_with('/'));
        match url.and_then(|params| params.url.parse::<Uri>().ok()) {
            Some(url) => {
                socket.accept(ctx, json!({}))?;
                ctx.spawn_link(move |ctx| run(ctx, assigns, url, socket));
            }
            None => {
                socket.refuse(
                    json!({ "reason": "expected the parameter `url`, with a path such as /api/notes" }),
                )?;
                ctx.stop(Exit::Shutdown);
            }
        }
        Ok(Watch)
    }
}

impl Handler<FromClient> for Watch {
    async fn handle(&mut self, message: FromClient, _: &mut Ctx<Self>) -> Handled<FromClient> {
        match message {
            FromClient::Event(event) => {
                return Ok(event.reply.error(json!({ "reason": "a watch has no events" }))?);
            }
            FromClient::Drain => return Ok(()),
            FromClient::Leave(leave) => leave.confirm(),
            _ => {}
        }
        Err(Halt::Stop(Exit::Shutdown))
    }
}
