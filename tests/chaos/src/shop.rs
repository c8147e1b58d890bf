//! The application `shop`, on which the tests of an operator's slips run.
//!
//! `BUILD` names its build. The build `released` names no defaults, and `renamed` stores its carts under
//! another name and has no job. `abandoned` does the same on purpose.

use std::{
    env, io,
    process::ExitCode,
    time::{Duration, SystemTime},
};

use serde::{Deserialize, Serialize};
use throng::{
    Defaults,
    app::{App, AppError, Part},
    jobs::{Job, JobCtx, JobResult, Jobs},
    mirror::{Mirror, MirrorBuilder, query},
    prelude::*,
    web::{
        HttpError,
        axum::{
            extract::{Path, State},
            routing::{get, post},
        },
    },
};

#[derive(Default, Serialize, Deserialize)]
struct Cart {
    is_saved: bool,
}

#[derive(Default, Serialize, Deserialize)]
struct Basket {}

#[derive(Serialize, Deserialize)]
struct Reminder {}

#[derive(Clone, Part)]
struct Services {
    carts: Durable<Cart>,
    jobs: Jobs,
    mirror: Mirror,
}

#[durable("carts", key = u64, configure = Durable::sharded)]
impl Cart {
    /// Returns the build that has handled the call.
    #[call]
    fn save(&mut self) -> String {
        self.is_saved = true;
        build()
    }

    #[call]
    fn is_saved(&self) -> bool {
        self.is_saved
    }
}

#[durable("baskets", key = u64)]
impl Basket {
    #[call]
    fn touch(&mut self) {}
}

impl Job for Reminder {
    const NAME: &str = "reminder";
    type Env = ();
    type Output = ();

    async fn run(self, (): &(), _: &JobCtx) -> JobResult<()> {
        Ok(())
    }
}

fn main() -> ExitCode {
    match &*build() {
        "renamed" => App::<Durable<Basket>>::new("shop").defaults(Defaults::V0_1_5).run(),
        "abandoned" => {
            let app = App::<Durable<Basket>>::new("shop").defaults(Defaults::V0_1_5);
            app.ignore_stored("carts").ignore_stored("reminder").run()
        }
        "released" => app().run(),
        _ => app().defaults(Defaults::V0_1_5).run(),
    }
}

fn app() -> App<Services> {
    App::new("shop")
        .mirror(mirror)
        .job::<Reminder>()
        .route("/carts/{id}", post(save).get(is_saved))
        .route("/reminders", post(remind))
        .route("/count", get(count))
        .command("import", "Saves 50 carts, and counts all after a line of input", import)
}

fn build() -> String {
    env::var("BUILD").unwrap_or_default()
}

fn mirror(carts: Durable<Cart>) -> MirrorBuilder {
    let schema = match build().as_str() {
        "column added" => "CREATE TABLE carts (id INTEGER, total INTEGER)",
        "column renamed" => "CREATE TABLE carts (number INTEGER)",
        _ => "CREATE TABLE carts (id INTEGER)",
    };
    Mirror::builder("shop", schema).states(&carts, |id, cart, rows| {
        if cart.is_saved {
            rows.insert("carts", (id,));
        }
    })
}

async fn save(services: State<Services>, Path(id): Path<u64>) -> Result<String, HttpError> {
    Ok(services.carts.via(id).save().await?)
}

async fn is_saved(services: State<Services>, Path(id): Path<u64>) -> Result<String, HttpError> {
    Ok(services.carts.via(id).is_saved().await?.to_string())
}

async fn remind(services: State<Services>) -> Result<(), HttpError> {
    let tomorrow = SystemTime::now() + Duration::from_hours(24);
    Ok(services.jobs.enqueue_at(tomorrow, Reminder {}).await.map(drop)?)
}

/// It does not wait for the mirror, so it shows how far that is.
async fn count(services: State<Services>) -> Result<String, HttpError> {
    let counted = query!(services.mirror, u64, "SELECT count(id) FROM carts").allow_stale().one().await?;
    Ok(counted.to_string())
}

async fn import(services: Services, _: Vec<String>) -> Result<(), AppError> {
    for id in 1_000_000..1_000_050 {
        services.carts.via(id).save().await?;
    }
    services.mirror.catch_up().await?;
    println!("imported");
    tokio::task::spawn_blocking(|| io::stdin().lines().next()).await?;
    let counted = services.mirror.query::<u64>("SELECT count(*) FROM carts", ()).all().await?;
    println!("counted {}", counted[0]);
    Ok(())
}
