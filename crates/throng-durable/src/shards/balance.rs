//! Decides the fewest moves that give each shard an even share of a `Durable`'s slots.

use std::{cmp::Reverse, sync::Arc};

use super::{
    SLOTS,
    format::Move,
    slot_map::{SlotMaps, Slots},
};

/// Returns the moves that give each of `shards` an even share. The moves have no ids yet.
/// With a retiring shard, which is not in `shards`, only the slots of that shard move.
pub(super) fn moves(
    maps: &SlotMaps,
    durable: &str,
    shards: &[Arc<str>],
    retiring: Option<&str>,
) -> Vec<Move> {
    let mut owners =
        Vec::from_iter(shards.iter().map(|shard| (shard.clone(), maps.slots_of(durable, shard))));
    // The shards with the most slots keep the remainder.
    owners.sort_by_key(|(_, slots)| Reverse(slots.len()));
    let total = usize::from(SLOTS);
    let mut surpluses = Vec::from_iter(retiring.map(|shard| (shard.into(), maps.slots_of(durable, shard))));
    let mut deficits = Vec::new();
    for (rank, (shard, slots)) in owners.into_iter().enumerate() {
        let share = total / shards.len() + usize::from(rank < total % shards.len());
        if slots.len() < share {
            deficits.push((shard, share - slots.len()));
        } else if retiring.is_none() {
            surpluses.push((shard, slots.into_iter().skip(share).collect()));
        }
    }
    let mut moves = Vec::new();
    for (from, surplus) in surpluses {
        let mut surplus = surplus.into_iter();
        for (to, deficit) in &mut deficits {
            let slots = Slots::from_iter(surplus.by_ref().take(*deficit));
            *deficit -= slots.len();
            if !slots.is_empty() {
                moves.push(Move {
                    id: 0,
                    durable: durable.to_owned(),
                    from: Arc::clone(&from),
                    to: to.clone(),
                    slots,
                });
            }
        }
        assert!(surplus.next().is_none(), "the shares add up to all slots");
    }
    moves
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shards::{HOME, slot_map::Placement};

    /// Returns the number of moved slots.
    fn balance(maps: &mut SlotMaps, shards: &[Arc<str>], retiring: Option<&str>) -> usize {
        let planned = moves(maps, "carts", shards, retiring);
        for Move { from, to, slots, .. } in &planned {
            assert!(slots.is_subset(&maps.slots_of("carts", from)));
            maps.place("carts", slots, &Placement { shard: to.clone(), since: 1, offset: 0, move_id: 0 });
        }
        for shard in shards {
            assert!(maps.slots_of("carts", shard).len().abs_diff(1_024 / shards.len()) <= 1);
        }
        assert_eq!(moves(maps, "carts", shards, None), []);
        planned.iter().map(|planned| planned.slots.len()).sum()
    }

    #[test]
    fn z7_only_the_slots_of_the_added_or_retired_shard_move() {
        let mut maps = SlotMaps::default();
        let mut shards = vec![HOME.into()];
        for count in 2..=20 {
            shards.push(count.to_string().into());
            assert_eq!(balance(&mut maps, &shards, None), 1_024 / count);
        }
        while shards.len() > 1 {
            let retiring = shards.remove(1);
            let slots = maps.slots_of("carts", &retiring).len();
            assert_eq!(balance(&mut maps, &shards, Some(&retiring)), slots);
        }
    }
}
