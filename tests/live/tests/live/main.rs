//! The rules of live views that need no browser.
#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

mod access;
mod adoption;
mod api;
mod components;
mod counter;
mod disconnects;
mod edited_lists;
mod edits;
mod events;
mod forms;
mod joins;
mod kept_state;
mod languages;
mod navigation;
mod offered_events;
mod offered_fields;
mod open_pages;
mod overload;
mod pages;
mod processes;
mod rows;
mod support;
mod test_browser;
mod untyped_edits;
mod updates;
mod uploads;
mod visitors;
