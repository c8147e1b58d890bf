mod controls;
mod events;
mod limits;
mod values;

use std::{collections::BTreeMap, net::Ipv4Addr, num::NonZeroU8};

use serde::Deserialize;

use super::*;

const VALID: &str = "name=Ada&size=Small&address[city]=Bonn";

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Order {
    #[serde(alias = "customer")]
    name: String,
    size: Size,
    address: Address,
    gift: bool,
    tip: Option<f32>,
    #[serde(default)]
    note: String,
    password: Option<String>,
    tags: Vec<String>,
    lines: Vec<Line>,
    extras: BTreeMap<u8, u64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Size {
    Small,
    Large,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Address {
    city: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Line {
    count: NonZeroU8,
    hot: bool,
    printer: Option<Ipv4Addr>,
}

impl Validate for Order {
    fn validate(&self, errors: &mut FormErrors) {
        errors.check("name", self.name.len() > 1, "Too short.");
    }
}

fn order(more: &str) -> Form<Order> {
    Form::parse(&format!("{VALID}&{more}"))
}

fn errors<T>(form: &Form<T>) -> Vec<(&str, &str)> {
    form.errors().collect()
}

fn restored(form: &Form<Order>) -> Form<Order> {
    serde_json::from_str(&serde_json::to_string(form).unwrap()).unwrap()
}
