//! The command line of `throng jobs`.

use std::path::PathBuf;

use clap::{
    Args, Subcommand,
    builder::{PossibleValuesParser, TypedValueParser},
};
use serde_json::Value;
use throng_console::{JobName, JobsRequest};
use throng_jobs::{
    JobState,
    inspect::{Change, Filter},
};

use super::limits::LimitArgs;
use crate::store::ARGUMENTS_BYTES_MAX;

pub(crate) const EXAMPLES: &str = "Examples:
  throng jobs queues                             the jobs of each queue by state, and its limits
  throng jobs schedules                          the next and the last tick of each schedule
  throng jobs list --state failed                the failed jobs, with their last errors
  throng jobs list --type trip --version 1       the jobs that an earlier version has enqueued
  throng jobs show trip 17                       the steps and errors of a job, and what it waits for
  throng jobs signal trip 17 approved true       set a signal of a workflow
  throng jobs retry trip 17                      run a job again, or end its backoff
  throng jobs retry --queue mail --state failed  the same for many jobs
  throng jobs cancel --type newsletter           cancel all unfinished jobs of a type
  throng jobs cancel --key customer-7            the same for a key
  throng jobs enqueue trip '{\"number\": 17}'      enqueue a job
  throng jobs limit mail --rate 100/m            change a limit without a deploy
  throng jobs schedules run nightly              run a schedule now; also `pause` and `resume`
  throng jobs pause mail                         start no attempts until `throng jobs resume mail`
  throng jobs pause mail --folder data           the same, while the program is stopped";

const NO_SELECTION: &str =
    "name one job as TYPE ID, or many with --queue, --type, --key, --state or --version";
const NEEDS_STATE: &str = "a retry of many jobs needs `--state`, such as `--state failed`, because it would \
    also start cancelled and delayed jobs";

#[derive(Debug, Args)]
pub(crate) struct JobsArgs {
    /// The folder of a store that no program has open. Without it, the command asks the running program.
    #[arg(long, global = true, value_name = "DIR", display_order = 100)]
    pub(super) folder: Option<PathBuf>,
    /// The store, if the running program has several: its folder or its id.
    #[arg(long, global = true, value_name = "STORE", display_order = 100)]
    pub(super) store: Option<String>,
    #[command(subcommand)]
    pub(super) command: JobsCommand,
}

