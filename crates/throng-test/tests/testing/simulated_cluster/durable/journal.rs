//! The durable server of the tests: a list of numbers.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use throng::prelude::*;

pub(crate) struct Journal {
    entries: Vec<u32>,
    waiting: Vec<ReplyTo<usize>>,
    runs: Runs,
}

/// The node of each run of [`Step::Note`].
#[derive(Clone, Default)]
pub(crate) struct Runs(Arc<Mutex<Vec<String>>>);

/// One thing that a handler does.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Step {
    Add(u32),
    /// Adds the number only on the node with this name.
    AddOn(String, u32),
    Note,
    Sleep(Duration),
    Schedule(Duration, Vec<Step>),
    Post(String, Vec<Step>),
    /// Calls another key.
    Call(String, Vec<Step>),
    AnswerWaiting,
    Delete,
    Panic,
    TooLongTimerName,
}

impl Runs {
    pub(crate) fn nodes(&self) -> Vec<String> {
        self.0.lock().unwrap().clone()
    }
}

impl GenServer for Journal {
    type Args = Runs;

    async fn init(runs: Runs, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Journal { entries: ctx.load().await?, waiting: Vec::new(), runs })
    }
}

impl Persist for Journal {
    type State = Vec<u32>;

    fn state(&self) -> &Vec<u32> {
        &self.entries
    }
}

#[server(durable = "journal")]
impl Journal {
    #[call]
    pub(crate) fn entries(&self) -> Vec<u32> {
        self.entries.clone()
    }

    #[call]
    pub(crate) fn padding(&self, bytes: usize) -> String {
        "x".repeat(bytes)
    }

    #[call]
    pub(crate) async fn run(&mut self, steps: Vec<Step>, ctx: &mut Ctx<Self>) -> Result<usize, Halt> {
        self.perform(steps, ctx).await?;
        Ok(self.entries.len())
    }

    /// Replies at the next [`Step::AnswerWaiting`].
    #[call]
    pub(crate) async fn defer(&mut self, steps: Vec<Step>, ctx: &mut Ctx<Self>) -> Result<usize, Halt> {
        self.perform(steps, ctx).await?;
        ctx.reply_later(|reply_to| self.waiting.push(reply_to))
    }

    #[cast]
    pub(crate) async fn perform(&mut self, steps: Vec<Step>, ctx: &mut Ctx<Self>) -> Result<(), Halt> {
        for step in steps {
            match step {
                Step::Add(number) => self.entries.push(number),
                Step::AddOn(node, number) => {
                    self.entries.extend((ctx.node().name() == node).then_some(number))
                }
                Step::Note => self.runs.0.lock().unwrap().push(ctx.node().name().to_owned()),
                Step::Sleep(time) => tokio::time::sleep(time).await,
                Step::Schedule(after, steps) => ctx.schedule("timer", after, Perform { steps }),
                Step::Post(to, steps) => ctx.post(&ctx.via(to), Perform { steps }),
                Step::Call(to, steps) => _ = ctx.via(to).run(steps).await.map_err(Exit::from)?,
                Step::AnswerWaiting => {
                    let length = self.entries.len();
                    self.waiting.drain(..).for_each(|reply_to| reply_to.send(length).unwrap_or_default());
                }
                Step::Delete => ctx.delete(),
                Step::Panic => panic!("on purpose"),
                Step::TooLongTimerName => {
                    ctx.schedule(&"x".repeat(200), Duration::ZERO, Perform { steps: vec![] })
                }
            }
        }
        Ok(())
    }
}
