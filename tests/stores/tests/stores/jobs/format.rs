//! Version 1 of the stored jobs, requests, steps, queues, workers and schedules.
//!
//! `version-1.backup` is a backup of [`fill`]. `version-1.result` is the result of its trip `approved`, with
//! the idempotency keys of the job and of a later step. Every later release has to agree with both, so they
//! are never written again, and the job types of this file stay as they are.
//!
//! The backup is from the start of 2020, and its waits and retention last for centuries, so the date of the
//! test does not matter.

use std::{
    collections::BTreeSet,
    fs,
    future::pending,
    path::{Path, PathBuf},
};

use throng_durable::__private::to_json;

use super::*;

on_each_back_end!(h29_a_backup_of_version_1_resumes_its_jobs_workflows_and_schedule);

const NEW_YEAR: Duration = Duration::from_secs(1_577_836_800);
pub(super) const CENTURIES: Duration = Duration::from_secs(500 * 365 * 86_400);
const SEAT: Signal<String> = Signal::new("seat");
const APPROVED: Signal<bool> = Signal::new("approved");

#[derive(Clone, Default)]
struct Provider {
    /// Before the backup, some letters fail or hang.
    is_repaired: bool,
    effects: Arc<Mutex<Vec<String>>>,
    /// It ends the letter `reported`.
    finish: Arc<tokio::sync::Notify>,
}

#[derive(Serialize, Deserialize)]
struct Letter<const VERSION: u32 = 1> {
    id: String,
    text: String,
}

#[derive(Serialize, Deserialize)]
struct Trip(String);

impl<const VERSION: u32> Job for Letter<VERSION> {
    const NAME: &str = "letter";
    const VERSION: u32 = VERSION;
    type Env = Provider;
    type Output = usize;

    fn options(&self) -> JobOptions {
        let attempts = if self.id == "last attempt" { 1 } else { 20 };
        JobOptions::new().id_until_finished(&self.id).key("ann").priority(3).attempts(attempts)
    }

    async fn run(self, provider: &Provider, _: &JobCtx) -> JobResult<usize> {
        match &*self.id {
            _ if provider.is_repaired => provider.effects.lock().push(self.id),
            "failed" | "refund halted" => return Err(JobError::permanent("refused")),
            "running" | "last attempt" | "cancelling" => pending().await,
            "reported" => provider.finish.notified().await,
            "hotel parent" => return Err(JobError::snooze(CENTURIES)),
            _ => {}
        }
        Ok(self.text.len())
    }
}

impl Job for Trip {
    const NAME: &str = "trip";
    const QUEUE: &str = "trips";
    type Env = Provider;
    type Output = String;

    fn options(&self) -> JobOptions {
        JobOptions::new().id(&self.0)
    }

    async fn run(self, provider: &Provider, job: &JobCtx) -> JobResult<String> {
        job.on_failure("refund", letter(&format!("refund {}", self.0))).await;
        let book = |_| async {
            provider.effects.lock().push("flight".into());
            if job.attempt() == 1 { Err("busy".into()) } else { Ok(417) }
        };
        let flight: u32 = job.step("flight", book).await?;
        job.sleep("pause", SECOND).await;
        job.enqueue("notice", letter(&format!("notice {}", self.0))).await;
        let hotel = job.call("hotel", letter(&format!("hotel {}", self.0))).await?;
        let seat = job.wait_for(&SEAT, CENTURIES).await.unwrap();
        if job.wait_for(&APPROVED, CENTURIES).await != Some(true) {
            return Err(JobError::permanent("rejected"));
        }
        let key = job.step("ticket", |key| async { Ok(key) }).await?;
        Ok(format!("{flight} {hotel} {seat} {} {key}", job.idempotency_key()))
    }
}

fn letter(id: &str) -> Letter {
    Letter { id: id.to_owned(), text: "hello".to_owned() }
}

pub(super) fn fixture() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stores/jobs/version-1.backup")
}

