//! Records incidents and samples from telemetry events.

use std::{
    collections::VecDeque,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant, SystemTime},
};

use parking_lot::Mutex;
use throng_observer::{SortBy, display_name};
use throng_runtime::{
    CrashReport, Node,
    telemetry::{
        self, AnyEvent, Emitted, OnPanic,
        events::{
            BREAKER_CHANGED, HTTP_REQUEST, MEMBER_CHANGED, MEMORY_MEASURED, NODE_COUNTED, OVERLOAD_SHEDDING,
            PROCESS_CRASHED, PROCESS_KEEPS_THREAD, STORE_COMMITTED, SUPERVISOR_GAVE_UP, SUPERVISOR_RECOVERED,
            SUPERVISOR_RESTART_FAILED, SUPERVISOR_RESTARTS, TRANSPORT_CHANGED,
        },
    },
};

use crate::{
    crashes::{self, Crash},
    page::{NodeList, Page},
    samples::{Sample, Samples},
};

/// Incidents kept.
const INCIDENTS_MAX: usize = 300;
/// Failures of other nodes kept, so that a partition of a large cluster does not push out other incidents.
const MEMBER_FAILURES_MAX: usize = 25;
/// Bytes kept of each text, such as a reason.
const TEXT_BYTES_MAX: usize = 400;
/// Time within which a repetition belongs to the same incident.
const REPEAT_WINDOW: Duration = Duration::from_secs(60);
/// The same for outages: attempts to start a child, or probes of a breaker, can be far apart.
const OUTAGE_WINDOW: Duration = Duration::from_secs(3_600);
/// The same for server errors of a route, which need attention for this long.
pub(crate) const SERVER_ERROR_WINDOW: Duration = Duration::from_secs(15 * 60);

/// Records telemetry events until it is dropped.
pub(crate) struct Recorder {
    records: Arc<Mutex<Records>>,
    handler: String,
}

struct Records {
    node: Node,
    incidents: VecDeque<Incident>,
    samples: Samples,
}

/// A problem, with its repetitions.
#[derive(Clone, Debug)]
pub(crate) struct Incident {
    pub(crate) kind: Kind,
    /// The id of the process, or of the supervisor if a child is affected.
    pub(crate) process: String,
    /// The type of the process, the id of the child, or the method and route of a request.
    pub(crate) who: String,
    /// The supervisor's display name.
    pub(crate) supervisor: Option<String>,
    /// The latest reason.
    pub(crate) why: String,
    pub(crate) times: usize,
    pub(crate) first: SystemTime,
    pub(crate) last: SystemTime,
    /// Whether the child runs again, the node has stopped shedding load, or is connected again.
    pub(crate) has_recovered: bool,
    /// The process with the crash report.
    pub(crate) report: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Crashed,
    Restarted,
    NotRestarted,
    GaveUp,
    BlockedThread,
    /// A circuit breaker opened.
    Opened,
    Overloaded,
    /// The node lost its connection to others.
    Disconnected,
    /// Another node of the cluster has failed.
    MemberFailed,
    /// An HTTP request got a 5xx status.
    ServerError,
}

/// An event that is recorded as an incident, with the tags for its `process`, `who` and `why`.
type ObservedEvent = (&'static dyn AnyEvent, Kind, [&'static str; 3]);

const OBSERVED_EVENTS: [ObservedEvent; 9] = [
    (&PROCESS_CRASHED, Kind::Crashed, ["process", "runs", "reason"]),
    (&SUPERVISOR_RESTARTS, Kind::Restarted, ["supervisor", "child", "reason"]),
    (&SUPERVISOR_RESTART_FAILED, Kind::NotRestarted, ["supervisor", "child", "error"]),
    (&SUPERVISOR_GAVE_UP, Kind::GaveUp, ["supervisor", "child", ""]),
    (&PROCESS_KEEPS_THREAD, Kind::BlockedThread, ["process", "runs", "message"]),
    (&BREAKER_CHANGED, Kind::Opened, ["", "breaker", ""]),
    (&OVERLOAD_SHEDDING, Kind::Overloaded, ["", "limit", ""]),
    (&TRANSPORT_CHANGED, Kind::Disconnected, ["", "transport", "reason"]),
    (&MEMBER_CHANGED, Kind::MemberFailed, ["", "member", ""]),
];

