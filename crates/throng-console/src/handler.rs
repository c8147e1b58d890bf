//! Answers the requests of a console's clients.

use std::{
    mem,
    time::{Duration, Instant, UNIX_EPOCH},
};

use throng_observer::{
    Branch, Observer, ProcessLoad,
    cluster::ClusterObserver,
    display_name, event_text, format, is_blank,
    stacks::{FunctionProfile, MemoryReport, Selection},
    status_text,
};
use throng_runtime::{
    Address, Ancestor, CallError, Distribution, Exit, MergedDuplicate, Node, Pid, ProcessId, ProcessInfo,
    ProcessList, Profile,
    breaker::{self, Breaker, BreakerState},
    status::{self, RowSnapshot, TableSnapshot},
    sys::{self, Following, SysEvent},
};

use crate::{
    console::Console,
    log_filter::SetLogFilter,
    protocol::{
        BranchInfo, BreakerInfo, BreakerOrder, DistributionInfo, EventInfo, FOUND_MAX, MergeInfo, MoveInfo,
        NodeInfo, Peers, ProcessDetails, ProcessSummary, ProfileInfo, Reply, Request, StateInfo,
        StatusRowInfo, StatusTableInfo, TreeInfo, WorkInfo,
    },
};

/// Links, monitors and watchers that are listed by name.
const PEERS_LISTED: usize = 50;

const PROFILE_MAX: Duration = Duration::from_secs(60);
const GROWTH_TIME_MAX: Duration = Duration::from_secs(3_600);

const NOT_RUN: &str = "this program cannot be shut down from the console: its `main` has to end with `Node::run` or `Applications::run`";

const STOPS: &str = "the program is already shutting down; if it hangs, send SIGTERM twice, at least 1 s apart, to stop waiting";

const NOT_DURABLE: &str = "this program has no store: it was built without the feature `durable`";

pub(crate) struct RequestHandler {
    node: Node,
    console: Pid<Console>,
    observer: Observer,
    cluster: ClusterObserver,
    since: Instant,
}

/// The error is the reason of the refusal, as text for people.
type HandlerResult<T> = Result<T, String>;

impl RequestHandler {
    pub(crate) fn new(node: &Node, console: Pid<Console>) -> RequestHandler {
        RequestHandler {
            node: node.clone(),
            console,
            observer: Observer::new(node),
            cluster: ClusterObserver::new(node),
            since: Instant::now(),
        }
    }

    pub(crate) async fn answer(&self, request: Request) -> HandlerResult<Reply> {
        Ok(match request {
            Request::Node => Reply::Node(NodeInfo {
                name: self.node.name().to_owned(),
                program: std::process::id(),
                processes: self.node.processes().count(),
                up_seconds: self.since.elapsed().as_secs(),
                others: self.node.other_nodes().into_iter().map(|node| node.name).collect(),
            }),
            Request::Top { by } => {
                let snapshot = self.observer.snapshot().await;
                let loads = snapshot.by(by).iter();
                Reply::Processes(loads.map(measured).collect())
            }
            Request::Search { text, max } => {
                let found = self.observer.search(&text, max.min(FOUND_MAX)).await;
                Reply::Processes(found.iter().map(process).collect())
            }
            Request::Tree => {
                let tree = self.observer.tree().await;
                let roots = tree.roots.iter().map(branch).collect();
                Reply::Tree(TreeInfo { roots, others: tree.others, is_cut: tree.is_cut })
            }
            Request::Process { process } => {
                let info =
                    self.node.process_info(self.find(&process).await?).ok_or_else(|| gone(&process))?;
                Reply::Process(Box::new(self.details(&info)))
            }
            Request::State { process } => {
                let status =
                    sys::get_status(self.find(&process).await?).await.map_err(|error| error.to_string())?;
                Reply::State(StateInfo {
                    server: status.server.map(str::to_owned),
                    state: status.state,
                    is_suspended: status.suspended,
                })
            }
            Request::Profile { seconds } => Reply::Profile(self.profile(profile_time(seconds)).await?),
            Request::Stack { process } => {
                let chain = self.observer.stack(self.find(&process).await?).await;
                Reply::Stack(chain.ok_or_else(|| without_stack(&process))?)
            }
            Request::Functions { processes, seconds } => {
                let selection = self.select(&processes).await?;
                Reply::Functions(self.observer.profile_functions(selection, profile_time(seconds)).await?)
            }
            Request::Memory { processes, seconds } => {
                Reply::Memory(Box::new(self.memory(processes.as_deref(), seconds).await?))
            }
            Request::Kill { process } => {
                self.node.exit(self.find(&process).await?, Exit::Kill);
                Reply::Done
            }
            Request::Breakers => Reply::Breakers(breaker::all().iter().map(breaker).collect()),
            Request::Members => Reply::Members(self.cluster.members()),
            Request::Distributions => {
                Reply::Distributions(self.node.distributions().into_iter().map(distribution).collect())
            }
            Request::StatusTables => {
                Reply::StatusTables(status::read().into_iter().map(status_table).collect())
            }
            Request::ChangeBreaker { name, order } => Reply::Breakers(change_breakers(&name, order)?),
            Request::LogFilter { filter, seconds } => {
                let change = SetLogFilter { filter, time: seconds.map(Duration::from_secs) };
                Reply::LogFilter(self.console.call(change).await.map_err(|error| error.to_string())??)
            }
            Request::Drain if self.node.is_stopping() => return Err(STOPS.to_owned()),
            // The connection shuts the node down after sending this reply, as the console ends with the node.
            Request::Drain if self.node.can_shut_down() => Reply::Done,
            Request::Drain => return Err(NOT_RUN.to_owned()),
            Request::Store { .. } if cfg!(not(feature = "durable")) => return Err(NOT_DURABLE.to_owned()),
            Request::Follow { .. } | Request::Store { .. } => {
                return Err("cannot answer a streaming request with a single reply".to_owned());
            }
        })
    }