fn worker<const VERSION: u32>(app: &App, provider: &Provider) -> Worker {
    let lasting = |name| Queue::new(name).keep_succeeded(CENTURIES).keep_failed(CENTURIES);
    Worker::new(&app.stores[0])
        .queue(lasting("default").concurrency(4).concurrency_per_key(4).rate(50, HOUR).rate_per_key(50, HOUR))
        .queue(lasting("trips"))
        .job::<Letter<VERSION>>(provider.clone())
        .job::<Trip>(provider.clone())
        .schedule("greeting", Schedule::cron("0 1 1 1 *", "Europe/Berlin").unwrap(), letter("greeting"))
}

/// Leaves jobs in every state, with requests and a report that no dispatcher has read.
async fn fill(app: &App) {
    let behind = app.now().duration_since(UNIX_EPOCH + NEW_YEAR - SECOND).unwrap();
    for store in &app.stores {
        store.node().clock().set_skew(-(behind.as_micros() as i64));
    }
    let provider = Provider::default();
    let jobs = Jobs::new(app.store());
    app.stores[0].set_lease_time(SECOND);
    app.start_worker(0, worker::<1>(app, &provider)).await;
    for id in ["approved", "rejected", "parent", "halted"] {
        app.enqueue(Trip(id.into())).await.signal(&SEAT, "12A".into()).await.unwrap();
    }
    jobs.get::<Trip>("halted").signal(&APPROVED, false).await.unwrap();
    jobs.get::<Trip>("unknown").signal(&APPROVED, true).await.unwrap();
    for id in ["succeeded", "succeeded", "failed"] {
        let _ = result(&app.enqueue(letter(id)).await).await;
    }
    for id in ["scheduled", "cancelled", "unread cancel", "unread retry"] {
        jobs.enqueue_at(app.now() + CENTURIES, letter(id)).await.unwrap();
    }
    jobs.get::<Letter>("cancelled").cancel().await.unwrap();
    app.enqueue(Letter::<2> { id: "blocked".into(), text: String::new() }).await;
    sleep(10 * SECOND).await;

    for id in ["running", "last attempt", "reported", "cancelling"] {
        app.enqueue(letter(id)).await;
    }
    app.enqueue(Letter { text: "x".repeat(1_100), ..letter("ready") }).await;
    sleep(SECOND).await;
    app.proxy(0).read_delay = Some((ASSIGNMENTS, HOUR));
    jobs.get::<Letter>("cancelling").cancel().await.unwrap();
    app.enqueue(Letter { text: "successor".into(), ..letter("cancelling") }).await;
    sleep(SECOND).await;

    app.proxy(0).read_delay = Some((INBOX, HOUR));
    provider.finish.notify_one();
    app.enqueue(letter("unread")).await;
    jobs.get::<Letter>("unread cancel").cancel().await.unwrap();
    jobs.get::<Letter>("unread retry").retry().await.unwrap();
    jobs.get::<Trip>("rejected").signal(&APPROVED, false).await.unwrap();
    inspect::pause(app.store(), "trips").await.unwrap();
    sleep(SECOND).await;
}

async fn h29_a_backup_of_version_1_resumes_its_jobs_workflows_and_schedule(kind: Kind) {
    let app = App::new(kind).await;
    app.store().restore(fixture()).await.unwrap();
    let listed = app.list(&inspect::Filter::default(), 100).await;
    assert_eq!(sorted(BTreeSet::from_iter(listed.iter().map(|job| job.state))), JobState::ALL);
    assert_eq!(app.status().await.warning(), Some("halted compensations"));
    let schedule = async || inspect::schedules(app.store()).await.unwrap().remove(0);
    assert_eq!(schedule().await.last_tick, Some(UNIX_EPOCH + NEW_YEAR));

    let provider = Provider { is_repaired: true, ..Provider::default() };
    app.start_worker(0, worker::<2>(&app, &provider)).await;
    check_letters(&app).await;
    check_trips(&app).await;
    until("the missed tick is enqueued", async || schedule().await.next_tick > Some(app.now())).await;
    result(&app.jobs(1).get::<Letter>(schedule().await.last_job.unwrap().id)).await.unwrap();
    let effects = sorted(provider.effects.lock().clone()).join(", ");
    let expected = "blocked, cancelling, greeting, hotel parent, ready, refund halted, refund rejected, \
                    running, unread, unread retry";
    assert_eq!(effects, expected, "nothing that was recorded runs again");
    app.assert_counts_equal_records().await;
}