impl Recorder {
    /// Starts to record the incidents of the program and the samples of a node.
    pub(crate) fn start(node: &Node) -> Recorder {
        static NUMBER: AtomicU64 = AtomicU64::new(0);
        let handler = format!("throng-dashboard {}", NUMBER.fetch_add(1, Ordering::Relaxed));
        let (incidents, samples) = (VecDeque::new(), Samples::default());
        let records = Records { node: node.clone(), incidents, samples };
        let records = Arc::new(Mutex::new(records));
        let events: Vec<&dyn AnyEvent> = OBSERVED_EVENTS
            .iter()
            .map(|(event, ..)| *event)
            .chain([&SUPERVISOR_RECOVERED as _, &NODE_COUNTED as _, &MEMORY_MEASURED as _])
            .chain([&HTTP_REQUEST as _, &STORE_COMMITTED as _])
            .collect();
        let (recorded, node) = (records.clone(), node.clone());
        // The id is unique, so this cannot fail.
        let handle = move |event: &Emitted<'_>| record(&recorded, event, &node);
        let _ = telemetry::attach_with(OnPanic::Keep, handler.as_str(), &events, handle);
        Recorder { records, handler }
    }

    /// The incidents with their crash reports, the newest first.
    pub(crate) fn incidents(&self) -> Vec<Incident> {
        let mut incidents: Vec<_> = self.records.lock().incidents.iter().rev().cloned().collect();
        let crashes: Vec<_> = CrashReport::latest().iter().map(|report| Crash::from(&**report)).collect();
        for incident in &mut incidents {
            incident.report = crashes::find_report(incident, &crashes).map(|crash| crash.process.clone());
        }
        incidents
    }

    /// Takes a sample of these values, and of those that events have measured.
    pub(crate) fn take_sample(&self, processors: Duration, connections: usize, channels: usize) {
        let samples = &mut self.records.lock().samples;
        (samples.next.connections, samples.next.channels) = (connections as f64, channels as f64);
        samples.take(processors, Instant::now());
    }

    /// The samples, one for each second, the oldest first.
    pub(crate) fn samples(&self) -> Vec<Sample> {
        self.records.lock().samples.all()
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        telemetry::detach(&self.handler);
    }
}

/// Records an event. It formats the tags before it locks the records, as their `Display` is user code.
fn record(records: &Mutex<Records>, event: &Emitted<'_>, node: &Node) {
    if event.event().name() == HTTP_REQUEST.descriptor().name() {
        let server_error = Incident::of_request(event);
        records.lock().record_request(server_error);
    } else if let Some(transactions) = event.measurement("transactions") {
        let conflicts = event.measurement("conflicts").unwrap_or_default();
        records.lock().samples.traffic.commits += transactions - conflicts;
    } else if let Some(processes) = event.measurement("processes") {
        let node = event.tag("node").map(ToString::to_string);
        records.lock().record_process_count(node.as_deref(), processes);
    } else if let Some(bytes) = event.measurement("resident_bytes") {
        records.lock().samples.next.resident_bytes = bytes;
    } else if let Some(mut incident) = Incident::of(event) {
        // The type of a spawned process is that of a closure, which says little.
        if incident.kind == Kind::BlockedThread
            && let Some(label) = incident.find_label(node)
        {
            incident.who = label;
        }
        incident.supervisor = incident.find_supervisor(node);
        records.lock().record_incident(incident);
    } else if let Some((kind, process, who)) = recovery(event) {
        records.lock().record_recovery(kind, &process, &who);
    }
}

/// The kind, process and child of the incident that ends with this event.
fn recovery(event: &Emitted<'_>) -> Option<(Kind, String, String)> {
    if let Some(limit) = text(event, "limit") {
        return Some((Kind::Overloaded, String::new(), limit));
    }
    if let Some(transport) = text(event, "transport") {
        return Some((Kind::Disconnected, String::new(), transport));
    }
    if let Some(member) = text(event, "member") {
        return Some((Kind::MemberFailed, String::new(), member));
    }
    Some((Kind::NotRestarted, text(event, "supervisor")?, text(event, "child")?))
}

