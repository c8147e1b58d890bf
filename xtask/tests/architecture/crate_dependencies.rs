//! Allowed dependencies between crates, which ARCHITECTURE.md summarises.

use cargo_metadata::{DependencyKind, MetadataCommand, Package};

use crate::repository::{assert_none, root};

/// Each crate of ours with the crates of ours that it may depend on. A crate that is not here has no place
/// yet: give it one in ARCHITECTURE.md first.
const ARROWS: &[(&str, &[&str])] = &[
    ("throng-runtime", &[]),
    ("throng-codec", &[]),
    ("throng-config", &[]),
    ("throng-macros", &[]),
    ("throng-metrics", &["throng-runtime"]),
    ("throng-observer", &["throng-runtime"]),
    ("throng-opentelemetry", &["throng-runtime"]),
    (
        "throng-dashboard",
        &["throng-durable", "throng-jobs", "throng-observer", "throng-runtime", "throng-web"],
    ),
    (
        "throng-files",
        &["throng-backup", "throng-config", "throng-durable", "throng-live", "throng-runtime", "throng-web"],
    ),
    ("throng-api", &["throng-durable", "throng-live", "throng-runtime", "throng-web"]),
    ("throng-mail", &["throng-jobs"]),
    (
        "throng-accounts",
        &[
            "throng-api",
            "throng-durable",
            "throng-jobs",
            "throng-live",
            "throng-mail",
            "throng-mirror",
            "throng-pubsub",
            "throng-runtime",
            "throng-web",
        ],
    ),
    ("throng-mirror", &["throng-durable", "throng-macros", "throng-runtime", "throng-store"]),
    ("throng-backup", &["throng-config", "throng-durable", "throng-runtime"]),
    (
        "throng-console",
        &[
            "throng-backup",
            "throng-durable",
            "throng-jobs",
            "throng-mirror",
            "throng-observer",
            "throng-runtime",
        ],
    ),
    (
        "throng-cli",
        &[
            "throng-backup",
            "throng-files",
            "throng-cluster",
            "throng-console",
            "throng-durable",
            "throng-jobs",
            "throng-load",
            "throng-observer",
            "throng-raft",
            "throng-runtime",
            "throng-sql",
            "throng-store",
            "throng-web",
        ],
    ),
    ("throng-durable", &["throng-codec", "throng-runtime", "throng-schema"]),
    ("throng-jobs", &["throng-codec", "throng-durable", "throng-runtime", "throng-schema", "throng-sql"]),
    (
        "throng-live",
        &[
            "throng-codec",
            "throng-durable",
            "throng-live-macros",
            "throng-pubsub",
            "throng-runtime",
            "throng-web",
        ],
    ),
    ("throng-live-macros", &[]),
    (
        "throng-app",
        &[
            "throng-accounts",
            "throng-api",
            "throng-mail",
            "throng-backup",
            "throng-files",
            "throng-cluster",
            "throng-config",
            "throng-console",
            "throng-dashboard",
            "throng-durable",
            "throng-jobs",
            "throng-live",
            "throng-metrics",
            "throng-mirror",
            "throng-pubsub",
            "throng-raft",
            "throng-store",
            "throng-runtime",
            "throng-sql",
            "throng-web",
        ],
    ),
    ("throng-schema", &["throng-codec"]),
    ("throng-erlang", &["throng-etf", "throng-pubsub", "throng-runtime"]),
    ("throng-etf", &[]),
    ("throng-flow", &["throng-runtime"]),
    ("throng-nats", &["throng-flow"]),
    ("throng-rabbitmq", &["throng-flow"]),
    ("throng-pubsub", &["throng-runtime"]),
    ("throng-cluster", &["throng-codec", "throng-durable", "throng-runtime", "throng-pubsub"]),
    ("throng-raft", &["throng-cluster", "throng-codec", "throng-durable", "throng-runtime", "throng-store"]),
    ("throng-redis", &["throng-runtime", "throng-pubsub"]),
    ("throng-sql", &["throng-durable", "throng-runtime"]),
    ("throng-store", &["throng-codec", "throng-durable", "throng-runtime"]),
    ("throng-web", &["throng-durable", "throng-etf", "throng-jobs", "throng-runtime", "throng-pubsub"]),
    (
        "throng-test",
        &[
            "throng-app",
            "throng-cluster",
            "throng-durable",
            "throng-runtime",
            "throng-pubsub",
            "throng-schema",
            "throng-web",
        ],
    ),
    (
        "throng",
        &[
            "throng-accounts",
            "throng-api",
            "throng-mail",
            "throng-app",
            "throng-backup",
            "throng-files",
            "throng-cluster",
            "throng-config",
            "throng-console",
            "throng-dashboard",
            "throng-durable",
            "throng-erlang",
            "throng-flow",
            "throng-jobs",
            "throng-live",
            "throng-macros",
            "throng-metrics",
            "throng-mirror",
            "throng-nats",
            "throng-observer",
            "throng-opentelemetry",
            "throng-pubsub",
            "throng-rabbitmq",
            "throng-raft",
            "throng-redis",
            "throng-runtime",
            "throng-sql",
            "throng-store",
            "throng-web",
        ],
    ),
    ("bank", &["throng", "throng-app"]),
    ("board", &["throng", "throng-app"]),
    ("carts", &["throng", "throng-app"]),
    ("chat", &["throng", "throng-app"]),
    ("conformance", &["throng"]),
    ("delivery", &["throng"]),
    ("desk", &["throng"]),
    ("mailer", &["throng"]),
    ("orders", &["throng"]),
    ("sales", &["throng"]),
    ("rooms", &["throng"]),
    ("trouble", &["throng"]),
    ("with-elixir", &["throng"]),
    ("words", &["throng"]),
    ("differential", &["throng-cluster", "throng-runtime", "throng-test-support"]),
    ("throng-docs", &["throng-observer", "throng-web"]),
    ("throng-test-support", &["throng-durable", "throng-runtime", "throng-web"]),
    ("throng-chaos", &["throng", "throng-cluster", "throng-load", "throng-observer"]),
    (
        "throng-scale",
        &[
            "throng-cluster",
            "throng-durable",
            "throng-jobs",
            "throng-macros",
            "throng-pubsub",
            "throng-raft",
            "throng-runtime",
            "throng-test",
            "throng-web",
        ],
    ),
    (
        "throng-bench",
        &[
            "sales",
            "throng-backup",
            "throng-cluster",
            "throng-console",
            "throng-dashboard",
            "throng-durable",
            "throng-erlang",
            "throng-files",
            "throng-flow",
            "throng-jobs",
            "throng-load",
            "throng-metrics",
            "throng-mirror",
            "throng-observer",
            "throng-pubsub",
            "throng-rabbitmq",
            "throng-raft",
            "throng-runtime",
            "throng-sql",
            "throng-store",
            "throng-test-support",
            "throng-web",
        ],
    ),
    ("throng-api-bench", &["throng", "throng-test-support"]),
    ("throng-chat-bench", &["throng-load", "throng-test-support"]),
    ("throng-live-bench", &["throng-live", "throng-load", "throng-runtime", "throng-web"]),
    ("throng-broker-tests", &[]),
    ("throng-live-tests", &["throng", "throng-observer"]),
    ("throng-shard-tests", &["throng", "throng-test", "throng-test-support"]),
    ("throng-store-tests", &[]),
    ("throng-hostile", &["throng"]),
    // The server of its own test.
    ("throng-load", &["throng-pubsub", "throng-runtime", "throng-web"]),
    ("xtask", &[]),
];

