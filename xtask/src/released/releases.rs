//! The released commits, and what is checked of each.
//!
//! A stored format or a protocol is tested with the programs of the release that brought it. A later release
//! repeats no such test, so it adds only the time of its own formats.

use super::hooks::{self, Hooks};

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
    pub(super) hooks: Hooks,
    /// The folders whose programs and tests need their npm packages.
    pub(super) npm_folders: &'static [&'static str],
    /// The programs that are built as they were.
    pub(super) programs: &'static [&'static str],
    /// The current tests of the formats that it brought: a test program, and its filter.
    pub(super) tests: &'static [(&'static str, &'static str)],
    /// The scripts in `tests/chat/e2e` that run its chat.
    pub(super) chat_scripts: &'static [&'static str],
    /// The projects that have to compile, with the features of their own manifests.
    pub(super) projects: &'static [Project],
    /// The projects whose tests have to pass.
    pub(super) tested_projects: &'static [Project],
    /// The projects that have to compile with the output of the current generators.
    pub(super) extended_projects: &'static [Project],
    /// Whether its projects are moved from their generated accounts to the library.
    pub(super) moves_accounts: bool,
    /// Whether `cargo semver-checks` compares the current API with it.
    pub(super) is_api_baseline: bool,
}

/// A project of a released `throng` command.
pub(super) struct Project {
    /// Those of `throng new`.
    pub(super) options: &'static str,
    /// The words of each `throng generate`.
    pub(super) generators: &'static [&'static str],
}

pub(super) const RELEASES: [Release; 5] = [FIRST, SECOND, THIRD, FOURTH, FIFTH];

const PLAIN: Project = Project { options: "", generators: &[] };
const CLUSTER: Project = Project { options: "--web --cluster", generators: &[] };
const WORKSPACE: Project = Project { options: "--web --cluster --database --workspace", generators: &[] };
const CLUSTER_WITH_GENERATORS: Project = Project {
    generators: &["job SendReceipt", "accounts", "durable cart", "workflow check_out", "live board"],
    ..CLUSTER
};
/// Its first record is public, and its second has owners.
const APP: Project = Project {
    options: "--app",
    generators: &[
        "record event title seats:int price:float",
        "accounts",
        "record note title body:text done:bool",
        "job SendReceipt",
        "durable cart",
        "workflow check_out",
        "live board",
    ],
};

const FIRST: Release = Release {
    version: "0.1.0",
    commit: "204af54",
    members: &["examples/chat", "examples/conformance", "examples/trouble"],
    features: "--features released-throng-test/channels",
    guide: "--package released-throng --doc",
    facade: "#[cfg(doctest)]\npub mod guide;\n",
    hooks: hooks::UP_TO_0_1_3,
    npm_folders: &[],
    programs: &[],
    tests: &[("pubsub", "released::")],
    chat_scripts: &[],
    projects: &[],
    tested_projects: &[],
    extended_projects: &[],
    moves_accounts: false,
    is_api_baseline: false,
};

const SECOND: Release = Release {
    version: "0.1.1",
    commit: "24a3488c",
    members: &["crates/throng-cli", "differential", "docs", "examples", "examples/*/", "hostile", "load"],
    features: "--features released-throng-test/channels,released-throng-test/cluster",
    guide: "--package throng-docs examples::",
    facade: "",
    hooks: hooks::UP_TO_0_1_3,
    npm_folders: &[],
    programs: &["carts", "chat"],
    tests: &[("shop", "released:: --skip released_stores")],
    chat_scripts: &["released.mjs", "upgrade.mjs"],
    projects: &[],
    tested_projects: &[],
    extended_projects: &[],
    moves_accounts: false,
    is_api_baseline: true,
};

const THIRD: Release = Release {
    version: "0.1.2",
    commit: "d0fd3d48",
    members: &["crates/throng-cli", "examples", "examples/*/", "tests/*"],
    features: "--all-features",
    guide: "--package throng-docs --lib examples::",
    facade: "",
    hooks: hooks::UP_TO_0_1_3,
    npm_folders: &[],
    programs: &["bank", "carts", "chat", "durable-chaos-node", "room-node", "throng"],
    tests: &[
        ("bank", "released:: --skip z16_ --skip u72_ --skip u123_"),
        ("chaos", "released:: --skip released::workloads::"),
        ("programs", "released::"),
        ("shards", "backends::released::"),
        ("shop", "released::released_stores"),
    ],
    chat_scripts: &[],
    // Together they have each template, and both kinds of store.
    projects: &[PLAIN, CLUSTER, WORKSPACE],
    tested_projects: &[],
    extended_projects: &[],
    moves_accounts: false,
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
    hooks: hooks::UP_TO_0_1_3,
    npm_folders: &[],
    programs: &["bank", "chat", "delivery", "durable-chaos-node", "throng"],
    tests: &[
        ("bank", "released::z16_"),
        ("chaos", "released::workloads::"),
        ("delivery", "released::"),
        ("programs", "released::"),
    ],
    chat_scripts: &[],
    projects: &[PLAIN, CLUSTER_WITH_GENERATORS, WORKSPACE],
    tested_projects: &[],
    extended_projects: &[],
    moves_accounts: false,
    is_api_baseline: true,
};

const FIFTH: Release = Release {
    version: "0.1.4",
    commit: "fd02889f",
    members: FOURTH.members,
    features: "--all-features",
    guide: "--package throng-docs --package delivery --package desk --lib --test delivery --test desk \
            --no-fail-fast -- examples:: stored_and_sent_types_match_the_lock_file stored_types_match_the_lock_file \
            imports:: tenants:: tickets::",
    facade: "",
    hooks: hooks::OF_0_1_4,
    npm_folders: &["examples/desk"],
    programs: &["bank", "desk", "throng"],
    tests: &[("bank", "released::u72_ released::u123_"), ("desk", "released::")],
    chat_scripts: &[],
    projects: &[PLAIN, CLUSTER_WITH_GENERATORS, WORKSPACE, APP],
    tested_projects: &[APP],
    extended_projects: &[CLUSTER_WITH_GENERATORS, APP],
    moves_accounts: true,
    is_api_baseline: true,
};
