//! Supervisors: static, dynamic and partitioned (rules S, D and R), a test or more for each rule.

mod world;

mod backoff;
mod dynamic;
mod find_or_start;
mod from_init;
mod hostile;
mod intensity;
mod many;
mod messages;
mod partition;
mod races;
mod requests;
mod restarts;
mod significant;
mod starts;
mod stops;
mod stops_in_init;
