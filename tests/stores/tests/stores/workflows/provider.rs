//! The service that the tests' steps and jobs call.

use std::{collections::BTreeMap, time::Duration};

use parking_lot::Mutex;
use throng::jobs::{JobCtx, JobError, JobResult};
use throng_test_support::eventually;
use tokio::{sync::watch, time::sleep};

#[derive(Default)]
pub(crate) struct Provider {
    /// The name and the idempotency key of each call.
    calls: Mutex<Vec<(String, String)>>,
    behaviors: watch::Sender<BTreeMap<String, Behavior>>,
    /// What workflows have noted outside their steps.
    notes: Mutex<Vec<String>>,
}

/// What the calls of one name do.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Behavior {
    Succeeds,
    Takes(Duration),
    /// Until it gets another behavior.
    Hangs,
    /// With a permanent error.
    Refuses,
    /// This number of calls fail.
    FailsFirst(usize),
}

impl Provider {
    pub(crate) fn set(&self, name: &str, behavior: Behavior) {
        self.behaviors.send_modify(|behaviors| _ = behaviors.insert(name.to_owned(), behavior));
    }

    /// Returns the name.
    pub(crate) async fn call(&self, name: &str, key: String) -> JobResult<String> {
        self.calls.lock().push((name.to_owned(), key));
        let mut behaviors = self.behaviors.subscribe();
        let answers = behaviors.wait_for(|behaviors| behaviors.get(name) != Some(&Behavior::Hangs));
        let behavior = answers.await.unwrap().get(name).copied();
        match behavior {
            Some(Behavior::Takes(time)) => sleep(time).await,
            Some(Behavior::Refuses) => return Err(JobError::permanent("refused")),
            Some(Behavior::FailsFirst(calls)) if self.count(name) <= calls => return Err("busy".into()),
            _ => {}
        }
        Ok(name.to_owned())
    }

    /// Makes a call in a step of the same name.
    pub(crate) async fn step(&self, job: &JobCtx, name: impl ToString) -> JobResult<String> {
        let name = name.to_string();
        job.step(&name, |key| self.call(&name, key)).await
    }

    pub(crate) fn calls(&self) -> Vec<String> {
        self.calls.lock().iter().map(|(name, _)| name.clone()).collect()
    }

    pub(crate) fn keys(&self, name: &str) -> Vec<String> {
        self.calls.lock().iter().filter(|(called, _)| called == name).map(|(_, key)| key.clone()).collect()
    }

    pub(crate) fn count(&self, name: &str) -> usize {
        self.keys(name).len()
    }

    pub(crate) async fn until_called(&self, name: &str) {
        eventually(name, || self.count(name) > 0).await;
    }

    pub(crate) fn note(&self, note: impl ToString) {
        self.notes.lock().push(note.to_string());
    }

    pub(crate) fn notes(&self) -> Vec<String> {
        self.notes.lock().clone()
    }
}
