//! `throng top`: a live list of the busiest processes.
//!
//! ```text
//!   keys ──► Screen (pure) ──Query──► poller: two threads that wait for replies ──Update──► Screen ──► draw
//! ```

mod draw;
mod poller;
mod screen;

use std::{
    io,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    thread,
    time::Duration,
};

use ratatui::crossterm::event::{self, Event};
use signal_hook::{consts::TERM_SIGNALS, flag};
use throng_console::Client;

use self::screen::{Action, Query, Screen};

/// Time between two frames while no key is pressed.
const FRAME: Duration = Duration::from_millis(100);

/// Runs until the user quits, or a signal asks the program to end. Both restore the terminal.
pub(crate) fn run(client: Client, socket: PathBuf) -> io::Result<()> {
    let should_end = Arc::new(AtomicBool::new(false));
    for signal in TERM_SIGNALS {
        // A second signal ends the program at once, in case it waits for its terminal.
        flag::register_conditional_default(*signal, should_end.clone())?;
        flag::register(*signal, should_end.clone())?;
    }
    let (queries, received_queries) = mpsc::channel();
    let (state_queries, received_state_queries) = mpsc::channel();
    let (updates, received_updates) = mpsc::channel();
    let state_updates = updates.clone();
    // Both threads end after this function has dropped its channels, at the latest with their next reply.
    thread::spawn(move || poller::poll(client, &received_queries, &updates));
    thread::spawn(move || poller::poll_states(&socket, &received_state_queries, &state_updates));
    ratatui::run(|terminal| {
        let mut screen = Screen::default();
        while !should_end.load(Ordering::Relaxed) {
            for update in received_updates.try_iter() {
                screen.apply(update);
            }
            terminal.draw(|frame| draw::draw(frame, &screen))?;
            if !event::poll(FRAME)? {
                continue;
            }
            let action = match event::read()? {
                Event::Key(key) if key.is_press() => screen.handle_key(key),
                _ => None,
            };
            match action {
                Some(Action::Quit) => return Ok(()),
                // A send fails after the connection was lost, which the screen shows.
                Some(Action::Query(query)) => {
                    if let Query::Process(process) = &query {
                        let _ = state_queries.send(process.clone());
                    }
                    let _ = queries.send(query);
                }
                None => {}
            }
        }
        Ok(())
    })
}
