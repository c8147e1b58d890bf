//! `send` and `erase` on an aggregate.

use serde::{Deserialize, Serialize};
use serde_json::json;
use throng_durable::{
    Store,
    events::{Aggregate, Aggregates, Commands, Decide},
};

use crate::store_command::support::Place;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Account(u32);

impl Aggregate for Account {
    const KIND: &'static str = "accounts";
    type Event = u32;

    fn apply(&mut self, cents: &u32) {
        self.0 += cents;
    }

    fn commands(commands: &mut Commands<'_, Self>) {
        commands.add::<u32>();
    }
}

impl Decide<u32> for Account {
    const NAME: &'static str = "deposit";
    type Rejection = String;

    fn decide(&self, cents: u32) -> Result<Vec<u32>, String> {
        Ok(vec![cents])
    }
}

#[tokio::test]
async fn u46_an_aggregate_takes_commands_until_it_is_erased() {
    let place = Place::new("aggregate");
    let node = place.node().await;
    node.start(&Aggregates::<Account>::new(&Store::in_memory(&node))).await.unwrap();
    let deposit = r#"send accounts 7 deposit {"command":5}"#;
    // A mistyped id stays usable.
    place.expect_refusal("erase accounts 7", "no state, timers or messages").await;
    assert_eq!(place.json(deposit).await["sent"]["reply"], json!({"Ok": 1}));
    for words in ["erase accounts 7", "erase accounts 7 --force"] {
        assert_eq!(place.answer(words).await, "erased accounts 7\n");
    }
    assert!(place.answer("show accounts 7").await.starts_with("accounts 7: erased\n"));
    place.expect_refusal(deposit, "erased").await;
}