#[derive(Debug, Subcommand)]
pub(super) enum JobsCommand {
    /// Lists the queues: their jobs by state, their longest wait, their workers and their limits.
    ///
    /// A scheduled job waits for a delay or a backoff, and a ready job for its queue's limits. A suspended
    /// workflow waits for a time, a signal or a child, and a compensating workflow undoes its effects. No
    /// live worker can run a blocked job: `throng jobs show` says why.
    Queues,
    /// Lists the schedules, with their next tick and the job of their last tick, or changes one.
    Schedules {
        #[command(subcommand)]
        change: Option<ScheduleChange>,
    },
    /// Enqueues a job, with the options of its type. The node needs a worker with that type.
    Enqueue {
        /// The name of the job's type, as in `Job::NAME`.
        #[arg(value_name = "TYPE")]
        name: String,
        /// Its arguments, such as '{"to": "ann"}', or 17 for `Order(17)`.
        #[arg(value_name = "JSON", default_value = "null", allow_negative_numbers = true)]
        arguments: String,
    },
    /// Replaces declared limits of a queue on all nodes. That outlasts deploys, until --reset.
    ///
    /// Running attempts finish. The other limits still apply, such as 32 attempts on each node.
    Limit {
        /// The name of the queue.
        queue: String,
        #[command(flatten)]
        limits: LimitArgs,
    },
    /// Lists jobs by queue and state, with their last errors.
    ///
    /// TIME is when a waiting job is due, and since when any other job has its state.
    List {
        #[command(flatten)]
        filter: FilterArgs,
        /// The size of a page, at most 1000.
        #[arg(long, value_name = "JOBS", default_value_t = 100)]
        #[arg(value_parser = clap::value_parser!(u16).range(1..=1_000))]
        limit: u16,
        /// Continues after the page that has printed this cursor.
        #[arg(long, value_name = "CURSOR", allow_hyphen_values = true)]
        after: Option<String>,
    },
    /// Shows the arguments, result, errors, steps and signals of a job, and what it waits for.
    Show {
        #[command(flatten)]
        job: JobArgs,
        /// Also shows the fields, steps and signals with names such as `password` or `token`.
        #[arg(long)]
        secrets: bool,
    },
    /// Gives a failed, cancelled or blocked job new attempts, or ends a delay or a backoff now.
    ///
    /// A workflow keeps its steps, except the step whose error has ended it. It cannot be retried once a
    /// compensation has started.
    ///
    /// With --state and other filters, it retries many jobs. On a terminal, the command then asks first.
    Retry(Selection),
    /// Prevents further attempts of a job, and kills a running attempt. A workflow runs its compensations.
    ///
    /// Cancelling a failed compensation skips it, so that the other compensations go on.
    ///
    /// With filters, it cancels many jobs, but no compensations. On a terminal, the command then asks first.
    /// Pause the queue before, because a job that starts meanwhile may be missed.
    Cancel(Selection),
    /// Starts no more attempts in a queue, on any node. Running attempts finish.
    ///
    /// The pause is stored, so it outlasts restarts. Jobs can still be enqueued.
    Pause {
        /// The name of the queue.
        queue: String,
    },
    /// Ends the pause of a queue.
    Resume {
        /// The name of the queue.
        queue: String,
    },
    /// Sets a signal of a workflow, which need not wait for it yet.
    ///
    /// A signal is set once, unless the job waits for it as `Signal::repeating`. But a value that does not
    /// fit the signal's type blocks the job: `throng jobs show` then has the error, and you can set the
    /// signal again.
    Signal {
        #[command(flatten)]
        job: JobArgs,
        /// The name of the signal, as in `Signal::new`.
        #[arg(value_name = "NAME")]
        signal: String,
        /// Its value: true, 42, '"text"', '{"by": "ann"}', '"Variant"', or null for () and None.
        #[arg(value_name = "JSON", allow_negative_numbers = true)]
        value: String,
    },
}

#[derive(Clone, Debug, Subcommand)]
pub(super) enum ScheduleChange {
    /// Enqueues its job now, also during a pause. The regular ticks go on.
    Run {
        /// The name of the schedule.
        name: String,
    },
    /// Skips its ticks until it is resumed. The pause outlasts deploys.
    Pause {
        /// The name of the schedule.
        name: String,
    },
    /// Ends its pause. The skipped ticks do not run.
    Resume {
        /// The name of the schedule.
        name: String,
    },
}

#[derive(Debug, Args)]
pub(super) struct JobArgs {
    /// The name of the job's type, as in `Job::NAME`.
    #[arg(value_name = "TYPE")]
    name: String,
    /// The id of the job, from `throng jobs list`.
    #[arg(allow_negative_numbers = true)]
    id: String,
}

#[derive(Debug, Args)]
pub(super) struct Selection {
    /// The name of the job's type, as in `Job::NAME`.
    #[arg(value_name = "TYPE", requires = "id", conflicts_with = "FilterArgs")]
    name: Option<String>,
    /// The id of the job, from `throng jobs list`.
    #[arg(allow_negative_numbers = true)]
    id: Option<String>,
    #[command(flatten)]
    filter: FilterArgs,
    /// Does not ask.
    #[arg(long, short)]
    yes: bool,
}

#[derive(Debug, Args)]
pub(super) struct FilterArgs {
    /// Only the jobs of this queue.
    #[arg(long)]
    queue: Option<String>,
    /// Only the jobs of this type.
    #[arg(long = "type", value_name = "TYPE")]
    job_type: Option<String>,
    /// Only the jobs with this key, as in `JobOptions::key`.
    #[arg(long, allow_negative_numbers = true)]
    key: Option<String>,
    /// Only the jobs in this state.
    #[arg(long, value_parser = state())]
    state: Option<JobState>,
    /// Only the jobs that this `Job::VERSION` has enqueued.
    #[arg(long)]
    version: Option<u32>,
}

