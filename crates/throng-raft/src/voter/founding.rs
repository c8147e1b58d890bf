//! Carries out the creation of a store: syncs its founding, and opens or fills it (U29).
//!
//! A new store is closed until the command that opens it, or until the end of an import. So no call can write
//! before the data of a one-node store or of a backup has arrived.

use std::{future::pending, io, time::Duration};

use throng_durable::{StoreError, StoreId};
use throng_runtime::__private::{planted, warn_limited};
use tokio::time::{Instant, sleep};

use super::{Voter, earlier_store, hearing::Hearing};
use crate::{
    client::Proposer,
    decide::{Leader, Step, View, next_step},
    format::{Action, Founding, Stage},
    member::Member,
    storage::{Files, ReplicaExport, Seed},
};

const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// How long a voter with the planted fault `CreationAfterTimeout` waits.
const PLANTED_TIMEOUT: Duration = Duration::from_secs(5);

/// Waits until the voter has synced the founding of its store, and may start.
pub(super) async fn find(member: &Member, files: &Files) -> io::Result<Founding> {
    let began = Instant::now();
    let mut hearing = Hearing::begin();
    // The last sign of an earlier store, and when it was found.
    let mut sign: Option<(String, Instant)> = None;
    loop {
        let next_change = member.view.next_change();
        let has_heard_all = hearing.is_over(member);
        open_restored_seed(member, files).await?;
        let step = decide(member, began);
        let reason = match (step, files.log.identity().founding) {
            (Step::Start, Some(founding)) => return Ok(founding),
            (_, Some(founding)) if !files.log.is_blank() => return Ok(founding),
            (Step::Accept(founding), _) => {
                sync(member, files, founding, false, "joined").await?;
                continue;
            }
            (step @ Step::Propose { .. }, _) if has_heard_all => {
                if sign.as_ref().is_none_or(|(_, at)| at.elapsed() >= RETRY_PAUSE) {
                    sign = look_for_sign(member, &step, began).await.map(|sign| (sign, Instant::now()));
                }
                let Some((sign, _)) = &sign else {
                    create(member, files, step, began).await?;
                    continue;
                };
                sign.clone()
            }
            (Step::Wait(reason), _) => reason,
            _ => format!("{} is looking for an existing store before creating a new store", member.name()),
        };
        if member.standing().stage != Stage::Waiting(reason.clone()) {
            member.change_own(|own| own.stage = Stage::Waiting(reason));
        }
        next_change.await;
    }
}

/// So an operator can restore into the folder of a node that waits, as in a container.
async fn open_restored_seed(member: &Member, files: &Files) -> io::Result<()> {
    if files.has_seed() || files.log.identity().founding.is_some() {
        return Ok(());
    }
    let (folder, seed) = (member.folder.clone(), files.seed.clone());
    let open = move || if Seed::is_restored(&folder) { seed.open(&folder) } else { Ok(()) };
    member.folder.run(open).await.ok_or(io::ErrorKind::Interrupted)?.map_err(io::Error::other)
}

/// A store with a seed is what an operator has asked for.
async fn look_for_sign(member: &Member, step: &Step, began: Instant) -> Option<String> {
    let Step::Propose { seed: None, .. } = step else { return None };
    let has_met_store =
        |view: &View| view.standings.values().any(|other| other.founding.is_some()).then_some(());
    tokio::select! {
        biased;
        checked = earlier_store::check(member, began.elapsed()) => checked.err(),
        () = member.view.until(has_met_store) => Some(format!("{} has met a store", member.name())),
    }
}

/// Does nothing if the standings have changed since `step` was decided.
async fn create(member: &Member, files: &Files, step: Step, began: Instant) -> io::Result<()> {
    let is_current = decide(member, began) == step;
    let (Step::Propose { members, seed, shard }, true) = (step, is_current) else { return Ok(()) };
    let new_id = StoreId(u128::from(member.port.random()) << 64 | u128::from(member.port.random()));
    // A further shard, or the data of a one-node store, continues a store whose deploy may be rolled back.
    let is_new = seed.is_none() && !member.role.is_further_shard();
    sync(member, files, Founding { store: shard.unwrap_or(new_id), members, seed }, is_new, "created").await
}

fn decide(member: &Member, began: Instant) -> Step {
    let mut own = member.standing();
    let view = member.view.borrow();
    let mut all = view.standings.clone();
    if planted!(member.options.fault, CreationAfterTimeout) && began.elapsed() > PLANTED_TIMEOUT {
        own.voters.retain(|voter| all.contains_key(voter));
    }
    all.insert(member.name().to_owned(), own.clone());
    next_step(member.name(), &own, &all, view.pinned())
}

async fn sync(
    member: &Member,
    files: &Files,
    founding: Founding,
    is_new: bool,
    change: &str,
) -> io::Result<()> {
    let what = format!("has {change} the store {}", founding.store);
    files
        .log
        .change_identity(|identity| {
            identity.founding = Some(founding);
            identity.is_upgraded = is_new;
        })
        .await?;
    member.standing_changed.notify_one();
    member.report(member.name(), change, &what);
    Ok(())
}

impl Voter {
    /// Opens a new store, or fills it from this voter's seed. It returns only if a file fails.
    pub(super) async fn fill_new_store(&self) -> io::Error {
        match self.open_or_fill().await {
            Ok(()) => pending().await,
            Err(error) => error,
        }
    }

    async fn open_or_fill(&self) -> io::Result<()> {
        let member = &self.member;
        let proposer = Proposer::of_founder(&self.member);
        let gives_seed = self.founding.seed.as_deref() == Some(member.name()) && self.files.has_seed();
        let is_its_turn =
            |leader: &Leader| gives_seed || (leader.id == self.id && self.founding.seed.is_none());
        let is_open = |view: &View| {
            view.leader().filter(|leader| leader.is_open || is_its_turn(leader)).map(|leader| leader.is_open)
        };
        while !member.view.until(is_open).await {
            let opened = match gives_seed {
                true => self.import_seed(&proposer, self.files.seed.export().await?).await,
                false => proposer.turn().await.propose(Action::Open { now: member.now() }).await.map(drop),
            };
            member.standing_changed.notify_one();
            let Err(error) = opened else { break };
            warn_limited(&member.location, "failed to create the replicated store; retrying", &error);
            sleep(RETRY_PAUSE).await;
        }
        if gives_seed {
            if self.has_restored_backup().await {
                self.files.log.upgrade().await?;
            }
            self.files.seed.put_aside().await?;
            self.files.log.change_identity(|identity| identity.has_given_seed = true).await?;
            member.report(
                member.name(),
                "imported",
                "has imported its one-node store into the replicated store, and renamed the file to \
                 store.imported.redb",
            );
        }
        Ok(())
    }

    /// A restored backup becomes a new store. A recovered shard continues its old one.
    async fn has_restored_backup(&self) -> bool {
        let folder = self.member.folder.clone();
        let is_restored = self.member.folder.run(move || Seed::is_restored(&folder)).await;
        is_restored == Some(true) && self.files.seed.shard().is_none()
    }

    async fn import_seed(&self, proposer: &Proposer, seed: ReplicaExport) -> Result<(), StoreError> {
        if self.files.seed.shard().is_some() {
            proposer.turn().await.propose(Action::RequireShards).await?;
        }
        proposer.import(Box::new(seed)).await
    }
}
