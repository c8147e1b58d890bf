//! The process of a view.
//!
//! ```text
//!   GET ──► load ──► unjoined ──► join ──► joined: events, patches, sources ──► saves, and ends
//!                       │ 10 s     ▲
//!                       ▼          └── a reconnect or a navigation starts a process here
//!                      ends
//! ```

mod disconnect;
mod events;
mod join;
mod load;
mod numbers;
mod overload;
mod pushes;
mod recheck;
mod response;
mod session;
mod unjoined;

use std::fmt;

use throng_runtime::{
    Address, Ctx, Exit, GenServer, Halt, Handled, Handler, Init, Message, Node, Pid, Restart, StartError,
};
use throng_web::FromClient;

use self::{disconnect::DisconnectWatch, session::Session};
pub(crate) use self::{
    join::find_or_start,
    load::{FirstRender, load},
    unjoined::UnjoinedViews,
};
use crate::{
    counts::Counter,
    view::{AnyView, SourceMessage},
};

/// How many pushed events may wait for a client that is slow, or has not joined yet.
const WAITING_EVENTS_MAX: usize = 10_000;

/// Runs one view of any type.
pub(crate) enum ViewServer {
    /// Before the mount.
    Empty,
    Unjoined(Box<dyn AnyView>, unjoined::Registration),
    Joined(Box<Session>),
}

impl ViewServer {
    async fn start(node: &Node) -> Result<Pid<ViewServer>, StartError> {
        node.start(ViewServer::child(()).restart(Restart::Temporary)).await
    }

    fn view(&mut self) -> Option<&mut dyn AnyView> {
        match self {
            ViewServer::Empty => None,
            ViewServer::Unjoined(view, _) => Some(&mut **view),
            ViewServer::Joined(session) => Some(&mut *session.view),
        }
    }

    fn overloaded(&mut self, cause: &str) -> Halt {
        if let Some(view) = self.view() {
            view.page().shared.counters.add(Counter::Overloaded);
        }
        Halt::Stop(Exit::other(format!("the live view is overloaded: {cause}")))
    }
}

impl GenServer for ViewServer {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(ViewServer::Empty)
    }

    async fn terminate(&mut self, reason: &Exit, _: &mut Ctx<Self>) {
        let ViewServer::Joined(session) = self else { return };
        if (!session.has_left || session.may_return)
            && let Some(save) = session.view.save(session.browser.visitor(), reason)
        {
            save.await;
        }
    }

    fn inspect(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ViewServer::Empty => f.write_str("no view"),
            ViewServer::Unjoined(view, _) => write!(f, "{}, waiting for its client", view.view_name()),
            ViewServer::Joined(session) => write!(f, "{}, joined", session.view.view_name()),
        }
    }
}

impl Handler<FromClient> for ViewServer {
    async fn handle(&mut self, message: FromClient, _: &mut Ctx<Self>) -> Handled<FromClient> {
        let ViewServer::Joined(session) = self else { return Err(stop("refused")) };
        match message {
            // The end of the connection follows.
            FromClient::Event(_)
                if session.disconnect.as_ref().is_some_and(DisconnectWatch::has_happened) =>
            {
                Ok(())
            }
            FromClient::Event(push) => session.handle_push(push).await,
            FromClient::Leave(leave) => {
                session.has_left = true;
                leave.confirm();
                Err(stop("left"))
            }
            FromClient::Drain => Ok(()),
            _ => Err(stop("closed")),
        }
    }
}

impl Handler<SourceMessage> for ViewServer {
    async fn handle(&mut self, message: SourceMessage, ctx: &mut Ctx<Self>) -> Handled<SourceMessage> {
        let Some(view) = self.view() else { return Ok(()) };
        view.handle_source(message);
        if view.page().events.len() > WAITING_EVENTS_MAX {
            return Err(self.overloaded("it pushes events faster than its client reads them"));
        }
        let ViewServer::Joined(session) = self else { return Ok(()) };
        if session.view.page().navigation.is_some() {
            // At once, so that a view which sends its user away handles no further event.
            return Box::pin(session.push_changes()).await;
        }
        if !session.is_render_due {
            session.is_render_due = true;
            // It goes behind the messages that wait, which so cause one render (LV4).
            drop(ctx.me().cast(Render));
        }
        Ok(())
    }
}

/// Sends what the sources have changed.
struct Render;

impl Message for Render {
    type Reply = ();
}

impl Handler<Render> for ViewServer {
    async fn handle(&mut self, _: Render, ctx: &mut Ctx<Self>) -> Handled<Render> {
        let ViewServer::Joined(session) = self else { return Ok(()) };
        if session.socket.has_queued_frames() {
            // A slow client gets one diff when it has caught up (LV4).
            let socket = session.socket.clone();
            let view = ctx.me();
            ctx.spawn_link(async move |_| {
                socket.flushed().await;
                drop(view.cast(Render));
            });
            return Ok(());
        }
        session.is_render_due = false;
        session.check_before_update().await;
        Box::pin(session.push_changes()).await
    }
}

/// The page has reconnected, and its next view waits for the kept state.
pub(crate) struct HandOver;

impl Message for HandOver {
    type Reply = ();
}

impl Handler<HandOver> for ViewServer {
    async fn handle(&mut self, _: HandOver, _: &mut Ctx<Self>) -> Handled<HandOver> {
        Err(stop("replaced"))
    }
}

/// A subscription has dropped a broadcast.
pub(crate) struct Overloaded;

impl Message for Overloaded {
    type Reply = ();
}

impl Handler<Overloaded> for ViewServer {
    async fn handle(&mut self, _: Overloaded, _: &mut Ctx<Self>) -> Handled<Overloaded> {
        Err(self.overloaded("broadcasts arrive faster than it handles them; move slow work to `View::task`"))
    }
}

fn stop(reason: &str) -> Halt {
    Halt::Stop(Exit::shutdown_with(reason))
}
