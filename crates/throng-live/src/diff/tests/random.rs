//! Merges the diffs of random trees, and compares the result with a fresh render.

use proptest::collection::vec;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::{Sent, diff};
use crate::{Html, html};

#[derive(Clone, Debug)]
struct Item {
    key: u8,
    shape: u8,
    text: String,
    children: Vec<Item>,
}

/// Few keys and texts, so that successive trees have much in common.
fn items(depth: u8) -> BoxedStrategy<Vec<Item>> {
    if depth == 0 {
        return Just(Vec::new()).boxed();
    }
    let item = (0..3u8, 0..10u8, "[{\"]?", items(depth - 1));
    vec(item.prop_map(|(key, shape, text, children)| Item { key, shape, text, children }), 0..4).boxed()
}

fn page(items: &[Item]) -> Html {
    html! {
        <div for={item in items} key={item.key} hidden={item.shape == 9}>
            {match item.shape {
                0 => item.text,
                1 => html! { <br for={_ in &item.children}> },
                2 => html! { <br if={item.text.is_empty()}> },
                3 => item.children.iter().map(|child| page(&child.children)).collect::<Html>(),
                _ => page(&item.children),
            }}
            {item.text}
        </div>
        {items.len()}
    }
}

fn merge(tree: &mut Value, change: &Value, shared: &Value) {
    let Some(members) = change.as_object() else { return tree.clone_from(change) };
    if members.contains_key("s") || tree.is_null() {
        *tree = json!({});
    }
    for (name, member) in members {
        match name.as_str() {
            "s" if member.is_number() => tree["s"] = shared[member.to_string()].clone(),
            "k" => merge_rows(&mut tree["k"], member, shared),
            _ => merge(&mut tree[name], member, shared),
        }
    }
}

fn merge_rows(rows: &mut Value, change: &Value, shared: &Value) {
    let mut movable = if change["km"] == true { rows.clone() } else { Value::Null };
    rows["kc"] = change["kc"].clone();
    for position in 0..change["kc"].as_u64().unwrap() {
        let row = &mut rows[position.to_string()];
        match &change[position.to_string()] {
            Value::Null => assert!(row.is_object()),
            Value::Number(old) => *row = movable[old.to_string()].take(),
            Value::Array(moved) => {
                *row = movable[moved[0].to_string()].take();
                merge(row, &moved[1], shared);
            }
            values => merge(row, values, shared),
        }
    }
}

fn markup(tree: &Value) -> String {
    let Some(statics) = tree["s"].as_array() else { return tree.as_str().unwrap().to_owned() };
    let fill = |values: &Value| {
        let mut filled = markup(&statics[0]);
        for (slot, after) in statics[1..].iter().enumerate() {
            filled.extend([markup(&values[slot.to_string()]), markup(after)]);
        }
        filled
    };
    match tree["k"]["kc"].as_u64() {
        Some(rows) => (0..rows).map(|row| fill(&tree["k"][row.to_string()])).collect(),
        None => fill(tree),
    }
}

proptest! {
    #[test]
    fn lv4_merged_diffs_equal_a_fresh_render(states in vec(items(3), 8)) {
        let mut sent = Sent::default();
        let mut client = Value::Null;
        for state in states {
            let change = diff(&mut sent, page(&state));
            merge(&mut client, &change, &change["p"]);
            prop_assert_eq!(markup(&client), page(&state).to_string());
            prop_assert_eq!(diff(&mut sent, page(&state)), json!({}));
        }
    }
}
