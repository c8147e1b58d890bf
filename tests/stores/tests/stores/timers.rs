//! Timers of programs that share a store without a cluster (U17).

use std::{sync::Arc, time::Duration};

use futures_util::future::join_all;
use parking_lot::Mutex;
use throng::{
    durable::{Store, inspect},
    prelude::*,
};
use throng_test_support::{HANG, until};

use crate::site::{Kind, Site};

on_back_ends!(
    [memory, one_voter, voters, postgres, memory_shards, server_shards]:
    u17_one_of_three_programs_runs_each_timer_and_no_cast_is_lost,
    u17_one_of_the_other_programs_runs_the_timers_of_a_program_that_has_stopped,
);

const CUSTOMERS: u32 = 30;
/// Each program scans the store before the timers are due.
const DELAY: Duration = Duration::from_secs(2);

/// The customer of each run of a timer's handler.
type Mails = Arc<Mutex<Vec<u32>>>;

struct Reminder {
    customer: u32,
    points: u32,
    mails: Mails,
}

impl GenServer for Reminder {
    type Args = (u32, Mails);

    async fn init((customer, mails): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Reminder { customer, points: ctx.load().await?, mails })
    }
}

impl Persist for Reminder {
    type State = u32;

    fn state(&self) -> &u32 {
        &self.points
    }
}

#[server(durable = "test.reminder")]
impl Reminder {
    #[call]
    fn remind_later(&mut self, ctx: &mut Ctx<Self>) {
        ctx.schedule("mail", DELAY, SendMail);
    }

    #[cast]
    fn send_mail(&mut self) {
        self.mails.lock().push(self.customer);
        self.points += 100;
    }

    #[cast]
    fn add_point(&mut self) {
        self.points += 1;
    }

    #[call]
    fn points(&self) -> u32 {
        self.points
    }
}

/// Starts three programs, and sets a timer for each customer on the first. Returns that program.
async fn start_programs(site: &Site, mails: &Mails) -> (Durable<Reminder, u32>, ProcessId) {
    let mut programs = Vec::new();
    for (node, store) in site.nodes.iter().zip(&site.stores) {
        let mails = mails.clone();
        let reminders = Durable::with_args("reminders", store, move |customer| (customer, mails.clone()));
        let tree = node.start(&reminders).await.unwrap().id();
        programs.push((reminders, tree));
    }
    let (first, tree): (Durable<Reminder, u32>, _) = programs.swap_remove(0);
    join_all(
        (0..CUSTOMERS).map(async |customer| first.via(customer).remind_later().timeout(HANG).await.unwrap()),
    )
    .await;
    (first, tree)
}

async fn until_delivered(store: &Store) {
    until("no timer is left", async || inspect::waiting(store, None).next_page().await.unwrap().is_none())
        .await;
}

fn assert_one_each(mails: &Mails) {
    let mut mails = mails.lock().clone();
    mails.sort_unstable();
    assert_eq!(mails, Vec::from_iter(0..CUSTOMERS));
}

/// Each program once ran each handler, and their commits ended the processes that had casts to handle.
async fn u17_one_of_three_programs_runs_each_timer_and_no_cast_is_lost(kind: Kind) {
    let (site, mails) = (Site::new(kind).await, Mails::default());
    let (reminders, _) = start_programs(&site, &mails).await;
    let add_points =
        || (0..2 * CUSTOMERS).for_each(|cast| reminders.via(cast % CUSTOMERS).add_point().unwrap());
    add_points();
    until_delivered(&site.stores[0]).await;
    add_points();
    for customer in 0..CUSTOMERS {
        assert_eq!(reminders.via(customer).points().timeout(HANG).await.unwrap(), 104);
    }
    assert_one_each(&mails);
}

async fn u17_one_of_the_other_programs_runs_the_timers_of_a_program_that_has_stopped(kind: Kind) {
    let (site, mails) = (Site::new(kind).await, Mails::default());
    let (_, tree) = start_programs(&site, &mails).await;
    site.nodes[0].stop(tree, Exit::Shutdown, None).await.unwrap();
    until_delivered(&site.stores[1]).await;
    assert_one_each(&mails);
}
