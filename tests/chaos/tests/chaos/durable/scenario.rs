//! Runs the plan of one seed on a cluster, and judges the result.

use std::time::Duration;

use futures_util::future::try_join_all;
use throng_chaos::durable::{Entry, JournalCall, JournalReply};
use throng_test_support::HANG;
use tokio::{
    sync::mpsc,
    time::{Instant, sleep},
};

use super::{
    action::{Action, Actions, MachineAction, Reports},
    bank,
    clients::{CALL_TIMEOUT, Clients, JOURNALS},
    counts::Counts,
    faults::Faults,
    fleet::Fleet,
    history::Contents,
    linearizability,
    plan::{FaultKind, Plan},
    queries::Queries,
};

/// The journals are final when they have not changed for this time. A doubled message would arrive meanwhile.
const QUIET_TIME: Duration = Duration::from_secs(2);
/// The most examples of each kind of violation.
const EXAMPLES_MAX: usize = 4;

pub(super) struct Load {
    /// The clients begin an operation in one of this number of their ticks.
    pub(super) period: u64,
    /// The timeout of the calls that must not fail.
    pub(super) timeout: Duration,
}

#[derive(Default)]
pub(super) struct Outcome {
    pub(super) violations: Vec<String>,
    pub(super) counts: Counts,
}

pub(super) async fn run(plan: &Plan, load: Load, cluster: impl AsyncFnOnce(Actions, Reports)) -> Outcome {
    print!("{plan}");
    let ((actions, acted), (reports, events)) = (mpsc::unbounded_channel(), mpsc::unbounded_channel());
    let fleet = Fleet::new(plan, actions);
    let clients = Clients::new(&fleet, load.timeout);
    let queries = Queries::new(&fleet);
    let journals = tokio::select! {
        biased;
        () = cluster(acted, reports) => unreachable!("the cluster runs until it is dropped"),
        failure = fleet.receive(events) => Err(failure),
        never = fleet.poll_statuses() => match never {},
        journals = async {
            let journals = follow(&fleet, &clients, &queries, &load).await?;
            Ok((journals, queries.audit().await))
        } => journals,
    };
    let mut counts = fleet.counts.take();
    let mut violations = Vec::from_iter(summary(
        "calls have failed although only one node did",
        &clients.unexcused_failures.take(),
    ));
    violations.extend(summary("events of the bank are wrong", &fleet.bank.take().violations));
    violations.extend(summary("queries are wrong", &queries.violations()));
    match journals {
        Ok((journals, audit)) => {
            violations.extend(judge(&clients, &journals, &mut counts));
            violations.extend(audit.err());
        }
        Err(failure) => violations.push(failure),
    }
    let voters = plan.settings.voters.len();
    counts.add("seeds", format!("with {voters} voters and {} clients", plan.nodes - voters), 1);
    Outcome { violations, counts }
}

/// Returns the journals at the end.
async fn follow(
    fleet: &Fleet<'_>,
    clients: &Clients<'_>,
    queries: &Queries<'_>,
    load: &Load,
) -> Result<Vec<Vec<Entry>>, String> {
    (0..fleet.plan.nodes).for_each(|node| fleet.start(node));
    fleet.until_healthy().await?;
    let faults = Faults::new(fleet, Some(clients));
    let all_faults = async {
        let single_faults = strike_one_at_a_time(fleet, clients, &faults);
        // A plan has no bank if further commits on its slow store could make a call miss its timeout.
        match fleet.plan.settings.bank {
            Some(_) => queries.during(single_faults).await?,
            None => single_faults.await?,
        }
        queries.during(strike_at_once(fleet, clients, &faults)).await?;
        clients.should_stop.set(true);
        sleep(HANG).await;
        Err("timed out waiting until all calls are answered".to_owned())
    };
    tokio::select! {
        biased;
        failed = all_faults => return failed,
        () = clients.run(load.period) => {}
    }
    fleet.note("the audit begins");
    if fleet.plan.settings.bank.is_some() {
        bank::until_all_progress(fleet).await?;
    }
    let journals = read_final_journals(fleet, clients, load.timeout).await?;
    let lead = faults.clock_lead.get();
    if lead < HANG || clients.history.borrow().undelivered(&journals).is_empty() {
        return Ok(journals);
    }
    // A node that no majority corrects stores due times by its own clock (U56). They have to arrive then.
    fleet.count("seeds", "with messages that a wrong clock has delayed");
    for node in 0..fleet.plan.nodes {
        fleet.act(node, Action::Simulated(MachineAction::SetClockAhead(lead)));
    }
    sleep(QUIET_TIME).await;
    fleet.until_healthy().await?;
    read_final_journals(fleet, clients, load.timeout).await
}