/// What any crate may use in its tests beyond its arrows.
const IN_TESTS: &[&str] = &[
    "throng",
    "throng-shard-tests",
    "throng-durable",
    "throng-erlang",
    "throng-flow",
    "throng-jobs",
    "throng-raft",
    "throng-runtime",
    "throng-schema",
    "throng-store",
    "throng-test",
    "throng-test-support",
];

pub(crate) fn members() -> Vec<Package> {
    let metadata = MetadataCommand::new().manifest_path(root().join("Cargo.toml")).no_deps().exec().unwrap();
    metadata.packages
}

fn arrows_of(name: &str) -> Option<&'static [&'static str]> {
    ARROWS.iter().find(|(from, _)| *from == name).map(|(_, to)| *to)
}

#[test]
fn crates_depend_on_each_other_along_the_arrows_only() {
    let members = members();
    let is_ours = |name: &str| members.iter().any(|member| member.name.as_str() == name);
    let mut complaints = Vec::new();
    for member in &members {
        let Some(allowed) = arrows_of(&member.name) else {
            complaints.push(format!("{} has no place among the arrows", member.name));
            continue;
        };
        for dependency in member.dependencies.iter().filter(|dependency| is_ours(&dependency.name)) {
            let name = dependency.name.as_str();
            let in_tests = dependency.kind == DependencyKind::Development && IN_TESTS.contains(&name);
            if !allowed.contains(&name) && !in_tests {
                complaints.push(format!("{} must not depend on {name}", member.name));
            }
        }
    }
    assert_none("against the arrows", complaints);
}

