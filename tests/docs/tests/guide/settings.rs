//! Every option struct can be part of a program's settings.

use std::time::Duration;

use throng::{
    Node,
    cluster::{ClusterOptions, DistributedOptions, Placement},
    config::{ConfigError, Sources},
    pubsub::{DedupOptions, HistoryOptions, PresenceOptions},
    redis::RedisOptions,
    sql::{Database, DatabaseOptions},
    store::{Table, TableOptions},
    web::{Drain, Limits, LongPoll, Quota},
};

#[derive(Debug, Default, serde::Deserialize)]
#[serde(default)]
struct Settings {
    limits: Limits,
    drain: Drain,
    longpoll: LongPoll,
    presence: PresenceOptions,
    history: HistoryOptions,
    dedup: DedupOptions,
    redis: RedisOptions,
    cluster: ClusterOptions,
    rooms: DistributedOptions,
    database: DatabaseOptions,
    carts: TableOptions,
}

const TEXT: &str = r#"
limits = { idle_timeout = "5s", join_rate = { per_second = 2, burst = 7 } }
drain.notice = "5s"
longpoll.window = "5s"
presence.fetch_timeout = "1m"
history = { age_max = "5s", transient = ["typing"] }
dedup.age_max = "5s"
redis.cluster = "shop"
cluster.name = "shop"
rooms = { placement = "rendezvous", passivate_after = "5s" }
database = { connections_max = 30, lag_max = "5s" }
carts = { disk = "carts.table", expire_after = "5s" }
"#;

fn load(text: &str, variables: &[(&str, &str)]) -> Result<Settings, ConfigError> {
    Sources::of("shop").text("shop.toml", text).environment(variables.iter().copied()).load()
}

#[test]
fn options_are_read_from_a_file_and_a_variable_and_the_rest_keep_their_defaults() {
    let settings = load(TEXT, &[("SHOP__DATABASE__CONNECTIONS_MAX", "50")]).unwrap();
    let time = Duration::from_secs(5);
    assert_eq!((settings.limits.idle_timeout, settings.limits.join_rate), (time, Quota::new(2, 7)));
    assert_eq!(settings.limits.message_rate, Limits::default().message_rate);
    assert_eq!([settings.drain.notice, settings.longpoll.window, settings.dedup.age_max], [time; 3]);
    assert_eq!(settings.presence.fetch_timeout, Duration::from_secs(60));
    assert_eq!(settings.history, HistoryOptions::default().with(|o| o.age_max = time).transient(["typing"]));
    assert_eq!([settings.redis.cluster, settings.cluster.name], ["shop"; 2]);
    assert!(matches!(settings.rooms.placement, Placement::Rendezvous));
    assert_eq!([settings.rooms.passivate_after, settings.carts.expire_after], [Some(time); 2]);
    assert_eq!(settings.carts.disk, Some("carts.table".into()));
    assert_eq!((settings.database.connections_max, settings.database.lag_max), (50, time));
}

#[test]
fn a_misspelt_key_and_a_rate_of_zero_are_reported() {
    let text = "carts.entries_mx = 5\nlimits.join_rate = { per_second = 0, burst = 1 }";
    let error = load(text, &[]).unwrap_err().to_string();
    assert!(error.contains("unknown key `carts.entries_mx`; did you mean `entries_max`?"), "{error}");
    assert!(error.contains("`limits.join_rate.per_second`"), "{error}");
}

#[tokio::test]
async fn open_refuses_invalid_options_with_a_sentence() {
    let node = Node::new("shop");
    let settings = load("carts.entries_max = 0\ndatabase.connections_max = 0", &[]).unwrap();
    let table = Table::<u8, u8>::builder("carts").options(settings.carts).open(&node).await;
    assert!(format!("{:?}", table.unwrap_err()).starts_with("invalid options for the table \"carts\""));
    let database = Database::builder("postgres://127.0.0.1:1/shop").options(settings.database);
    assert_eq!(
        format!("{:?}", database.open(&node).await.unwrap_err()),
        "the options of the database are invalid: `connections_max` has to be at least 1"
    );
}

#[test]
fn options_without_a_file_keep_the_file_of_a_table() {
    let builder = Table::<u8, u8>::builder("carts").disk("carts.table").options(TableOptions::default());
    assert!(format!("{builder:?}").contains("carts.table"));
}
