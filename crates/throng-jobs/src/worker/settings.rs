//! What a worker was built with (H28).

use std::{collections::BTreeMap, time::Duration};

use super::job_type::JobType;
use crate::{
    JobsError, PlantedFault, Queue,
    format::{Declaration, PROTOCOL},
    limits::check_name,
    queue::Limits,
    schedule::DeclaredSchedule,
};

#[derive(Clone)]
pub(super) struct Settings {
    pub(super) queues: BTreeMap<String, Limits>,
    pub(super) types: BTreeMap<String, JobType>,
    pub(super) schedules: BTreeMap<String, DeclaredSchedule>,
    pub(super) shutdown_timeout: Duration,
    pub(super) suspends_after_each_step: bool,
    pub(super) fault: Option<PlantedFault>,
}

impl Settings {
    pub(super) fn add_queue(&mut self, queue: Queue) -> Result<(), JobsError> {
        queue.check()?;
        add_once(&mut self.queues, "queues", &queue.name, queue.limits)
    }

    pub(super) fn add_type(&mut self, name: &str, job_type: JobType) -> Result<(), JobsError> {
        check_name("job", name)?;
        check_name("queue", job_type.queue)?;
        add_once(&mut self.types, "job types", name, job_type)
    }

    pub(super) fn add_schedule(&mut self, schedule: DeclaredSchedule) -> Result<(), JobsError> {
        add_once(&mut self.schedules, "schedules", &schedule.name.clone(), schedule)
    }

    pub(super) fn declaration(&self, node: &str) -> Declaration {
        let schedules = self.schedules.keys().cloned().collect();
        let mut declaration =
            Declaration { node: node.to_owned(), schedules, protocol: PROTOCOL, ..Declaration::default() };
        for (name, limits) in &self.queues {
            declaration.queues.entry(name.clone()).or_default().limits = Some(*limits);
        }
        for (name, JobType { queue, version, .. }) in &self.types {
            declaration.queues.entry((*queue).to_owned()).or_default().types.insert(name.clone(), *version);
        }
        declaration
    }
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            queues: BTreeMap::new(),
            types: BTreeMap::new(),
            schedules: BTreeMap::new(),
            shutdown_timeout: Duration::from_secs(15),
            suspends_after_each_step: false,
            fault: None,
        }
    }
}

fn add_once<T>(all: &mut BTreeMap<String, T>, what: &str, name: &str, item: T) -> Result<(), JobsError> {
    match all.insert(name.to_owned(), item) {
        Some(_) => Err(JobsError::Invalid(format!("the worker has two {what} with the name {name:?}"))),
        None => Ok(()),
    }
}
