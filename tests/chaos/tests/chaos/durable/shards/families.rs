//! Creates parents and children, and deletes parents meanwhile (U120).

use std::{cell::Cell, time::Duration};

use futures_util::future::try_join_all;
use throng::records::Id;
use throng_chaos::durable::shards::{Census, Child, FamilyCall, Parent, ShardCall};
use throng_test_support::HANG;
use tokio::time::{Instant, sleep};

use super::client::ShardClient;

const CHILDREN: usize = 4;
const PAUSE: Duration = Duration::from_millis(700);

/// Returns the records that have to be left.
pub(super) async fn run(client: &ShardClient<'_>, should_stop: &Cell<bool>) -> Result<Census, String> {
    let mut expected = Census::default();
    let mut godparent = None;
    for number in (0..).take_while(|_| !should_stop.get()) {
        let parent: Id<Parent> = client.call(ShardCall::Family(FamilyCall::AddParent(number))).await?;
        expected.parents.insert(parent);
        // The parent of the last round goes while it gets more children and godchildren.
        let leaver = godparent.filter(|_| number % 3 != 0);
        let add_child = async |child: usize| {
            let record = match leaver {
                Some(leaver) if child.is_multiple_of(2) => Child { parent: leaver, godparent: Some(parent) },
                _ => Child { parent, godparent: godparent.filter(|_| child == 1) },
            };
            sleep(Duration::from_millis(child as u64)).await;
            let call = FamilyCall::AddChild(number * CHILDREN + child, record.clone());
            let id: Option<Id<Child>> = client.call(ShardCall::Family(call)).await?;
            client.fleet.count("children", if id.is_some() { "created" } else { "refused" });
            Ok::<_, String>(id.map(|id| (id, record)))
        };
        let leave = async {
            let Some(leaver) = leaver else { return Ok(()) };
            sleep(Duration::from_millis(number as u64 * 37 % 200)).await;
            let call = if number % 3 == 1 { FamilyCall::Delete(leaver) } else { FamilyCall::Erase(leaver) };
            client.fleet.count("acknowledged", "removals of parents");
            client.call(ShardCall::Family(call)).await
        };
        let (children, ()) = tokio::try_join!(try_join_all((0..CHILDREN).map(add_child)), leave)?;
        expected.children.extend(children.into_iter().flatten());
        expected.parents.retain(|known| Some(*known) != leaver);
        godparent = Some(parent);
        sleep(PAUSE).await;
    }
    let Census { parents, children } = &mut expected;
    children.retain(|_, child| parents.contains(&child.parent));
    for child in children.values_mut() {
        child.godparent.take_if(|godparent| !parents.contains(godparent));
    }
    Ok(expected)
}

/// Waits until the store is quiet. A task of a killed node waits for the next pass, a minute later.
pub(super) async fn audit(client: &ShardClient<'_>, expected: &Census) -> Result<(), String> {
    let began = Instant::now();
    loop {
        let found: Census = client.call(ShardCall::Family(FamilyCall::Census)).await?;
        if found == *expected {
            return Ok(());
        }
        if began.elapsed() > 2 * HANG {
            let differing = |one: &Census, other: &Census| {
                let children =
                    one.children.iter().filter(|(id, child)| other.children.get(id) != Some(child));
                format!(
                    "{:?} {:?}",
                    Vec::from_iter(one.parents.difference(&other.parents)),
                    Vec::from_iter(children)
                )
            };
            let (surplus, lost) = (differing(&found, expected), differing(expected, &found));
            return Err(format!("records have outlived their parents: {surplus}; records are lost: {lost}"));
        }
        sleep(Duration::from_secs(1)).await;
    }
}
