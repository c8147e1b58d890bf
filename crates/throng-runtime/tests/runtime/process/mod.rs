//! Processes: signals, links, exits, monitors, names (rules P), a test or more for each rule.

mod probe;

mod aliases;
mod dictionary;
mod exits;
mod info;
mod labels;
mod links;
mod messages;
mod monitors;
mod names;
mod proxies;
mod races;
mod receive;
mod top;
