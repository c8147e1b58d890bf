//! What the lock file's test says of each step, and of each change without its steps.

use serde::{Deserialize, Serialize};
use throng::{
    durable::{Schema, SharedTable, Store},
    events::{Aggregate, Aggregates, Commands},
    prelude::*,
};
use throng_chaos::upgrades::{LAST_RELEASE, Recipe};
use throng_schema::{Comparison, compare};

use self::Verdict::{Accept, Unchanged, Update};
use super::schema_of;

const DECLARE_VARIANT: &str = "1. Deploy the variant, with no code that creates it.";
const DROP_VALUES: &str = "If nothing needs the stored values any more";
const REMOVE_METHOD: &str = "1. Keep the method, and deploy a program that no longer calls it.";
const REMOVE_FIELD: &str = "1. Keep writing the field. Deploy it with `#[serde(default)]`";
const NEW_VERSION: &str = "1. Keep the old type. Deploy a higher `VERSION_MAX`";
const NEW_EVENT_SCHEMA: &str = "1. Keep the old type. Deploy a higher `EVENT_SCHEMA_MAX`";
const NEW_METHOD: &str = "1. Keep the old method with its old types. Deploy a new method";
const NEW_NAME: &str = "1. Keep the old name and type. Deploy the new type under a new name";

/// How a step is recorded.
enum Verdict {
    Unchanged,
    Update,
    /// The recipe with this beginning asks for `THRONG_SCHEMA=accept`.
    Accept(&'static str),
}

#[tokio::test]
async fn u52_a_step_needs_accept_only_where_its_recipe_says_so() {
    for recipe in Recipe::ALL {
        let mut lock = lock_of(&schema_of(&[recipe], 0));
        for (release, verdict) in (1..).zip(verdicts_of(recipe)) {
            let changes = changes_since(&lock, &schema_of(&[recipe], release));
            let is_expected = match verdict {
                Unchanged => changes.is_unchanged(),
                Update => changes.is_safe() && !changes.is_unchanged(),
                Accept(advice) => {
                    is_refused(&changes, &[advice]) && changes.to_string().contains("THRONG_SCHEMA=accept")
                }
            };
            assert!(is_expected, "step {release} of {recipe:?}:\n{changes}");
            lock = changes.lock_text().to_owned();
        }
    }
}

#[tokio::test]
async fn u52_all_steps_at_once_are_refused_with_their_recipe() {
    let cases: [(Recipe, &[&str]); 6] = [
        (Recipe::Variant, &[DECLARE_VARIANT]),
        (Recipe::RequiredField, &[REMOVE_FIELD]),
        (Recipe::State, &[NEW_VERSION]),
        (Recipe::Event, &[NEW_EVENT_SCHEMA]),
        (Recipe::Method, &[REMOVE_METHOD]),
        (Recipe::Table, &[NEW_NAME]),
    ];
    for (recipe, advice) in cases {
        let lock = lock_of(&schema_of(&[recipe], 0));
        let changes = changes_since(&lock, &schema_of(&[recipe], LAST_RELEASE));
        assert!(is_refused(&changes, advice), "{recipe:?}:\n{changes}");
    }
}

/// The schema of a program with these types.
macro_rules! schema {
    (state: $state:ty, event: $event:ty, call: $argument:ty => $reply:ty, table: $key:ty => $value:ty) => {{
        #[derive(Default, Serialize, Deserialize)]
        struct Account;

        impl Aggregate for Account {
            const KIND: &'static str = "account";
            type Event = $event;

            fn apply(&mut self, _: &$event) {}
            fn commands(_: &mut Commands<'_, Self>) {}
        }

        struct Cart(Vec<$state>);

        impl GenServer for Cart {
            type Args = String;

            async fn init(_: String, ctx: &mut Ctx<Self>) -> Init<Self> {
                Ok(Cart(ctx.load().await?))
            }
        }

        impl Persist for Cart {
            type State = Vec<$state>;

            fn state(&self) -> &Self::State {
                &self.0
            }
        }

        #[server(durable = "upgrades.cart")]
        impl Cart {
            #[call]
            fn convert(&self, item: $argument) -> $reply {
                item.to_string().parse().unwrap()
            }
        }

        let store = Store::in_memory(&Node::new("schema"));
        let _accounts = Aggregates::<Account>::new(&store);
        let _carts = Durable::<Cart>::new("carts", &store);
        let _stock = SharedTable::<$key, $value>::builder("stock").build(&store).unwrap();
        store.schema()
    }};
}

#[tokio::test]
async fn u52_a_type_that_is_changed_in_place_is_refused_with_its_recipe() {
    let lock = lock_of(&schema!(state: u8, event: u8, call: u8 => u8, table: u8 => u8));
    let cases = [
        (schema!(state: bool, event: u8, call: u8 => u8, table: u8 => u8), NEW_VERSION),
        (schema!(state: u8, event: bool, call: u8 => u8, table: u8 => u8), NEW_EVENT_SCHEMA),
        (schema!(state: u8, event: u8, call: bool => u8, table: u8 => u8), NEW_METHOD),
        (schema!(state: u8, event: u8, call: u8 => bool, table: u8 => u8), NEW_METHOD),
        (schema!(state: u8, event: u8, call: u8 => u8, table: bool => u8), NEW_NAME),
        (schema!(state: u8, event: u8, call: u8 => u8, table: u8 => bool), NEW_NAME),
    ];
    for (schema, advice) in cases {
        let changes = changes_since(&lock, &schema);
        assert!(is_refused(&changes, &[advice]), "expected {advice:?}:\n{changes}");
    }
}

fn verdicts_of(recipe: Recipe) -> [Verdict; LAST_RELEASE] {
    match recipe {
        Recipe::OptionalField => [Update, Unchanged, Unchanged, Unchanged],
        Recipe::Variant => [Accept(DECLARE_VARIANT), Unchanged, Unchanged, Unchanged],
        Recipe::RequiredField => [Update, Accept(DROP_VALUES), Unchanged, Unchanged],
        Recipe::State | Recipe::Event => [Update, Update, Unchanged, Unchanged],
        Recipe::Method => [Update, Unchanged, Accept(REMOVE_METHOD), Unchanged],
        Recipe::Table => [Update, Unchanged, Unchanged, Accept(NEW_NAME)],
    }
}

fn lock_of(schema: &Schema) -> String {
    compare(&schema.description(), None).unwrap().lock_text().to_owned()
}

fn changes_since(lock: &str, schema: &Schema) -> Comparison {
    compare(&schema.description(), Some(lock)).unwrap()
}

/// Whether the changes are unsafe, with all of the expected recipes and no other recipe.
fn is_refused(changes: &Comparison, expected: &[&str]) -> bool {
    let text = changes.to_string();
    let mut recipes = text.lines().filter_map(|line| line.strip_prefix("  recipe: "));
    let has_all = expected.iter().all(|advice| text.contains(advice));
    let has_no_other = recipes.all(|recipe| expected.iter().any(|advice| recipe.starts_with(advice)));
    !changes.is_safe() && has_all && has_no_other
}