/// The crates that a program compiles with these features of `throng`, each with its own features.
fn tree(features: &str) -> String {
    let mut tree = std::process::Command::new(env!("CARGO"));
    tree.current_dir(root()).args(["tree", "-p", "throng", "--edges", "normal", "--prefix", "none"]);
    let output = tree.args(["--format", "{p} {f}", "--features", features]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn a_program_with_one_node_compiles_no_openraft_rustls_or_sqlx() {
    let (one_node, replicated) = (tree("console,dashboard,metrics,store"), tree("raft"));
    assert!(["openraft", "rustls", "sqlx"].iter().all(|name| !one_node.contains(name)), "{one_node}");
    assert!(replicated.contains("openraft") && replicated.contains("rustls"), "{replicated}");
    assert!(!tree("cluster,store").contains("openraft") && !tree("cluster").contains("throng-durable"));
}

#[test]
fn file_formats_and_time_zones_are_compiled_only_with_their_features() {
    let has = |tree: &str, name: &str| tree.lines().any(|line| line.starts_with(&format!("{name} v")));
    let plain = tree("");
    for (feature, name) in [("csv", "csv"), ("glob", "glob"), ("time-zones", "jiff"), ("zstd", "zstd")] {
        assert!(!has(&plain, name) && has(&tree(feature), name), "{feature}");
    }
    // WebSockets use the crate of gzip too.
    assert!(plain.lines().any(|line| line.starts_with("throng-flow") && line.ends_with(") json")), "{plain}");
}

#[test]
fn a_console_compiles_durable_processes_only_with_their_feature() {
    assert!(!tree("console").contains("throng-durable"));
    assert!(!tree("durable").contains("throng-console"));
    let is_wired = |line: &str| line.starts_with("throng-console") && line.ends_with(" durable");
    assert!(tree("console,store").lines().any(is_wired));
}

#[test]
fn a_dashboard_compiles_durable_processes_only_with_their_feature() {
    assert!(!tree("dashboard").contains("throng-durable"));
    assert!(!tree("durable").contains("throng-dashboard"));
    let is_wired = |line: &str| line.starts_with("throng-dashboard") && line.ends_with(" durable");
    assert!(tree("dashboard,store").lines().any(is_wired));
}

#[test]
fn jobs_are_compiled_only_with_their_feature_and_need_no_database() {
    assert!(!tree("console,dashboard,raft,sql").contains("throng-jobs"));
    let jobs = tree("console,dashboard,jobs,store");
    assert!(
        ["chrono", "openraft", "sqlx", "throng-schema"].iter().all(|name| !jobs.contains(name)),
        "{jobs}"
    );
}

#[test]
fn live_views_are_compiled_only_with_their_feature_and_need_no_store() {
    let without = tree("console,dashboard,jobs,raft");
    assert!(["rstml", "throng-live"].iter().all(|name| !without.contains(name)), "{without}");
    let live = tree("live");
    assert!(["scraper", "throng-durable"].iter().all(|name| !live.contains(name)), "{live}");
    let is_wired = |line: &str| line.starts_with("throng-live ") && line.ends_with(" durable");
    assert!(tree("live,store").lines().any(is_wired));
}
