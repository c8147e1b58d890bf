//! The job types of this node's workers: enqueues from JSON (H30), and reports of missing types.

use std::{collections::BTreeMap, slice, sync::OnceLock};

use parking_lot::Mutex;
use serde_json::{Value, json};
use throng_durable::{
    __private::{store_local, to_json},
    Store,
};

use super::{enqueue, submission::Submission};
use crate::{error::JobsError, format::JobRef, job::Job, names::expect_known_type};

/// Decodes arguments, and prepares their job with its options.
type Prepare = fn(&Store, &Value) -> Result<Submission, JobsError>;

#[derive(Default)]
struct Types(Mutex<BTreeMap<&'static str, Prepare>>);

#[derive(Default)]
struct MissingTypeReport(OnceLock<fn(&str)>);

/// Calls `report` with the Rust type of each job that this node enqueues without a worker for it.
///
/// The first function of a store stays.
pub fn report_missing_types(store: &Store, report: fn(&str)) {
    store_local::<MissingTypeReport>(store).0.get_or_init(|| report);
}

pub(crate) fn check_registered<J: Job>(store: &Store) {
    let Some(&report) = store_local::<MissingTypeReport>(store).0.get() else { return };
    let is_registered = store_local::<Types>(store).0.lock().contains_key(J::NAME);
    if !is_registered {
        report(std::any::type_name::<J>());
    }
}

pub(crate) fn register<J: Job>(store: &Store) {
    let prepare: Prepare = |store, arguments| match J::deserialize(arguments) {
        Ok(job) => Submission::new(store, &job, None),
        Err(error) => Err(JobsError::Unreadable { what: "the arguments", cause: error.to_string() }),
    };
    store_local::<Types>(store).0.lock().insert(J::NAME, prepare);
}

pub(crate) async fn enqueue(store: &Store, name: &str, arguments: &Value) -> Result<JobRef, JobsError> {
    let Some(prepare) = store_local::<Types>(store).0.lock().get(name).copied() else {
        expect_known_type(store, name).await?;
        return Err(JobsError::Invalid(format!(
            "this node has no worker with the job type {name:?}; ask a running node that has one"
        )));
    };
    let submission = prepare(store, arguments)?;
    let kept = submission.spec.arguments.as_deref().and_then(to_json).unwrap_or_default();
    for field in missing_fields(arguments, &kept, "") {
        // A known field can be missing too, as with an alias. But it refuses a value of another type.
        let mut probe = arguments.clone();
        *probe.pointer_mut(&field).expect("the field is in the arguments") = json!([[{}], true]);
        if prepare(store, &probe).is_ok_and(|probed| probed.bytes() == submission.bytes()) {
            return Err(JobsError::Invalid(format!("the job type {name:?} has no field {:?}", &field[1..])));
        }
    }
    let is_new = enqueue::enqueue(store, slice::from_ref(&submission)).await?[0];
    if !is_new {
        return Err(JobsError::Invalid(format!("the job {} exists already", submission.job)));
    }
    Ok(submission.job)
}

/// The JSON pointers of the fields that `given` has, and `kept` has not.
fn missing_fields(given: &Value, kept: &Value, path: &str) -> Vec<String> {
    let mut missing = Vec::new();
    match (given, kept) {
        (Value::Object(given), Value::Object(kept)) => {
            for (name, given) in given {
                let path = format!("{path}/{}", name.replace('~', "~0").replace('/', "~1"));
                match kept.get(name) {
                    Some(kept) => missing.extend(missing_fields(given, kept, &path)),
                    None => missing.push(path),
                }
            }
        }
        (Value::Array(given), Value::Array(kept)) => {
            for (index, (given, kept)) in given.iter().zip(kept).enumerate() {
                missing.extend(missing_fields(given, kept, &format!("{path}/{index}")));
            }
        }
        _ => {}
    }
    missing
}