impl Records {
    fn record_request(&mut self, server_error: Option<Incident>) {
        self.samples.traffic.requests += 1.0;
        if let Some(incident) = server_error {
            self.samples.traffic.server_errors += 1.0;
            self.record_incident(incident);
        }
    }

    fn record_process_count(&mut self, node: Option<&str>, processes: f64) {
        if node == Some(self.node.name()) {
            self.samples.next.processes = processes;
        }
    }

    /// Adds an incident, or counts it as a repetition, so that a restart loop does not push out all others.
    fn record_incident(&mut self, new: Incident) {
        let known = self.incidents.iter().position(|known| known.is_repeated_by(&new));
        let earlier = known.and_then(|index| self.incidents.remove(index));
        let (first, times) = earlier.map_or((new.first, 1), |earlier| (earlier.first, earlier.times + 1));
        self.incidents.push_back(Incident { first, times, ..new });
        let is_member_failure = |incident: &Incident| incident.kind == Kind::MemberFailed;
        if self.incidents.iter().filter(|incident| is_member_failure(incident)).count() > MEMBER_FAILURES_MAX
            && let Some(oldest) = self.incidents.iter().position(is_member_failure)
        {
            self.incidents.remove(oldest);
        }
        if self.incidents.len() > INCIDENTS_MAX {
            self.incidents.pop_front();
        }
    }

    fn record_recovery(&mut self, kind: Kind, process: &str, who: &str) {
        let is_affected = |incident: &&mut Incident| {
            incident.kind == kind && incident.process == process && incident.who == who
        };
        self.incidents.iter_mut().filter(is_affected).for_each(|incident| incident.has_recovered = true);
    }
}

/// A tag of an event, shortened to [`TEXT_BYTES_MAX`].
fn text(event: &Emitted<'_>, tag: &str) -> Option<String> {
    event.text(tag, TEXT_BYTES_MAX)
}

impl Kind {
    /// Whether a child may be down since then.
    pub(crate) fn is_outage(self) -> bool {
        matches!(self, Kind::NotRestarted | Kind::GaveUp)
    }
}

impl Incident {
    fn of(event: &Emitted<'_>) -> Option<Incident> {
        let is_same = |(observed, ..): &&ObservedEvent| observed.descriptor().name() == event.event().name();
        let (_, kind, tags) = OBSERVED_EVENTS.iter().find(is_same)?;
        if event
            .tag("state")
            .is_some_and(|state| !["open", "begun", "down", "failed"].contains(&&*state.to_string()))
        {
            return None;
        }
        let [process, who, why] = tags.map(|tag| text(event, tag).unwrap_or_default());
        Some(Incident::new(*kind, process, who, why, SystemTime::now()))
    }

    fn of_request(event: &Emitted<'_>) -> Option<Incident> {
        let status = text(event, "status").filter(|status| status.starts_with('5'))?;
        let route = format!("{} {}", text(event, "method")?, text(event, "route")?);
        let why = format!("status {status}");
        Some(Incident::new(Kind::ServerError, String::new(), route, why, SystemTime::now()))
    }

    /// An incident that happened once, now.
    pub(crate) fn new(kind: Kind, process: String, who: String, why: String, now: SystemTime) -> Incident {
        let (first, last) = (now, now);
        Incident {
            kind,
            process,
            who,
            supervisor: None,
            why,
            times: 1,
            first,
            last,
            has_recovered: false,
            report: None,
        }
    }

    /// Whether `process` is a supervisor and `who` its child.
    fn is_of_supervisor(&self) -> bool {
        matches!(self.kind, Kind::Restarted | Kind::NotRestarted | Kind::GaveUp)
    }

    /// The supervisor's display name. It is read at once, because a supervisor that gives up ends right after
    /// the event.
    fn find_supervisor(&self, node: &Node) -> Option<String> {
        let supervisor = self.is_of_supervisor().then(|| node.find_process(&self.process))??;
        Some(display_name(&node.process_info(supervisor)?).to_owned())
    }

    fn find_label(&self, node: &Node) -> Option<String> {
        let process = node.find_process(&self.process).filter(|_| self.who.contains("{{closure}}"))?;
        Some(node.process_info(process)?.label?.to_string())
    }