    #[cfg(feature = "durable")]
    pub(crate) fn store(&self, wanted: Option<&str>) -> HandlerResult<throng_durable::Store> {
        crate::store::choose(&throng_durable::Store::of_node(&self.node), wanted)
    }

    pub(crate) async fn follow(
        &self,
        process: &str,
        events: usize,
        time: Duration,
    ) -> HandlerResult<Following> {
        let id = self.find(process).await?;
        sys::follow(id, events, time).await.map_err(|error| match error {
            CallError::NoProcess { .. } if self.node.is_alive(id) => {
                format!("{process} is not a server, so its messages cannot be traced")
            }
            error => error.to_string(),
        })
    }

    pub(crate) fn drain(&self) {
        self.node.shut_down();
    }

    pub(crate) fn event(event: &SysEvent) -> Reply {
        let at = event.at.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64;
        Reply::Event(EventInfo {
            at,
            did: event_text(event.kind).to_owned(),
            message: event.message.to_owned(),
        })
    }

    async fn profile(&self, time: Duration) -> HandlerResult<ProfileInfo> {
        let functions = self.observer.profile_functions(Selection::All, time);
        let (messages, functions) = tokio::join!(self.node.profile(time), functions);
        Ok(profile(&messages.map_err(|error| error.to_string())?, functions))
    }

    async fn memory(&self, processes: Option<&str>, seconds: Option<u64>) -> HandlerResult<MemoryReport> {
        let selection = match processes {
            Some(processes) => self.select(processes).await?,
            None => Selection::All,
        };
        Ok(match seconds.map(Duration::from_secs) {
            Some(time) => self.observer.memory_after(time.min(GROWTH_TIME_MAX), &selection).await,
            None => self.observer.memory(&selection).await,
        })
    }

    /// Finds a kind of process, or else one process.
    async fn select(&self, processes: &str) -> HandlerResult<Selection> {
        match self.observer.find_kind(processes).await {
            Some(kind) => Ok(kind),
            None => self.find(processes).await.map(Selection::Process),
        }
    }

    /// Finds a process by its id, or by a name that only one process has.
    async fn find(&self, process: &str) -> HandlerResult<ProcessId> {
        if let Some(id) = self.node.find_process(process) {
            return Ok(id);
        }
        // An id that no process has; a search would find it within other ids.
        if !process.contains(char::is_alphabetic) && process.contains('.') {
            return Err(gone(process));
        }
        let mut found = self.observer.search(process, FOUND_MAX).await;
        if found.len() == FOUND_MAX {
            return Err(format!("too many processes match {process}; use a process id instead"));
        }
        found.retain(|info| {
            let names = [info.name.as_deref(), info.label.as_deref(), Some(display_name(info))];
            names.into_iter().flatten().any(|name| name.eq_ignore_ascii_case(process))
        });
        match found[..] {
            [ref info] => Ok(info.id),
            [] if process.ends_with(']') => Err(format!(
                "no process is named {process}; a durable process runs only while it is in use, and on one node"
            )),
            [] => Err(format!("no process is named {process}; `throng ps` lists the busiest processes")),
            _ => Err(format!(
                "{} processes are named {process}; use an id from `throng ps {process}`",
                found.len()
            )),
        }
    }

    fn details(&self, info: &ProcessInfo) -> ProcessDetails {
        let name_and_id = |id: &ProcessId| {
            let name = self.node.process_info(*id).map(|info| display_name(&info).to_owned());
            name.map_or_else(|| id.to_string(), |name| format!("{name} {id}"))
        };
        let peers = |listed: &ProcessList| Peers {
            first: listed.first.iter().take(PEERS_LISTED).map(name_and_id).collect(),
            total: listed.total,
        };
        ProcessDetails {
            seen: process(info),
            label: info.label.as_deref().map(str::to_owned),
            started_by: info.ancestors.iter().map(ancestor).collect(),
            restarts: info.restarts,
            works_for: info.callers.iter().map(name_and_id).collect(),
            dropped: info.dropped,
            memory_bytes: info.memory,
            traps_exits: info.trap_exit,
            links: peers(&info.links),
            monitors: peers(&info.monitors),
            monitored_by: peers(&info.monitored_by),
        }
    }
}

