//! The channel that keeps an open page up to date.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use serde::Deserialize;
use serde_json::json;
use throng_observer::WINDOW;
use throng_runtime::{
    Exit, Handled, Message, ProcessId, TimerRef,
    breaker::{self, Breaker},
};
use throng_web::{Channel, ChannelHandler, JoinError, Reply, Socket, WhenSlow};

#[cfg(feature = "jobs")]
use crate::jobs::JobsAction;
#[cfg(feature = "durable")]
use crate::stored::{Action, READ_PAUSE};
use crate::{base_path::BasePath, inspection::Inspection, page::Page, shared::Shared, views};

/// Minimum pause between two refreshes.
const PAUSE_MIN: Duration = Duration::from_secs(1);
/// The pause is at least this many times as long as the refresh took, so that a slow page uses little of the
/// node.
const PAUSE_PER_WORK: u32 = 5;
/// Delay of the refresh that shows the effect of an action.
const ACTION_DELAY: Duration = Duration::from_millis(50);
/// After an action, each pause is this many times the previous pause, until it has its usual length. So a
/// page that is seldom refreshed soon shows an effect that takes a moment.
const PAUSE_GROWTH: u32 = 4;

pub(crate) struct PageChannel {
    page: Page,
    root: BasePath,
    inspection: Inspection,
    next_refresh: TimerRef,
    /// The pause before the next refresh.
    pause: Duration,
    /// The HTML that the client has.
    shown: String,
}

#[derive(Deserialize)]
pub(crate) struct JoinParams {
    /// The page's path and query below the dashboard's root.
    address: String,
    #[serde(default)]
    root: BasePath,
}

#[derive(Deserialize)]
#[serde(tag = "event", content = "payload", rename_all = "snake_case")]
pub(crate) enum PageEvent {
    /// Traces the server whose page this is.
    Trace {},
    Stack {},
    Profile {},
    Memory {},
    Kill {
        process: String,
    },
    /// Resets all breakers of this name.
    Reset {
        breaker: String,
    },
    Disable {
        breaker: String,
    },
    Enable {
        breaker: String,
    },
    #[cfg(feature = "durable")]
    Stored(Action),
    #[cfg(feature = "jobs")]
    Jobs(JobsAction),
}

pub(crate) struct Refresh;

impl Message for Refresh {
    type Reply = ();
}

impl Channel for PageChannel {
    type Assigns = Arc<Shared>;
    type Params = JoinParams;
    type Event = PageEvent;
    const WHEN_SLOW: &'static [(&'static str, WhenSlow)] = &[("shown", WhenSlow::KeepLatest)];

    async fn join(
        JoinParams { address, root }: JoinParams,
        socket: &mut Socket<'_, Self>,
    ) -> Result<Self, JoinError> {
        let page = Page::parse(&address).ok_or_else(|| JoinError::refused("there is no such page"))?;
        let pause = usual_pause(&page);
        let next_refresh = socket.send_after(pause, Refresh);
        Ok(PageChannel {
            page,
            root,
            inspection: Inspection::default(),
            next_refresh,
            pause,
            shown: String::new(),
        })
    }

    async fn handle_in(&mut self, event: PageEvent, socket: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        let shared = socket.assigns();
        let Shared { node, may_act, .. } = &**shared;
        match event {
            PageEvent::Trace {} | PageEvent::Stack {} | PageEvent::Profile {} | PageEvent::Memory {} => {
                if let Page::Process(id) = &self.page
                    && let Some(process) = node.find_process(id)
                {
                    self.inspect(&event, shared.clone(), process);
                }
            }
            _ if !may_act => return Ok(Reply::refused("this dashboard only looks")),
            PageEvent::Kill { process } => {
                // A process that has ended needs no kill.
                if let Some(process) = node.find_process(&process) {
                    node.exit(process, Exit::Kill);
                }
            }
            PageEvent::Reset { breaker } => breaker::named(&breaker).iter().for_each(Breaker::reset),
            PageEvent::Disable { breaker } => breaker::named(&breaker).iter().for_each(Breaker::disable),
            PageEvent::Enable { breaker } => breaker::named(&breaker).iter().for_each(Breaker::enable),
            #[cfg(feature = "durable")]
            PageEvent::Stored(action) => {
                if let Err(reason) = self.inspection.action.follow_with(|| action.start(node)) {
                    return Ok(Reply::refused(reason));
                }
            }
            #[cfg(feature = "jobs")]
            PageEvent::Jobs(action) => {
                if let Err(reason) = self.inspection.action.follow_with(|| action.start(node)) {
                    return Ok(Reply::refused(reason));
                }
            }
        }
        self.refresh_soon(socket);
        Ok(Reply::ack())
    }
}

