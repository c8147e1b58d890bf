//! Carries out the creation of a store: syncs its founding, and opens or fills it (U29).

use std::{future::pending, io, time::Duration};

use throng_durable::StoreId;
use throng_runtime::__private::warn_limited;
use tokio::time::{Instant, sleep};

use super::Voter;
use crate::{
    PlantedFault,
    client::Proposer,
    decide::{Leader, Step, View, next_step},
    format::{Action, Founding, Stage},
    member::Member,
    storage::Files,
};

const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// How long a voter with [`PlantedFault::CreationAfterTimeout`] waits.
const PLANTED_TIMEOUT: Duration = Duration::from_secs(5);

/// Waits until the voter has synced the founding of its store, and may start.
pub(super) async fn find(member: &Member, files: &Files) -> io::Result<Founding> {
    let (began, mut last_reason) = (Instant::now(), String::new());
    loop {
        let (next_change, mut own) = (member.view.next_change(), member.standing());
        let step = {
            let view = member.view.borrow();
            let mut all = view.standings.clone();
            if member.options.has_fault(PlantedFault::CreationAfterTimeout)
                && began.elapsed() > PLANTED_TIMEOUT
            {
                own.voters.retain(|voter| all.contains_key(voter));
            }
            all.insert(member.name().to_owned(), own.clone());
            next_step(member.name(), &own, &all, view.pinned())
        };
        let (founding, change) = match (step, own.founding) {
            (Step::Start, Some(founding)) => return Ok(founding),
            (_, Some(founding)) if !files.log.is_blank() => return Ok(founding),
            (Step::Accept(founding), _) => (founding, "joined"),
            (Step::Propose { members, seed }, _) => {
                let store =
                    StoreId(u128::from(member.port.random()) << 64 | u128::from(member.port.random()));
                (Founding { store, members, seed }, "created")
            }
            (step, _) => {
                if let Step::Wait(reason) = step
                    && reason != last_reason
                {
                    member.change_own(|own| own.stage = Stage::Waiting(reason.clone()));
                    last_reason = reason;
                }
                next_change.await;
                continue;
            }
        };
        let what = format!("has {change} the store {}", founding.store);
        files.log.change_identity(|identity| identity.founding = Some(founding)).await?;
        member.standing_changed.notify_one();
        member.report(member.name(), change, &what);
    }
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
        let (member, proposer) = (&self.member, Proposer::of_founder(&self.member));
        let gives_seed = self.founding.seed.as_deref() == Some(member.name()) && self.files.has_seed();
        let is_its_turn =
            |leader: &Leader| gives_seed || (leader.id == self.id && self.founding.seed.is_none());
        let is_open = |view: &View| {
            view.leader().filter(|leader| leader.is_open || is_its_turn(leader)).map(|leader| leader.is_open)
        };
        while !member.view.until(is_open).await {
            let opened = match gives_seed {
                true => proposer.import(Box::new(self.files.seed.export().await?)).await,
                false => proposer.turn().await.propose(Action::Open { now: member.now() }).await.map(drop),
            };
            member.standing_changed.notify_one();
            let Err(error) = opened else { break };
            warn_limited(&member.location, "the creation of the store is tried again", &error);
            sleep(RETRY_PAUSE).await;
        }
        if gives_seed {
            self.files.seed.put_aside().await?;
            self.files.log.change_identity(|identity| identity.has_given_seed = true).await?;
            member.report(
                member.name(),
                "imported",
                "has filled the store from its one-node store, now store.imported.redb",
            );
        }
        Ok(())
    }
}
