//! The tasks that a durable process starts.

use std::time::Duration;

use throng::{durable::Store, prelude::*};
use throng_test::{TestNode, advance};
use throng_test_support::Log;
use tokio::sync::mpsc;

const SECOND: Duration = Duration::from_secs(1);

struct Mailer(mpsc::UnboundedSender<()>);

impl GenServer for Mailer {
    type Args = mpsc::UnboundedSender<()>;

    async fn init(sent: Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.load().await?;
        Ok(Mailer(sent))
    }
}

impl Persist for Mailer {
    type State = ();

    fn state(&self) -> &() {
        &()
    }
}

#[server(durable = "mailer")]
impl Mailer {
    #[call]
    fn remind(&mut self, ctx: &mut Ctx<Self>) {
        ctx.schedule("mail", 600 * SECOND, Mail {});
    }

    #[cast]
    fn mail(&mut self, ctx: &mut Ctx<Self>) {
        let sent = self.0.clone();
        drop(ctx.task(async move {
            tokio::time::sleep(4 * SECOND).await;
            sent.send(()).unwrap();
        }));
    }
}

#[tokio::test(start_paused = true)]
async fn u15_a_process_with_a_running_task_is_not_idle_and_a_stop_logs_the_tasks_that_it_ends() {
    let (log, _guard) = Log::capture();
    let (node, (sent, mut received)) = (TestNode::new(), mpsc::unbounded_channel());
    let mailers: Durable<Mailer, u32> =
        Durable::with_args("mailers", &Store::in_memory(&node), move |_| sent.clone());
    let host = node.start(&mailers).await.unwrap();
    mailers.via(1).remind().await.unwrap();
    advance(610 * SECOND).await;
    assert_eq!((received.try_recv(), mailers.count()), (Ok(()), 0));

    mailers.via(1).mail().unwrap();
    advance(SECOND).await;
    node.stop(ProcessId::from(host), Exit::Shutdown, None).await.unwrap();
    assert!(log.text().contains("1 task(s) of mailers[1]"), "{}", log.text());
}
