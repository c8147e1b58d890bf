//! Changes after which values still decode, and are other values.

use std::collections::BTreeSet;

use serde::{Deserialize, Deserializer, Serialize, de::Error};

use crate::support::*;

types! {
    struct UserId(u64);
    struct Cents(u64);
    enum Event<A, B> { Paid(A, B) }
}

#[test]
fn u52_types_may_be_renamed_but_not_swapped() {
    types! {
        struct Money(u64);
        #[serde(transparent)] struct Grams(u64);
        struct Payment<A, B> { from: A, amount: B }
    }
    verdicts! { value:
        Event<UserId, Cents> => Event<Cents, UserId>: Unsafe("from UserId to Cents");
        Event<u64, Grams> => Event<Grams, u64>: Unsafe("moved");
        Payment<UserId, Cents> => Payment<Cents, UserId>: Unsafe("from UserId to Cents");
        Event<UserId, Cents> => Event<UserId, Money>: Unchanged;
        Event<u64, u64> => Event<UserId, Cents>: Unchanged;
    }
    let released = without_behavior(&lock(&value::<Event<UserId, Cents>>()));
    record(&released, &value::<Event<Cents, UserId>>(), Unsafe("from UserId to Cents"));
}

#[test]
fn u52_the_unit_that_a_type_expects_is_locked() {
    #[derive(Serialize)]
    struct Time<const IS_PRECISE: bool>(i64);

    impl<'de, const IS_PRECISE: bool> Deserialize<'de> for Time<IS_PRECISE> {
        fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
            let expected = if IS_PRECISE { "expected milliseconds" } else { "expected seconds" };
            i64::deserialize(deserializer).map(Time).map_err(|_| D::Error::custom(expected))
        }
    }
    verdicts! { value: Option<Time<false>> => Option<Time<true>>: Unsafe(r#""seconds" to "milliseconds""#); }
}

#[test]
fn u52_a_set_is_no_list() {
    verdicts! { value:
        Vec<u8> => BTreeSet<u8>: Unsafe("no longer keeps these values: duplicates");
        BTreeSet<u8> => Vec<u8>: Unsafe("now keeps");
    }
}

#[test]
fn u52_the_default_of_a_field_is_locked_unless_it_may_be_the_time() {
    fn number<const NUMBER: u64>() -> u64 {
        NUMBER
    }
    types! { struct Order<const NUMBER: u64> { #[serde(default = "number::<NUMBER>")] limit: u64 } }
    verdicts! { value:
        Order<3> => Order<5>: Unsafe("changed from 3 to 5");
        Order<1_800_000_000> => Order<1_800_000_001>: Unchanged;
    }
}
