//! The protocol between the scopes of `pg` (E23, E24).
//!
//! It sends only `discover`, `sync`, `join` and `leave`, because an unknown message crashes the scope of a
//! peer.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

use foldhash::HashMap;
use parking_lot::Mutex;
use throng_etf::{Atom, ErlangPid, Term, check, tuple};
use tokio::sync::watch;

use super::groups::{Groups, pids};
use crate::{
    connection::{
        Connection, Watcher,
        frame::{Addressee, Control, Monitor},
    },
    incoming::{Inbox, Incoming, Owner},
    shared::Shared,
};

#[derive(Default)]
pub(crate) struct Scopes(Mutex<Vec<Arc<Scope>>>);

pub(crate) struct Scope {
    me: Weak<Scope>,
    pub(super) name: Atom,
    pid: ErlangPid,
    /// Changes are sent under this lock, so that they arrive in order.
    state: Mutex<State>,
    /// Announces each change of the peers' members.
    pub(crate) changes: watch::Sender<()>,
}

#[derive(Default)]
struct State {
    own: Groups,
    /// The groups of each member of this node.
    joined: HashMap<ErlangPid, Vec<Term>>,
    peers: BTreeMap<String, PeerScope>,
}

struct PeerScope {
    connection: Arc<Connection>,
    pid: ErlangPid,
    groups: Groups,
}

impl Scopes {
    pub(super) fn open(&self, shared: &Shared, name: &str) -> Arc<Scope> {
        let name = Atom::new(name);
        assert!(
            check(&name.clone().into()).is_ok(),
            "the name of a pg scope must have at most 255 characters"
        );
        let mut scopes = self.0.lock();
        if let Some(scope) = scopes.iter().find(|scope| scope.name == name) {
            return scope.clone();
        }
        let scope = Arc::new_cyclic(|me| Scope {
            me: me.clone(),
            name,
            pid: shared.new_virtual_pid(),
            state: Mutex::default(),
            changes: watch::Sender::new(()),
        });
        shared.directory.add_name(scope.name.as_str(), scope.clone());
        shared.directory.add_pid(&scope.pid, scope.clone());
        shared.connections.of_peers().iter().for_each(|connection| scope.discover(connection));
        scopes.push(scope.clone());
        scope
    }

    pub(crate) fn all(&self) -> Vec<Arc<Scope>> {
        self.0.lock().clone()
    }
}

impl Scope {
    /// Asks a peer for its scope, unless that is known. `pg` itself does not look for hidden nodes.
    pub(crate) fn discover(&self, connection: &Arc<Connection>) {
        let state = self.state.lock();
        if !state
            .peers
            .get(connection.node.as_str())
            .is_some_and(|peer| Arc::ptr_eq(&peer.connection, connection))
        {
            let control =
                Control::Send { from: self.pid.clone().into(), to: Addressee::Name(self.name.clone()) };
            connection.signal(control, Some(&tuple![Term::atom("discover"), self.pid.clone()]));
        }
    }

    pub(super) fn join(&self, shared: &Shared, group: Term, member: &ErlangPid) -> bool {
        let mut state = self.state.lock();
        // An ending process leaves the directory before it leaves its groups.
        if shared.directory.inbox(&Addressee::Pid(member.clone())).is_none() {
            return false;
        }
        state.own.join(&group, member);
        state.joined.entry(member.clone()).or_default().push(group.clone());
        self.tell_all(
            &state,
            &tuple![Term::atom("join"), self.pid.clone(), group, vec![member.clone().into()]],
        );
        true
    }

    pub(super) fn leave(&self, group: Term, member: &ErlangPid) -> bool {
        let mut state = self.state.lock();
        let left = state
            .joined
            .get_mut(member)
            .and_then(|groups| groups.extract_if(.., |other| *other == group).next());
        left.map(|group| self.remove(&mut state, group, member)).is_some()
    }

    pub(crate) fn leave_all(&self, member: &ErlangPid) {
        let mut state = self.state.lock();
        for group in state.joined.remove(member).into_iter().flatten() {
            self.remove(&mut state, group, member);
        }
    }

    pub(super) fn members(&self, group: &Term) -> Vec<ErlangPid> {
        self.state.lock().all_groups().flat_map(|groups| groups.members(group)).collect()
    }

    pub(super) fn groups(&self) -> Vec<Term> {
        let mut names = Vec::from_iter(self.state.lock().all_groups().flat_map(Groups::names).cloned());
        names.sort_unstable();
        names.dedup();
        names
    }