fn gone(process: &str) -> String {
    format!("process {process} not found: it has exited, and may have been restarted with a new id")
}

fn without_stack(process: &str) -> String {
    format!("process {process} has no stack here: it has exited, or stands for a process of another node")
}

fn profile_time(seconds: u64) -> Duration {
    Duration::from_secs(seconds).min(PROFILE_MAX)
}

fn measured(load: &ProcessLoad) -> ProcessSummary {
    ProcessSummary {
        growth_per_second: Some(load.growth_per_second),
        busy_percent: Some(load.busy_percent),
        ..process(&load.info)
    }
}

fn process(info: &ProcessInfo) -> ProcessSummary {
    ProcessSummary {
        id: info.id.to_string(),
        called: display_name(info).to_owned(),
        runs: info.initial_call.to_owned(),
        status: status_text(info.status).to_owned(),
        queue: info.queue_len,
        growth_per_second: None,
        busy_percent: None,
    }
}

/// An ancestor's name, else its id with its label.
fn ancestor(ancestor: &Ancestor) -> String {
    let has_label = ancestor.label.as_deref().is_some_and(|label| !is_blank(label));
    if ancestor.name.is_some() || has_label { ancestor.to_string() } else { ancestor.pid.to_string() }
}

fn profile(profile: &Profile, mut functions: Result<FunctionProfile, String>) -> ProfileInfo {
    let work = profile.work.iter().map(|work| WorkInfo {
        runs: work.runs.to_owned(),
        label: work.label.as_deref().map(str::to_owned),
        message: work.message.map(str::to_owned),
        samples: work.samples,
    });
    let folded = match &mut functions {
        Ok(functions) => mem::take(&mut functions.folded),
        Err(_) => profile.to_string(),
    };
    ProfileInfo { work: work.collect(), samples: profile.samples, folded, functions: Some(functions) }
}

/// Changes all breakers of this name, and returns their new state.
fn change_breakers(name: &str, order: BreakerOrder) -> HandlerResult<Vec<BreakerInfo>> {
    let breakers = breaker::named(name);
    if breakers.is_empty() {
        return Err(format!("circuit breaker {name:?} not found; `throng breaker` lists all breakers"));
    }
    breakers.iter().for_each(match order {
        BreakerOrder::Reset => Breaker::reset,
        BreakerOrder::Disable => Breaker::disable,
        BreakerOrder::Enable => Breaker::enable,
    });
    Ok(breakers.iter().map(breaker).collect())
}

fn status_table(table: TableSnapshot) -> StatusTableInfo {
    let row = |RowSnapshot { labels, values, warning, .. }| {
        let formatted =
            values.iter().zip(table.columns).map(|(value, column)| format::value(*value, column.kind));
        StatusRowInfo { labels, formatted: formatted.collect(), values, warning }
    };
    StatusTableInfo {
        name: table.name.to_owned(),
        title: table.title.to_owned(),
        labels: table.labels.iter().map(ToString::to_string).collect(),
        columns: table.columns.iter().map(|column| column.name.to_owned()).collect(),
        rows: table.rows.into_iter().map(row).collect(),
        omitted: table.omitted,
    }
}

fn distribution(distribution: Distribution) -> DistributionInfo {
    let Distribution { name, nodes, moving, moving_count, relocating_count, merged, merged_count, .. } =
        distribution;
    let merge_info = |MergedDuplicate { key, from, into, at }| MergeInfo {
        key,
        from,
        into,
        seconds_ago: at.elapsed().unwrap_or_default().as_secs(),
    };
    DistributionInfo {
        name,
        nodes: nodes.into_iter().map(|load| (load.node, load.processes)).collect(),
        moving: moving.into_iter().map(|process| MoveInfo { key: process.key, from: process.from }).collect(),
        moving_count,
        relocating_count,
        merged: merged.into_iter().map(merge_info).collect(),
        merged_count,
    }
}

fn breaker(breaker: &Breaker) -> BreakerInfo {
    let state = breaker.state();
    let milliseconds_left = match state {
        BreakerState::Open(left) => Some(left.as_millis() as u64),
        _ => None,
    };
    let (name, state) = (breaker.name().to_owned(), state.to_string());
    BreakerInfo { name, state, milliseconds_left, refused: breaker.refused() }
}

fn branch(branch: &Branch) -> BranchInfo {
    BranchInfo {
        id: branch.info.id.to_string(),
        called: display_name(&branch.info).to_owned(),
        runs: branch.info.initial_call.to_owned(),
        status: status_text(branch.info.status).to_owned(),
        children: branch.children.iter().map(self::branch).collect(),
        others: branch.others,
    }
}