impl PageChannel {
    fn inspect(&mut self, event: &PageEvent, shared: Arc<Shared>, process: ProcessId) {
        match event {
            PageEvent::Stack {} => self.inspection.looks.start_stack(shared, process),
            PageEvent::Profile {} => self.inspection.looks.start_profile(shared, process),
            PageEvent::Memory {} => self.inspection.looks.start_memory(shared, process),
            _ => self.inspection.start_trace(process),
        }
    }

    fn refresh_soon(&mut self, socket: &Socket<'_, Self>) {
        self.pause = ACTION_DELAY;
        // If there is nothing to cancel, a refresh is due already.
        if self.next_refresh.cancel().is_some() {
            self.next_refresh = socket.send_after(ACTION_DELAY, Refresh);
        }
    }
}

impl ChannelHandler<Refresh> for PageChannel {
    async fn handle(&mut self, _: Refresh, socket: &mut Socket<'_, Self>) -> Handled<Refresh> {
        let began = Instant::now();
        let html = views::view(socket.assigns(), &self.page, &mut self.inspection).await;
        let html = self.root.rebase(html.into_string());
        if html != self.shown {
            socket.push("shown", json!({ "html": html }))?;
            self.shown = html;
        }
        self.pause = pause_after(&self.page, self.pause, began.elapsed());
        self.next_refresh = socket.send_after(self.pause, Refresh);
        Ok(())
    }
}

fn usual_pause(page: &Page) -> Duration {
    match page {
        #[cfg(feature = "durable")]
        Page::Stored(_) => READ_PAUSE,
        _ => PAUSE_MIN,
    }
}

/// The pause after a refresh that took this long, and followed the pause `previous`.
fn pause_after(page: &Page, previous: Duration, refresh: Duration) -> Duration {
    // Waiting for a measurement, or for a shard that does not answer, is no work.
    let work = match page {
        #[cfg(feature = "durable")]
        Page::Shards => Duration::ZERO,
        _ if page.measures_load() => refresh.saturating_sub(WINDOW),
        _ => refresh,
    };
    (PAUSE_GROWTH * previous).clamp(PAUSE_MIN, usual_pause(page)).max(PAUSE_PER_WORK * work)
}

#[cfg(test)]
mod tests {
    use throng_observer::SortBy;

    use super::*;

    #[test]
    fn the_pause_grows_with_the_work_of_a_refresh() {
        let second = Duration::from_secs(1);
        assert_eq!(pause_after(&Page::Search("orders".to_owned()), second, second), 5 * second);
        assert_eq!(pause_after(&Page::Tree, second, second / 100), second);
        assert_eq!(pause_after(&Page::Processes(SortBy::Busy), second, second), second);
        assert_eq!(pause_after(&Page::Overview, second, 2 * second), 5 * second);
    }

    #[test]
    #[cfg(feature = "durable")]
    fn a_page_of_stored_data_returns_to_its_long_pause_after_an_action() {
        let page = Page::Stored(Default::default());
        let mut pause = ACTION_DELAY;
        for seconds in [1, 4, 10, 10] {
            pause = pause_after(&page, pause, Duration::ZERO);
            assert_eq!(pause.as_secs(), seconds);
        }
    }
}