    /// Returns a member of the group from each peer that has one.
    pub(crate) fn member_of_each_peer(&self, group: &Term) -> Vec<(Arc<Connection>, ErlangPid)> {
        let state = self.state.lock();
        state
            .peers
            .values()
            .filter_map(|peer| Some((peer.connection.clone(), peer.groups.members(group).next()?)))
            .collect()
    }

    fn remove(&self, state: &mut State, group: Term, member: &ErlangPid) {
        state.own.leave(&group, member);
        self.tell_all(
            state,
            &tuple![Term::atom("leave"), self.pid.clone(), vec![member.clone().into()], vec![group]],
        );
    }

    fn tell_all(&self, state: &State, message: &Term) {
        state
            .peers
            .values()
            .for_each(|peer| peer.connection.signal(Control::send(&self.pid, &peer.pid), Some(message)));
    }

    fn send_members(&self, state: &State, connection: &Connection, to: &ErlangPid) {
        let sync = tuple![Term::atom("sync"), self.pid.clone(), state.own.to_terms()];
        connection.signal(Control::send(&self.pid, to), Some(&tuple![Term::atom("$gen_cast"), sync]));
    }

    /// Takes all members of a peer's scope. A scope that is new is monitored, and gets the members of this
    /// node.
    fn sync(
        &self,
        state: &mut State,
        Incoming { shared, connection }: Incoming<'_>,
        pid: &ErlangPid,
        groups: Groups,
    ) {
        if let Some(known) = state.groups_of(connection, pid) {
            return *known = groups;
        }
        let monitor = Monitor {
            watcher: self.pid.clone(),
            target: Addressee::Pid(pid.clone()),
            reference: shared.new_reference(),
        };
        let (scope, its_connection, its_pid) = (self.me.clone(), connection.clone(), pid.clone());
        let forget = move |_| {
            if let Some(scope) = scope.upgrade() {
                scope.forget(&its_connection, &its_pid);
            }
        };
        if connection.monitor(monitor, Watcher::Callback(Box::new(forget))) {
            state.peers.insert(
                connection.node.to_string(),
                PeerScope { connection: connection.clone(), pid: pid.clone(), groups },
            );
            self.send_members(state, connection, pid);
        }
    }

    fn forget(&self, connection: &Arc<Connection>, pid: &ErlangPid) {
        self.state.lock().peers.retain(|_, peer| !peer.is(connection, pid));
        self.changes.send_replace(());
    }
}

impl Inbox for Scope {
    fn owner(&self) -> Owner {
        Owner::Node
    }

    fn deliver(&self, incoming: Incoming<'_>, message: Term) {
        let connection = incoming.connection;
        let mut state = self.state.lock();
        match message.as_tagged() {
            Some(("discover", [Term::Pid(from), ..])) => self.send_members(&state, connection, from),
            Some(("$gen_cast", [cast]))
                if let Some(("sync", [Term::Pid(from), Term::List(groups)])) = cast.as_tagged() =>
            {
                self.sync(&mut state, incoming, from, Groups::from_terms(groups));
            }
            Some(("join", [Term::Pid(from), group, members])) => {
                let Some(groups) = state.groups_of(connection, from) else { return };
                for member in pids(members) {
                    groups.join(group, member);
                }
            }
            Some(("leave", [Term::Pid(from), members, Term::List(left)])) => {
                let Some(groups) = state.groups_of(connection, from) else { return };
                for group in left.iter() {
                    for member in pids(members) {
                        groups.leave(group, member);
                    }
                }
            }
            _ => incoming
                .report_dropped(format_args!("the pg scope {} received an unsupported message", self.name)),
        }
        self.changes.send_replace(());
    }
}

impl State {
    fn all_groups(&self) -> impl Iterator<Item = &Groups> {
        self.peers.values().map(|peer| &peer.groups).chain([&self.own])
    }

    fn groups_of(&mut self, connection: &Arc<Connection>, pid: &ErlangPid) -> Option<&mut Groups> {
        self.peers
            .get_mut(connection.node.as_str())
            .filter(|peer| peer.is(connection, pid))
            .map(|peer| &mut peer.groups)
    }
}

impl PeerScope {
    fn is(&self, connection: &Arc<Connection>, pid: &ErlangPid) -> bool {
        Arc::ptr_eq(&self.connection, connection) && self.pid == *pid
    }
}