impl JobsCommand {
    pub(super) fn request(&self) -> Result<JobsRequest, String> {
        Ok(match self {
            JobsCommand::Queues => JobsRequest::Queues,
            JobsCommand::Schedules { change } => match change.clone() {
                None => JobsRequest::Schedules,
                Some(ScheduleChange::Run { name }) => JobsRequest::RunSchedule(name),
                Some(ScheduleChange::Pause { name }) => JobsRequest::PauseSchedule(name),
                Some(ScheduleChange::Resume { name }) => JobsRequest::ResumeSchedule(name),
            },
            JobsCommand::Enqueue { name, arguments } => {
                JobsRequest::Enqueue { name: name.clone(), arguments: parse_value(arguments)? }
            }
            JobsCommand::Limit { queue, limits } => limits.request(queue.clone()),
            JobsCommand::List { filter, limit, after } => {
                JobsRequest::List { filter: filter.to_filter(), after: after.clone(), limit: (*limit).into() }
            }
            JobsCommand::Show { job, .. } => JobsRequest::Show(job.to_name()),
            JobsCommand::Retry(selection) => selection.request(Change::Retry)?,
            JobsCommand::Cancel(selection) => selection.request(Change::Cancel)?,
            JobsCommand::Pause { queue } => JobsRequest::Pause(queue.clone()),
            JobsCommand::Resume { queue } => JobsRequest::Resume(queue.clone()),
            JobsCommand::Signal { job, signal, value } => {
                JobsRequest::Signal { job: job.to_name(), name: signal.clone(), value: parse_value(value)? }
            }
        })
    }

    pub(super) fn is_confirmed(&self) -> bool {
        matches!(self, JobsCommand::Retry(selection) | JobsCommand::Cancel(selection) if selection.yes)
    }

    /// The key to which its request is restricted.
    pub(super) fn key(&self) -> Option<&str> {
        match self {
            JobsCommand::List { filter, .. } => filter.key.as_deref(),
            JobsCommand::Retry(selection) | JobsCommand::Cancel(selection) => selection.filter.key.as_deref(),
            _ => None,
        }
    }
}

impl JobArgs {
    fn to_name(&self) -> JobName {
        JobName { name: self.name.clone(), id: self.id.clone() }
    }
}

impl Selection {
    fn request(&self, change: Change) -> Result<JobsRequest, &'static str> {
        let filter = self.filter.to_filter();
        match (self.name.clone().zip(self.id.clone()), change) {
            (Some((name, id)), Change::Retry) => Ok(JobsRequest::Retry(JobName { name, id })),
            (Some((name, id)), Change::Cancel) => Ok(JobsRequest::Cancel(JobName { name, id })),
            (None, _) if filter == Filter::default() && self.filter.key.is_none() => Err(NO_SELECTION),
            (None, Change::Retry) if filter.state.is_none() => Err(NEEDS_STATE),
            (None, _) => Ok(JobsRequest::ChangeAll { filter, change }),
        }
    }
}

impl FilterArgs {
    fn to_filter(&self) -> Filter {
        Filter {
            queue: self.queue.clone(),
            name: self.job_type.clone(),
            state: self.state,
            version: self.version,
        }
    }
}

fn state() -> impl TypedValueParser<Value = JobState> {
    let names = JobState::ALL.iter().map(|state| state.as_str());
    PossibleValuesParser::new(names).try_map(|name| name.parse::<JobState>())
}

fn parse_value(json: &str) -> Result<Value, String> {
    if json.len() > ARGUMENTS_BYTES_MAX {
        return Err(format!(
            "the value has {} bytes; the command's limit is {ARGUMENTS_BYTES_MAX}",
            json.len()
        ));
    }
    serde_json::from_str(json)
        .map_err(|error| format!(r#"the value is not JSON such as true, 42 or '"text"': {error}"#))
}