async fn check_letters(app: &App) {
    let outcomes = [
        ("succeeded", Ok(5)),
        ("failed", failed("refused")),
        ("cancelled", Err(JobsError::Cancelled)),
        ("blocked", Ok(0)),
        ("ready", Ok(1_100)),
        ("running", Ok(5)),
        ("reported", Ok(5)),
        ("cancelling", Ok("successor".len())),
        ("unread", Ok(5)),
        ("unread cancel", Err(JobsError::Cancelled)),
        ("unread retry", Ok(5)),
    ];
    for (id, outcome) in outcomes {
        assert_eq!(result(&app.jobs(1).get::<Letter>(id)).await, outcome, "{id}");
    }
    assert_contains(result(&app.jobs(1).get::<Letter>("last attempt")).await.unwrap_err(), "lost its lease");
    assert_eq!(app.jobs(1).get::<Letter>("scheduled").state().await, Ok(Some(Scheduled)));
}

async fn check_trips(app: &App) {
    let trip = |id| app.jobs(1).get::<Trip>(id);
    assert!(inspect::queues(app.store()).await.unwrap()[1].is_paused);
    inspect::resume(app.store(), "trips").await.unwrap();
    assert_eq!(result(&trip("rejected")).await, failed("rejected"));

    let steps = Vec::from_iter(app.show(&trip("approved")).await.steps.into_iter().map(|step| step.name));
    assert_eq!(steps, ["refund", "flight", "pause", "notice", "hotel", "signal:seat", "signal:approved"]);
    trip("approved").signal(&APPROVED, true).await.unwrap();
    let expected = fs::read_to_string(fixture().with_extension("result")).unwrap();
    assert_eq!(result(&trip("approved")).await.unwrap(), expected.trim());

    trip("parent").signal(&APPROVED, true).await.unwrap();
    app.jobs(1).get::<Letter>("hotel parent").retry().await.unwrap();
    assert_contains(result(&trip("parent")).await.unwrap(), "417 5 12A");

    inspect::retry(app.store(), &app.show(&trip("halted")).await.compensation.unwrap()).await.unwrap();
    assert_eq!(result(&trip("halted")).await, failed("rejected"));
}

/// The lengths of the keys and the paths of the fields in each space. Ids and times differ from run to run.
async fn layout(app: &App) -> BTreeSet<String> {
    let mut layout = BTreeSet::new();
    let mut values = Vec::new();
    for (space, changes) in app.stored().await {
        for change in changes {
            layout.insert(format!("{space}: a key of {} bytes", change.key.len()));
            if let Some((version, value)) = change.value.unwrap().split_first() {
                values.push((format!("{space}: version {version}"), to_json(value).unwrap()));
            }
        }
    }
    while let Some((path, value)) = values.pop() {
        for (name, field) in value.as_object().into_iter().flatten() {
            values.push((format!("{path}.{name}"), field.clone()));
        }
        for item in value.as_array().into_iter().flatten() {
            values.push((format!("{path}[]"), item.clone()));
        }
        layout.insert(path);
    }
    layout
}

/// Optional fields and keys may be added: see `format_additions`.
///
/// With `UPDATE=1` it writes a fixture that is missing, as that of a new version is.
#[tokio::test(start_paused = true)]
async fn h29_jobs_are_written_in_version_1() {
    let current = App::simulated(None).await;
    fill(&current).await;
    if std::env::var_os("UPDATE").is_some() && !fixture().exists() {
        current.store().backup(fixture()).await.unwrap();
    }
    let restored = App::alone().await;
    restored.store().restore(fixture()).await.unwrap();
    let differences = &layout(&restored).await - &layout(&current).await;
    assert!(differences.is_empty(), "{differences:#?}");
}
