//! This node's part of a replicated store: what its client, its monitor and its voter share.

use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use throng_cluster::{
    __private::{Lane, Listener, Port, Responder},
    Cluster,
};
use throng_durable::{__private::CreationCheck, Announcements, Revision, Space, StoreError, StoreId};
use throng_runtime::{
    __private::{ordered_watch, warn_limited},
    Node,
    telemetry::events::STORE_VOTERS_CHANGED,
};
use throng_store::__private::{DiskSpace, Folder};
use tokio::{sync::Notify, time::Instant};

use crate::{
    RaftOptions,
    decide::{Polls, Route, View},
    format::{self, Message, Reply, Stage, Standing},
    options::Names,
    requester::{Requester, respond},
    role::Role,
    storage::Files,
    types::VoterId,
    voter::{Protections, Voter},
};

pub(crate) struct Member {
    /// The voters in the settings.
    pub(crate) voters: Names,
    pub(crate) options: RaftOptions,
    pub(crate) folder: Folder,
    pub(crate) location: String,
    pub(crate) cluster: Cluster,
    pub(crate) port: Port,
    pub(crate) view: ordered_watch::Sender<View>,
    pub(crate) announcements: Announcements,
    pub(crate) role: Role,
    pub(crate) polls: Mutex<Polls>,
    /// The standing with which polls are answered.
    pub(crate) announced: Mutex<Option<Standing>>,
    pub(crate) protections: Protections,
    pub(crate) creation_check: OnceLock<CreationCheck>,
    /// It differs with each start of the node.
    pub(crate) start: u64,
    own: Mutex<Own>,
    /// Wakes the monitor when the standing may have changed.
    pub(crate) standing_changed: Notify,
}

/// The state of this node's voter.
#[derive(Default)]
pub(crate) struct Own {
    pub(crate) files: Option<Files>,
    /// It counts while no voter runs.
    pub(crate) stage: Stage,
    pub(crate) voter: Option<Arc<Voter>>,
    pub(crate) is_stopping: bool,
    /// The size of its files when it last released them.
    pub(crate) released_bytes: u64,
    /// Whether it has failed because the leader lacks entries that it has applied.
    pub(crate) has_lost_entries: bool,
}

impl Member {
    pub(crate) fn new(
        cluster: &Cluster,
        port: Port,
        folder: Folder,
        voters: Names,
        options: RaftOptions,
        role: Role,
    ) -> Member {
        let name = port.node().name();
        let view = ordered_watch::Sender::new(View::new(name, voters.clone(), &options));
        let location = location(&view.borrow(), &folder, &options);
        let own = Mutex::new(Own { stage: Stage::starting(name), ..Own::default() });
        let standing_changed = Notify::new();
        Member {
            voters,
            options,
            folder,
            location,
            cluster: cluster.clone(),
            creation_check: OnceLock::new(),
            start: port.random(),
            port,
            view,
            announcements: Announcements::default(),
            role,
            polls: Mutex::default(),
            announced: Mutex::default(),
            protections: Protections::default(),
            own,
            standing_changed,
        }
    }

    pub(crate) fn node(&self) -> &Node {
        self.port.node()
    }

    pub(crate) fn name(&self) -> &str {
        self.node().name()
    }

    pub(crate) fn is_voter(&self) -> bool {
        self.view.borrow().is_voter()
    }

    /// Makes this node a voter that is about to start, or a client.
    pub(crate) fn set_voter(&self, is_voter: bool) {
        self.change_own(|own| *own = Own { stage: Stage::starting(self.name()), ..Own::default() });
        self.view.modify(|view| view.set_voter(is_voter, Instant::now()));
    }

    pub(crate) fn is_in_settings(&self) -> bool {
        self.voters.contains(self.name())
    }

    /// Whether no leader has written to its log, or the log is not open.
    pub(crate) fn has_blank_log(&self) -> bool {
        self.own.lock().files.as_ref().is_none_or(|files| files.log.is_blank())
    }

    pub(crate) fn has_open_blank_log(&self) -> bool {
        self.own.lock().files.as_ref().is_some_and(|files| files.log.is_blank())
    }

    pub(crate) fn change_own<T>(&self, change: impl FnOnce(&mut Own) -> T) -> T {
        let mut own = self.own.lock();
        let voter = own.voter.clone();
        let changed = change(&mut own);
        if let Some(ended) = voter.as_ref().filter(|_| own.voter.is_none()) {
            ended.withdraw_protections();
        }
        drop(own);
        self.standing_changed.notify_one();
        changed
    }

    /// The lock keeps a voter that has ended from granting a protection.
    pub(crate) fn protect(&self, space: &Space, key: &[u8]) -> Option<tokio::sync::watch::Receiver<bool>> {
        self.own.lock().voter.as_ref()?.protect(space, key)
    }

