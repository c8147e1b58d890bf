//! The optional fields and keys that release 0.1.4 has added to version 1 of the stored jobs.
//!
//! `version-1-additions.backup` is a backup of [`fill`]. It is never written again.

use throng::jobs::{StepOptions, inspect::Limit};

use super::{
    format::{CENTURIES, fixture},
    *,
};

const ITEM: Signal<u32> = Signal::repeating("item");

#[derive(Serialize, Deserialize)]
enum Part {
    /// The second run waits for the shared child, with values in its backlog.
    Basket {
        id: String,
        first: Option<u32>,
    },
    Shared,
    Undo,
    Edit(u32),
}

impl Job for Part {
    const NAME: &str = "part";
    /// Whether the backup was restored.
    type Env = bool;
    type Output = String;

    fn options(&self) -> JobOptions {
        match self {
            Part::Basket { id, .. } => JobOptions::new().id(id).key("ann"),
            Part::Shared | Part::Undo => JobOptions::new().id("shared"),
            Part::Edit(_) => JobOptions::new().id_replacing("edit"),
        }
    }

    async fn run(self, is_restored: &bool, job: &JobCtx) -> JobResult<String> {
        let item = || job.wait_for(&ITEM, CENTURIES);
        match self {
            Part::Basket { id, first: None } => {
                job.continue_as_new(Part::Basket { id, first: item().await }).await
            }
            Part::Basket { first, .. } => {
                job.on_failure("undo", Part::Undo).await;
                let decline = async |_| Err::<(), _>(JobError::permanent("no funds").with_code("declined"));
                let error = job.step("charge", decline).await.unwrap_err();
                job.compensate("declined").await?;
                let second = item().await;
                let shared = job.call("shared", Part::Shared).await?;
                Ok(format!(
                    "{:?} {} {shared}",
                    [first, second, item().await].map(Option::unwrap),
                    error.code().unwrap()
                ))
            }
            Part::Shared => {
                job.progress(1, 4);
                let once = job.step_with("once", StepOptions::new().attempts(1), |_| {
                    std::future::pending::<JobResult<()>>()
                });
                Ok(once.await.unwrap_err().code().unwrap().to_owned())
            }
            Part::Undo => {
                assert!(!is_restored);
                Ok(String::new())
            }
            Part::Edit(number) if *is_restored => Ok(number.to_string()),
            Part::Edit(_) => std::future::pending().await,
        }
    }
}

fn worker(app: &App, is_restored: bool) -> Worker {
    let daily = Schedule::cron("@daily", "UTC").unwrap();
    Worker::new(app.store()).job::<Part>(is_restored).schedule("daily", daily, Part::Edit(0))
}

async fn fill(app: &App) {
    // In the past, so that the date of the test does not matter.
    app.node(0).clock().set_skew(-((3_000 * DAY).as_micros() as i64));
    app.start_worker(0, worker(app, false)).await;
    for (number, id) in [(1, "parent"), (2, "caller")] {
        let basket = app.enqueue(Part::Basket { id: id.into(), first: None }).await;
        for item in 1..=3 {
            basket.signal(&ITEM, item).await.unwrap();
        }
        app.enqueue(Part::Edit(number)).await;
        sleep(SECOND).await;
    }
    inspect::set_limits(app.store(), "default", &[Limit::Rate(50, SECOND)]).await.unwrap();
    inspect::pause_schedule(app.store(), "daily").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn h29_a_backup_with_the_additions_of_0_1_4_resumes() {
    let backup = fixture().with_file_name("version-1-additions.backup");
    if std::env::var_os("UPDATE").is_some() && !backup.exists() {
        let app = App::alone().await;
        fill(&app).await;
        app.store().backup(&backup).await.unwrap();
    }
    let app = App::alone().await;
    app.store().restore(backup).await.unwrap();
    let part = |id| app.jobs(0).get::<Part>(id);
    assert_eq!(app.show(&part("shared")).await.summary.progress.unwrap().to_string(), "1 of 4 (25 %)");
    let tick = inspect::run_schedule(app.store(), "daily").await.unwrap();

    app.start_worker(0, worker(&app, true)).await;
    let basket = "[1, 2, 3] declined interrupted";
    for (id, expected) in [("parent", basket), ("caller", basket), ("edit", "2"), (&tick.id, "0")] {
        assert_eq!(result(&part(id)).await.unwrap(), expected);
    }
    assert_eq!(app.status().await.rate, Some((50, SECOND)));
    assert!(inspect::schedules(app.store()).await.unwrap()[0].is_paused);
}
