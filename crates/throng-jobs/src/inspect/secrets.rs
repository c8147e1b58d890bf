//! Hides secrets in the values of a job (pure).
//!
//! The name of a step or a signal counts as the name of a field. A job type with the name of a secret has all
//! its values hidden, also its result in the step of its parent.

use serde_json::Value;

use super::JobDetails;

/// `is_secret` judges the name of a job type, and `filter` hides the secret fields of a value.
pub fn hide_secrets(
    details: &mut JobDetails,
    is_secret: impl Fn(&str) -> bool,
    filter: impl Fn(Value) -> Value,
) {
    let filter_named = |name: &str, value: &mut Option<Value>| {
        *value = value.take().map(|value| filter(Value::from_iter([(name, value)]))[name].take());
    };
    let hides_job = is_secret(&details.summary.job.name);
    for value in [&mut details.arguments, &mut details.result] {
        *value = value.take().map(&filter);
        hide_if(hides_job, value);
    }
    for step in &mut details.steps {
        filter_named(step.signal.as_ref().unwrap_or(&step.name), &mut step.result);
        hide_if(hides_job || step.job.as_ref().is_some_and(|child| is_secret(&child.name)), &mut step.result);
    }
    for signal in &mut details.signals {
        filter_named(&signal.name, &mut signal.value);
        hide_if(hides_job, &mut signal.value);
    }
    details.explanation = details.explanation.take().map(without_found_value);
}

fn hide_if(is_hidden: bool, value: &mut Option<Value>) {
    if is_hidden && value.is_some() {
        *value = Some("[FILTERED]".into());
    }
}

/// Removes the value that serde quotes in a decoding error, as in `invalid type: string "…", expected u64`.
pub(super) fn without_found_value(explanation: String) -> String {
    if let Some((what, cause)) = explanation.split_once(" cannot be decoded: ")
        && let Some((_, expected)) = cause.rsplit_once(", expected ")
    {
        return format!("{what} cannot be decoded: expected {expected}");
    }
    explanation
}