    pub(crate) fn standing(&self) -> Standing {
        let own = self.own.lock();
        let identity = own.files.as_ref().map(|files| files.log.identity());
        let space = own.files.as_ref().and_then(Files::disk_space);
        Standing {
            id: identity.as_ref().map_or(0, |identity| identity.id),
            voters: self.voters.clone(),
            has_seed: own.files.as_ref().is_some_and(Files::has_seed),
            seed_shard: own.files.as_ref().and_then(|files| files.seed.shard()),
            is_upgraded: identity.as_ref().is_some_and(|identity| identity.is_upgraded),
            founding: identity.and_then(|identity| identity.founding),
            stage: own
                .voter
                .as_ref()
                .map_or_else(|| own.stage.clone(), |voter| Stage::Running(voter.state())),
            bytes: own.files.as_ref().map_or(own.released_bytes, Files::bytes),
            is_stopping: own.is_stopping,
            is_disk_nearly_full: space.is_some_and(DiskSpace::is_nearly_full),
            room: space.and_then(DiskSpace::low_room),
            misplaced_restore: own
                .files
                .as_ref()
                .and_then(|files| files.misplaced_restore.as_deref())
                // A further shard begins empty beside a restored home.
                .filter(|_| !self.role.is_further_shard())
                .map(str::to_owned),
            has_lost_entries: own.has_lost_entries && own.files.is_none(),
            set_aside: own.files.as_ref().and_then(Files::set_aside_with_note),
        }
    }

    /// Sends a message to all nodes that are up. It may be lost.
    pub(crate) fn notify_all(&self, lane: Lane, message: &Message) {
        let message = format::encode_message(message);
        for node in self.cluster.nodes() {
            let _ = self.port.notify(&node.name, lane, &message);
        }
    }

    /// Whether the store, or the home that has opened it as a shard, is new or was upgraded (U123).
    pub(crate) fn is_upgraded(&self) -> bool {
        let has_upgraded_voter = self.view.borrow().running().any(|(_, standing, _)| standing.is_upgraded);
        has_upgraded_voter || self.role.is_home_upgraded()
    }

    pub(crate) fn outage(&self) -> Option<StoreError> {
        self.view.borrow().outage().map(StoreError::unavailable)
    }

    /// Why this node is alone, if its cluster knows a cause.
    pub(crate) fn cluster_problem(&self) -> Option<String> {
        let silent_seeds = || self.port.seed_report().silent.map(|seeds| format!("no seed answers: {seeds}"));
        self.port.name_conflict().or_else(|| self.cluster.nodes().is_empty().then(silent_seeds)?)
    }

    /// The time of this node in microseconds.
    pub(crate) fn now(&self) -> u64 {
        let elapsed =
            self.node().clock().system_time().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
        elapsed.as_micros().try_into().unwrap_or(u64::MAX)
    }

    /// Logs and emits a change of a voter. `what` completes a sentence that begins with its name.
    pub(crate) fn report(&self, voter: &str, change: &str, what: &str) {
        tracing::info!(store = self.location, "{voter} {what}");
        self.emit(voter, change);
    }

    pub(crate) fn emit(&self, voter: &str, change: &str) {
        STORE_VOTERS_CHANGED.emit([], [&self.location, &voter, &change]);
    }

    /// Ends the voter as a crash does, and returns its files.
    pub(crate) fn end_voter(&self) -> Option<Files> {
        let (voter, files) = self.change_own(|own| (own.voter.take(), own.files.take()));
        if let Some(voter) = &voter {
            voter.end();
        }
        files
    }

    fn answer_about_shards(&self) -> Reply {
        let only_votes = self.is_voter() && !self.role.is_user();
        if self.role.knows_shards() || only_votes {
            Reply::Done
        } else {
            Reply::Invalid("the program knows no shards".to_owned())
        }
    }

    fn dispatch(self: Arc<Self>, message: Message, responder: Responder) {
        let (store, to) = match message {
            Message::Standing(standing) => {
                self.polls.lock().note_news();
                return self.view.modify(|view| view.hear(responder.node(), standing, Instant::now()));
            }
            Message::Announcement { name, position } => {
                return self.announcements.announce(&name, Revision(position));
            }
            Message::AskShards => return respond(responder, &self.answer_about_shards()),
            Message::AskNode => return self.report_node(responder),
            Message::Consensus { store, to, .. } | Message::Operation { store, to, .. } => (store, to),
        };
        self.serve_as(store, to, message, Requester::Remote(responder));
    }

    /// The voter of this node, if it is the leader of the open store.
    pub(crate) fn leading_voter(&self) -> Option<Arc<Voter>> {
        let (store, id) = match self.view.borrow().route(true) {
            Route::To(leader) if leader.name == self.name() => (leader.store, leader.id),
            _ => return None,
        };
        self.voter_of(store, id)
    }

    fn voter_of(&self, store: StoreId, id: VoterId) -> Option<Arc<Voter>> {
        if self.view.borrow().rival().is_some() {
            return None;
        }
        self.own.lock().voter.clone().filter(|voter| voter.store() == store && voter.id == id)
    }

    /// Passes a message to the voter, if it has this store and this id.
    pub(crate) fn serve_as(&self, store: StoreId, to: VoterId, message: Message, requester: Requester) {
        match self.voter_of(store, to) {
            Some(voter) => voter.serve(message, requester),
            None => requester.respond(Reply::Unavailable(format!(
                "{} is not running as the voter that the request was addressed to",
                self.name()
            ))),
        }
    }
}

impl Listener for Member {
    fn receive(self: Arc<Self>, body: &[u8], responder: Responder) {
        match format::decode_message(body) {
            Ok(message) => self.dispatch(message, responder),
            Err(reason) => {
                warn_limited(
                    responder.node(),
                    "rejected an invalid message for the replicated store",
                    &reason,
                );
                respond(responder, &Reply::Invalid(reason));
            }
        }
    }
}

/// The folder of a voter, or the voters that a client knows.
pub(crate) fn location(view: &View, folder: &Folder, options: &RaftOptions) -> String {
    if view.is_voter() {
        return folder.path().display().to_string();
    }
    format!("{} on {}", options.name, Vec::from_iter(view.voter_names()).join(", "))
}
