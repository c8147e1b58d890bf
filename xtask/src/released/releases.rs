//! The released commits, and what is checked of each.

/// A commit that counts as released.
pub(super) struct Release {
    pub(super) version: &'static str,
    pub(super) commit: &'static str,
    /// The folders of its programs, besides the tests of its libraries.
    pub(super) members: &'static [&'static str],
    /// Cargo's arguments for the features that its tests need.
    pub(super) features: &'static str,
    /// The arguments of `cargo test` for the examples of its guide, and the tests of its `schema.lock` files.
    pub(super) guide: &'static str,
    /// What remains of its crate `throng`.
    pub(super) facade: &'static str,
    /// The programs that are built as they were.
    pub(super) programs: &'static [&'static str],
    /// The current tests of its files and programs: a test program, and its filter.
    pub(super) tests: &'static [(&'static str, &'static str)],
    /// The scripts in `examples/chat/e2e` that run its chat.
    pub(super) chat_scripts: &'static [&'static str],
    /// The options of its `throng new` for each project, and the generators that then run in that project.
    pub(super) projects: &'static [(&'static str, &'static [&'static str])],
    /// Whether `cargo semver-checks` compares the current API with it.
    pub(super) is_api_baseline: bool,
}

pub(super) const RELEASES: [Release; 4] = [FIRST, SECOND, THIRD, FOURTH];

const FIRST: Release = Release {
    version: "0.1.0",
    commit: "204af54",
    members: &["examples/chat", "examples/conformance", "examples/trouble"],
    features: "--features released-throng-test/channels",
    guide: "--package released-throng --doc",
    facade: "#[cfg(doctest)]\npub mod guide;\n",
    programs: &[],
    tests: &[("pubsub", "released::")],
    chat_scripts: &[],
    projects: &[],
    is_api_baseline: false,
};

const SECOND: Release = Release {
    version: "0.1.1",
    commit: "24a3488c",
    members: &["crates/throng-cli", "differential", "docs", "examples", "examples/*/", "hostile", "load"],
    features: "--features released-throng-test/channels,released-throng-test/cluster",
    guide: "--package throng-docs examples::",
    facade: "",
    programs: &["carts", "chat"],
    tests: &[("shop", "released:: --skip released_stores")],
    chat_scripts: &["released.mjs", "upgrade.mjs"],
    projects: &[],
    is_api_baseline: true,
};

const THIRD: Release = Release {
    version: "0.1.2",
    commit: "d0fd3d48",
    members: &["crates/throng-cli", "examples", "examples/*/", "tests/*"],
    features: "--all-features",
    guide: "--package throng-docs --lib examples::",
    facade: "",
    programs: &["bank", "carts", "chat", "durable-chaos-node", "room-node", "throng"],
    tests: &[
        ("bank", "released:: --skip z16_"),
        ("chaos", "released:: --skip released::workloads::"),
        ("programs", "released::"),
        ("shards", "backends::released::"),
        ("shop", "released::released_stores"),
    ],
    chat_scripts: &[],
    // Together they have each template, and both kinds of store.
    projects: &[("", &[]), ("--web --cluster", &[]), ("--web --cluster --database --workspace", &[])],
    is_api_baseline: true,
};

const FOURTH: Release = Release {
    version: "0.1.3",
    commit: "6d1c359d",
    // Its command, `tests/chaos` and `tests/live-bench` are built on hidden items.
    members: &[
        "examples",
        "examples/*/",
        "tests/brokers",
        "tests/conformance",
        "tests/differential",
        "tests/docs",
        "tests/hostile",
        "tests/live",
        "tests/scale",
        "tests/shards",
        "tests/stores",
    ],
    features: "--all-features",
    guide: "--package throng-docs --package delivery --lib --test delivery --no-fail-fast -- \
            examples:: stored_and_sent_types_match_the_lock_file",
    facade: "",
    programs: &["bank", "carts", "chat", "delivery", "durable-chaos-node", "throng"],
    tests: &[
        ("bank", "released::"),
        ("chaos", "released::workloads::"),
        ("delivery", "released::"),
        ("programs", "released::"),
        ("shop", "released::released_stores"),
    ],
    chat_scripts: &[],
    projects: &[
        ("", &[]),
        (
            "--web --cluster",
            &["job SendReceipt", "accounts", "durable cart", "workflow check_out", "live board"],
        ),
        ("--web --cluster --database --workspace", &[]),
    ],
    is_api_baseline: true,
};