    fn is_repeated_by(&self, new: &Incident) -> bool {
        // The supervisor stays the same, while each crash has another process.
        self.kind == new.kind
            && self.who == new.who
            && (!self.is_of_supervisor() || self.process == new.process)
            && self.may_continue(new.last)
    }

    /// Whether it happened within the last minute.
    pub(crate) fn is_recent(&self, now: SystemTime) -> bool {
        self.happened_within(REPEAT_WINDOW, now)
    }

    /// Whether a repetition at this time would belong to the incident.
    pub(crate) fn may_continue(&self, now: SystemTime) -> bool {
        if self.kind == Kind::ServerError {
            // Concurrent requests are not recorded in the order of their times.
            return self.happened_within(SERVER_ERROR_WINDOW, now.max(self.last));
        }
        let is_long = self.kind.is_outage() || self.kind == Kind::Opened;
        self.happened_within(if is_long { OUTAGE_WINDOW } else { REPEAT_WINDOW }, now)
    }

    fn happened_within(&self, time: Duration, now: SystemTime) -> bool {
        now.duration_since(self.last).is_ok_and(|age| age <= time)
    }

    /// Whether the child has recovered or its supervisor has ended, which is an incident of its own.
    pub(crate) fn has_ended(&self, node: &Node) -> bool {
        self.has_recovered || node.find_process(&self.process).is_none()
    }

    /// Identifies the incident in updates of the page, with all its repetitions.
    pub(crate) fn key(&self) -> String {
        let since = self.first.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        format!("{:?} {} {}", self.kind, since.as_nanos(), self.who)
    }

    /// Whether it is an overload such as `carts (the store)`, which has a row in the status. A load shedder
    /// has only a name.
    pub(crate) fn names_bottleneck(&self) -> bool {
        self.kind == Kind::Overloaded && self.who.contains(" (")
    }

