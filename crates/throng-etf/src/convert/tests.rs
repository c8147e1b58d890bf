//! The table of conversions, and the errors.

use std::{collections::BTreeMap, fmt::Debug};

use serde::de::DeserializeOwned;

use super::*;
use crate::{ErlangPid, tuple};

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename = "Elixir.Shop.Item", deny_unknown_fields)]
struct Item {
    price: u8,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Order {
    items: Vec<Item>,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Request {
    SoldOut,
    HTTPGet(u8),
    Move(u8, u8),
    Put { key: Atom, value: Term },
}

#[track_caller]
fn corresponds<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: T, elixir: &str) {
    let term = to_term(&value).unwrap();
    assert_eq!(term.to_string(), elixir);
    assert_eq!(from_term(&term), Ok(value));
}

#[test]
fn e16_values_and_terms_correspond_by_the_table() {
    corresponds(("tea".to_owned(), true, None::<u8>, (), vec![1.5]), r#"{"tea", true, nil, nil, [1.5]}"#);
    corresponds(
        Order { items: vec![Item { price: 3 }] },
        "%{:items => [%{:__struct__ => Shop.Item, :price => 3}]}",
    );
    corresponds(
        vec![Request::SoldOut, Request::HTTPGet(1), Request::Move(1, 2)],
        "[:sold_out, {:http_get, 1}, {:move, 1, 2}]",
    );
    corresponds(Request::Put { key: Atom::new("a"), value: tuple![Term::NIL] }, "{:put, :a, {nil}}");
    corresponds(vec![Ok(()), Err(Request::SoldOut)], "[:ok, {:error, :sold_out}]");
    corresponds(vec![Ok(None), Ok(Some(1)), Err(())], "[{:ok, nil}, {:ok, 1}, :error]");
    corresponds((u64::MAX, ErlangPid::new("a@b", 4, 9)), "{18446744073709551615, #PID<a@b.9.0>}");
    assert_eq!(from_term(&to_term(&u128::MAX).unwrap()), Ok(u128::MAX));
}

#[test]
fn e15_data_never_becomes_atoms() {
    corresponds(BTreeMap::from([("nil".to_owned(), "true".to_owned())]), r#"%{"nil" => "true"}"#);
}

#[test]
fn e16_undefined_binary_keys_and_binaries_are_read_too() {
    assert_eq!(from_term(&Term::atom("undefined")), Ok(None::<u8>));
    let order = Term::Map(vec![(0.into(), 0.into()), ("items".into(), Term::List(vec![]))]);
    assert_eq!(from_term(&order), Ok(Order { items: vec![] }));
    assert_eq!(from_term(&"hi".into()), Ok(b"hi".to_vec()));
    assert!(from_term::<Vec<u32>>(&"hi".into()).is_err());
    assert!(from_term::<String>(&Term::List(vec![104.into()])).is_err());
}

#[test]
fn e16_an_error_names_the_path_and_the_type_and_no_value() {
    let error = |module, price: Term| {
        let items = vec![Term::elixir_struct(module, [("price", price)])];
        from_term::<Order>(&Term::Map(vec![(Term::atom("items"), items.into())])).unwrap_err().to_string()
    };
    assert_eq!(
        error("Elixir.Shop.Item", "secret".into()),
        "at `items[0].price`: expected u8, found a string or an atom"
    );
    assert_eq!(
        error("Elixir.Shop.Item", 777.into()),
        "at `items[0].price`: expected u8, found an invalid or out-of-range value"
    );
    assert_eq!(error("Elixir.User", 1.into()), "at `items[0]`: expected %Shop.Item{}, found a map");
    let by_key = from_term::<BTreeMap<String, u8>>(&Term::Map(vec![("secret".into(), Term::NIL)]));
    assert_eq!(by_key.unwrap_err().to_string(), "at `[0]`: expected u8, found nil");
    let too_long = from_term::<Request>(&tuple![Term::atom("move"), 1, 2, 3]);
    assert_eq!(too_long.unwrap_err().to_string(), "the number of items is 3 instead of 2");
}

fn decimal(coefficient: i32, exponent: i32) -> Term {
    let fields = [("sign", 1), ("coef", coefficient), ("exp", exponent)];
    Term::elixir_struct("Elixir.Decimal", fields.map(|(name, number)| (name, number.into())))
}

#[test]
fn e16_a_decimal_is_text_in_plain_digits_unless_that_would_be_huge() {
    for (exponent, text) in [(2, "1200"), (0, "12"), (-9, "0.000000012"), (i32::MAX, "1.2E+2147483648")] {
        assert_eq!(from_term(&decimal(12, exponent)), Ok(text.to_owned()));
    }
}

#[test]
fn e16_a_type_that_asks_for_the_fields_of_a_decimal_gets_them() {
    #[derive(Debug, PartialEq, Deserialize)]
    struct Parts {
        coef: u8,
    }
    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(untagged)]
    enum Untagged {
        Decimal(Parts),
    }
    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(tag = "__struct__")]
    enum Tagged {
        #[serde(rename = "Elixir.Decimal")]
        Decimal { coef: u8 },
    }
    assert_eq!(from_term(&decimal(12, 2)), Ok(Parts { coef: 12 }));
    assert_eq!(from_term(&decimal(12, 2)), Ok(Untagged::Decimal(Parts { coef: 12 })));
    assert_eq!(from_term(&decimal(12, 2)), Ok(Tagged::Decimal { coef: 12 }));
}
