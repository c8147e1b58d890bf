//! The verdicts for scalars, collections and wrappers.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque},
    net::{IpAddr, SocketAddr, SocketAddrV4},
    num::NonZeroU8,
    ops::Range,
    time::{Duration, SystemTime},
};

use serde::{Deserialize, Deserializer, de::Error};

use crate::support::*;

#[test]
fn u52_a_wrapper_or_another_kind_of_list_is_no_change() {
    types! {
        struct Id(u8);
        struct Pair(u8, u8);
        #[serde(transparent)] struct Transparent { id: u8 }
    }
    verdicts! { value:
        u8 => Id: Unchanged;
        u8 => Box<Transparent>: Unchanged;
        [u8; 2] => Pair: Unchanged;
        Vec<u8> => VecDeque<Id>: Unchanged;
        HashSet<u8> => BTreeSet<u8>: Unchanged;
        HashMap<u8, u8> => BTreeMap<u8, Id>: Unchanged;
    }
}

#[test]
fn u52_new_values_are_declared_before_they_are_used() {
    verdicts! { value:
        u8 => u16: Unsafe("no code that creates the new values");
        u32 => i64: Unsafe("no code that creates the new values");
        u8 => Option<u8>: Unsafe("no code that creates the new values");
    }
}

#[test]
fn u52_another_type_is_unsafe() {
    verdicts! { value:
        u16 => u8: Unsafe("new nodes cannot read what old nodes wrote");
        Option<u8> => u8: Unsafe("new nodes cannot read what old nodes wrote");
        u64 => u128: Unsafe("each other's values");
        u8 => i8: Unsafe("each other's values");
        u8 => NonZeroU8: Unsafe("1..=255");
        String => IpAddr: Unsafe("ipv4, ipv6");
        SocketAddrV4 => SocketAddr: Unsafe("socket6");
        [u8; 2] => [u8; 3]: Unsafe("tuple<u8, u8, u8>");
        Duration => SystemTime: Unsafe("secs_since_epoch");
        (u8, u8) => Range<u8>: Unsafe("to struct Range");
        (Result<u8, ()>, Result<i8, ()>) => (Result<u8, ()>, Result<u8, ()>): Unsafe("from i8 to u8");
    }
}

#[test]
fn u52_a_tuple_that_may_lose_its_last_item_is_another_type() {
    types! { struct Sparse(u8, #[serde(default, skip_serializing_if = "Option::is_none")] Option<u8>); }
    verdicts! { value: (u8, Option<u8>) => Sparse: Unsafe("at least 1"); }
}

#[test]
fn u52_types_that_differ_only_in_messages_are_told_apart() {
    fn parse<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
        let address = String::deserialize(deserializer)?.parse::<IpAddr>();
        address.map(|address| address.to_string()).map_err(D::Error::custom)
    }
    types! { struct Text(#[serde(deserialize_with = "parse")] String); }
    verdicts! { value: IpAddr => Text: Unsafe("text in messages"); }
}