    /// The page that helps further: the process if it is alive, else a search for processes of its type.
    pub(crate) fn page(&self) -> Page {
        match self.kind {
            Kind::BlockedThread => Page::Process(self.process.clone()),
            Kind::Opened => Page::Breakers,
            Kind::Overloaded if self.names_bottleneck() => Page::Status,
            Kind::Overloaded => Page::Processes(SortBy::Busy),
            Kind::Disconnected | Kind::ServerError => Page::Incidents,
            Kind::MemberFailed => Page::Cluster(NodeList { find: self.who.clone(), ..NodeList::FIRST }),
            _ => Page::Search(self.who.clone()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicBool;

    use throng_runtime::{Backoff, ChildStatus, Ctx, Exit, GenServer, Init, Supervisor, SupervisorClient};
    use tokio::task::yield_now;

    use super::*;

    fn restarts(recorder: &Recorder, child: &str) -> Option<(usize, usize)> {
        let incidents = recorder.incidents();
        let found = incidents.iter().find(|incident| incident.who == child);
        found.map(|incident| (incident.times, incident.why.len()))
    }

    #[tokio::test]
    async fn a_crash_loop_is_one_incident_and_pushes_out_no_other() {
        let recorder = Recorder::start(&Node::new("shop"));
        SUPERVISOR_RESTARTS.emit([], [&"<1.1>", &"mail", &"once"]);
        let reason = "x".repeat(10_000);
        for _ in 0..10 * INCIDENTS_MAX {
            SUPERVISOR_RESTARTS.emit([], [&"<1.1>", &"import", &reason]);
        }
        assert_eq!(
            restarts(&recorder, "import"),
            Some((10 * INCIDENTS_MAX, TEXT_BYTES_MAX + '…'.len_utf8()))
        );
        assert_eq!(restarts(&recorder, "mail"), Some((1, 4)));
        for child in 0..2 * INCIDENTS_MAX {
            SUPERVISOR_RESTARTS.emit([], [&"<1.1>", &child, &reason]);
        }
        assert_eq!(recorder.incidents().len(), INCIDENTS_MAX);
    }

    struct Orders;

    impl GenServer for Orders {
        type Args = Arc<AtomicBool>;

        async fn init(is_broken: Arc<AtomicBool>, ctx: &mut Ctx<Self>) -> Init<Self> {
            ctx.set_label("it has another name for itself");
            if is_broken.load(Ordering::Relaxed) { Err(Exit::other("no disk").into()) } else { Ok(Orders) }
        }
    }

    #[tokio::test]
    async fn a_child_is_down_until_it_runs_again_or_is_terminated() {
        let node = Node::new("shop");
        let recorder = Recorder::start(&node);
        let is_broken = Arc::new(AtomicBool::new(false));
        let soon = Duration::from_millis(1);
        let orders =
            Orders::child(is_broken.clone()).id("orders of this test").with_backoff(Backoff::new(soon, soon));
        let tree = Supervisor::one_for_one("tree").max_restarts(usize::MAX, REPEAT_WINDOW).child(orders);
        let tree = node.start(tree).await.unwrap();
        let is_it = |incident: &Incident| {
            incident.who == "orders of this test" && incident.kind == Kind::NotRestarted
        };
        let is_missing = || {
            let incidents = recorder.incidents();
            incidents
                .iter()
                .find(|incident| is_it(incident))
                .is_some_and(|incident| !incident.has_ended(&node))
        };
        let breaks = async || {
            let ChildStatus::Running(orders) = tree.which_children().await.unwrap()[0].status else {
                panic!("it does not run")
            };
            is_broken.store(true, Ordering::Relaxed);
            node.exit(orders, Exit::Kill);
            while !is_missing() {
                yield_now().await;
            }
        };

        breaks().await;
        is_broken.store(false, Ordering::Relaxed);
        while is_missing() {
            yield_now().await;
        }

        breaks().await;
        tree.terminate_child("orders of this test").await.unwrap();
        assert!(!is_missing());
    }

    #[tokio::test]
    async fn a_breaker_that_opens_is_an_incident_and_an_overload_is_one_until_it_has_ended() {
        let recorder = Recorder::start(&Node::new("shop"));
        let find = |who: &str| recorder.incidents().into_iter().find(|incident| incident.who == who);
        BREAKER_CHANGED.emit([], [&"bank of this test", &"open"]);
        BREAKER_CHANGED.emit([], [&"bank of this test", &"closed"]);
        assert_eq!(find("bank of this test").map(|bank| (bank.kind, bank.times)), Some((Kind::Opened, 1)));
        for (state, is_over) in [("begun", false), ("over", true), ("begun", false)] {
            OVERLOAD_SHEDDING.emit([0.01], [&"sockets of this test", &state]);
            assert_eq!(find("sockets of this test").map(|sockets| sockets.has_recovered), Some(is_over));
        }
    }

    #[tokio::test]
    async fn a_lost_connection_is_an_incident_until_it_is_restored() {
        let recorder = Recorder::start(&Node::new("shop"));
        for (connected, state, is_over) in [(0.0, "down", false), (1.0, "up", true), (0.0, "down", false)] {
            TRANSPORT_CHANGED.emit([connected], [&"redis of this test", &"host:1", &state, &"it hung up"]);
            let incidents = recorder.incidents();
            let lost = incidents.iter().find(|incident| incident.who == "redis of this test").unwrap();
            assert_eq!((lost.kind, lost.has_recovered), (Kind::Disconnected, is_over));
            assert_eq!(lost.why, "it hung up");
        }
    }

    #[tokio::test]
    async fn a_failed_node_is_an_incident_and_one_that_was_shut_down_is_none() {
        let recorder = Recorder::start(&Node::new("shop"));
        for (member, state) in [("test-1", "up"), ("test-1", "left"), ("test-2", "up"), ("test-2", "failed")]
        {
            MEMBER_CHANGED.emit([1.0], [&member, &state]);
        }
        let failed: Vec<_> =
            recorder.incidents().into_iter().filter(|incident| incident.kind == Kind::MemberFailed).collect();
        assert_eq!(failed.iter().map(|incident| &*incident.who).collect::<Vec<_>>(), ["test-2"]);
    }

    #[tokio::test]
    async fn a_dropped_recorder_detaches_its_handler() {
        let id = Recorder::start(&Node::new("shop")).handler.clone();
        assert!(!telemetry::detach(&id));
    }
}