async fn strike_one_at_a_time(
    fleet: &Fleet<'_>,
    clients: &Clients<'_>,
    faults: &Faults<'_>,
) -> Result<(), String> {
    for fault in &fleet.plan.single {
        clients.rush().await;
        let node = faults.victim(fault);
        // To the other nodes, a jump looks like a pause of their own clocks, which fails calls in doubt
        // (U55).
        let excused = if fault.kind == FaultKind::ClockJump { 0..fleet.plan.nodes } else { node..node + 1 };
        let excuse =
            |until| clients.excused_until.borrow_mut().extend(excused.clone().map(|node| (node, until)));
        excuse(Duration::MAX);
        faults.carry_out(fault, node).await?;
        fleet.until_healthy().await?;
        excuse(fleet.elapsed());
    }
    // The overlapping faults must not excuse a call that hangs since a single fault.
    let calls = clients.history.borrow().next_id();
    fleet
        .until("the calls of the single faults are answered", || clients.history.borrow().are_answered(calls))
        .await
}

async fn strike_at_once(fleet: &Fleet<'_>, clients: &Clients<'_>, faults: &Faults<'_>) -> Result<(), String> {
    fleet.note("the faults begin to overlap");
    clients.excused_until.replace((0..fleet.plan.nodes).map(|node| (node, Duration::MAX)).collect());
    clients.timeout.set(CALL_TIMEOUT);
    faults.carry_out_all(&fleet.plan.overlapping).await?;
    fleet.until_healthy().await
}

/// Reads all journals, each time through other nodes, until they are final and their durable messages have
/// arrived.
pub(super) async fn read_final_journals(
    fleet: &Fleet<'_>,
    clients: &Clients<'_>,
    timeout: Duration,
) -> Result<Vec<Vec<Entry>>, String> {
    let (began, mut last, mut node) = (Instant::now(), Vec::new(), 0);
    loop {
        node += 1;
        let read = async |key| match clients
            .send((node + key) % fleet.plan.nodes, key, JournalCall::ReadAll, timeout)
            .await
        {
            Ok(JournalReply::Entries(entries)) => Ok(entries),
            other => Err(format!("journal {key} does not answer after the faults: {other:?}")),
        };
        let journals = try_join_all((0..JOURNALS).map(read)).await?;
        if journals == last && clients.history.borrow().undelivered(&journals).is_empty()
            || began.elapsed() > HANG
        {
            return Ok(journals);
        }
        last = journals;
        sleep(QUIET_TIME).await;
    }
}

pub(super) fn judge(clients: &Clients<'_>, journals: &Contents, counts: &mut Counts) -> Vec<String> {
    let history = clients.history.borrow();
    history.count(journals, counts);
    let audit = history.audit(journals);
    let ledger = audit.iter().filter_map(|(kind, examples)| summary(kind, examples));
    let order = journals
        .iter()
        .enumerate()
        .filter_map(|(key, entries)| linearizability::check(&history, key, entries).err());
    let kinds = [
        ("acknowledged", "writes"),
        ("acknowledged", "reads"),
        ("acknowledged", "repeats"),
        ("delivered", "timers"),
        ("delivered", "posts"),
    ];
    let idle = kinds.into_iter().filter(|(group, name)| counts.of(group, name) == 0);
    ledger.chain(order).chain(idle.map(|(group, name)| format!("no {name} were {group}"))).collect()
}

pub(super) fn summary(kind: &str, examples: &[String]) -> Option<String> {
    let shown = &examples[..examples.len().min(EXAMPLES_MAX)];
    (!examples.is_empty()).then(|| format!("{} {kind}:\n  {}", examples.len(), shown.join("\n  ")))
}
