//! One node of `tests/campaign.rs`: it sends a mail campaign as jobs. Its argument is `a`, `b` or `c`.

use std::{env, error::Error, fs, path::Path, time::Duration};

use futures_util::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use throng::{
    cluster::Cluster,
    console::Console,
    dashboard::Dashboard,
    jobs::*,
    prelude::*,
    store::{Store, replicated},
};
use tokio::time::{Instant, sleep};

#[derive(Serialize, Deserialize)]
enum Mail {
    Newsletter { reader: u32 },
    PasswordReset,
}

impl Job for Mail {
    const NAME: &str = "mail";
    const QUEUE: &str = "mail";
    type Env = Provider;
    type Output = ();

    fn options(&self) -> JobOptions {
        match self {
            Mail::Newsletter { reader } => JobOptions::new().id(reader), // A second enqueue changes nothing.
            Mail::PasswordReset => JobOptions::new().priority(0),        // It overtakes the campaign.
        }
    }

    async fn run(self, provider: &Provider, job: &JobCtx) -> JobResult<()> {
        let text = match self {
            Mail::Newsletter { reader } => format!("News for reader {reader}\n"),
            Mail::PasswordReset => "Choose a new password\n".to_owned(),
        };
        provider.send(&text, &job.idempotency_key()).await // An error is retried, with a backoff.
    }
}

/// Enqueues the newsletters. It is a job too, so another node takes over if its node dies.
#[derive(Serialize, Deserialize)]
struct Campaign {
    readers: u32,
}

impl Job for Campaign {
    const NAME: &str = "campaign";
    type Env = Jobs;
    type Output = ();

    fn options(&self) -> JobOptions {
        JobOptions::new().id("spring")
    }

    async fn run(self, jobs: &Jobs, _: &JobCtx) -> JobResult<()> {
        let enqueues = (1..=self.readers).map(|reader| jobs.enqueue(Mail::Newsletter { reader }));
        Ok(stream::iter(enqueues).buffer_unordered(32).map_ok(drop).try_collect().await?)
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let name = env::args().nth(1).ok_or("give the name of this node: a, b or c")?;
    let readers = env::args().nth(2).map_or(Ok(10_000), |count| count.parse())?;
    let node = Node::new(name.as_str());
    let cluster = Cluster::local(&node)?;
    let store = replicated::open(&cluster, format!("mailer.data/{name}"), ["a", "b", "c"]).await?;
    let jobs = Jobs::new(&store);
    let worker = Worker::new(&store)
        .queue(Queue::new("mail").rate(100, Duration::from_secs(1))) // For all nodes together.
        .job::<Mail>(Provider)
        .job::<Campaign>(jobs.clone());
    let dashboard = Dashboard::builder(&node).allow_actions().build()?;
    let tree = Supervisor::rest_for_one("mailer")
        .child(Console::child(&node))
        .child(dashboard.listen(([127, 0, 0, 1], 0))?)
        .child(&cluster)
        .child(&store)
        .child(worker);
    node.start(tree).await?;

    println!("dashboard: {}/jobs\nwaiting for the other nodes", dashboard.url().unwrap_or_default());
    store.wait_until_available().await;
    jobs.enqueue(Campaign { readers }).await?;
    loop {
        sleep(Duration::from_secs(5)).await;
        if let Err(error) = reset_password(&store).await {
            eprintln!("{error}");
        }
    }
}

/// Sends an urgent mail, and prints how many mails it has overtaken.
async fn reset_password(store: &Store) -> Result<(), JobsError> {
    let began = Instant::now();
    Jobs::new(store).enqueue(Mail::PasswordReset).await?.result().await?;
    let time = began.elapsed();
    if let Some(queue) = inspect::queues(store).await?.iter().find(|queue| queue.name == Mail::QUEUE) {
        let sent = queue.count(JobState::Succeeded);
        let waiting = queue.count(JobState::Ready) + queue.count(JobState::Scheduled);
        println!("a password reset took {time:.1?}; {sent} mails are sent, and {waiting} are waiting");
    }
    Ok(())
}

/// A slow and flaky mail provider. It keeps one file for each idempotency key.
struct Provider;

impl Provider {
    async fn send(&self, text: &str, idempotency_key: &str) -> JobResult<()> {
        sleep(Duration::from_millis(getrandom::u64()? % 500)).await;
        if getrandom::u64()?.is_multiple_of(20) {
            return Err("the provider answered 503".into());
        }
        let folder = Path::new("mailer.data/sent");
        fs::create_dir_all(folder)?;
        Ok(fs::write(folder.join(idempotency_key), text)?)
    }
}
