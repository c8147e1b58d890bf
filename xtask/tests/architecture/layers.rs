//! The layers within the large crates, the backups, the mirrors and the store's back end: a module uses only
//! the modules below it.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    imports::{Source, root_exports},
    repository::{assert_none, root, texts},
};

/// The layers of each crate, from the top. Modules of one layer use each other only if `+` joins them.
///
/// Each `+` has its reason in ARCHITECTURE.md, which draws the same table.
const LAYERS: [(&str, &[&str]); 5] = [
    (
        "throng-durable",
        &[
            "inspect",
            "events records",
            "host",
            "context erasure",
            "query",
            "indexes messages",
            "calls cleanup",
            "server distribution",
            "process",
            "event_log table lease",
            "schema shards retention",
            "backup commits",
            "format",
            "store simulated_disk",
            "elapsed_clock",
            "time random spans planted_fault",
        ],
    ),
    (
        "throng-jobs",
        &[
            "testing",
            "inspect worker",
            "schedule schema",
            "job+client+workflow",
            "attempt dispatcher",
            "session lookup names queue_status",
            "lifecycle members",
            "options reading wakeups spans",
            "format",
            "queue state signal",
            "error+limits milliseconds planted_fault",
        ],
    ),
    (
        "throng-live",
        &[
            "live",
            "route+server+view",
            "offer",
            "diff flash form upload",
            "html+event+js+stream",
            "client saved",
            "assets language visitor",
            "token url counts options",
        ],
    ),
    (
        "throng-backup",
        &[
            "undo forget",
            "uploader",
            "archive file_bucket",
            "catalog heartbeat object",
            "bucket time",
            "options keys scratch",
            "error name location digest",
        ],
    ),
    (
        "throng-mirror",
        &[
            "mirror+builder",
            "console status declared backup_check",
            "query follower",
            "state",
            "file versions",
            "definition derived",
            "rows statement",
            "schema",
            "connection",
            "column search",
            "cell datum",
            "lexer decimal time",
        ],
    ),
];

/// The layers of `throng-store/src/backend`.
const BACKEND: &[&str] =
    &["simulation", "service", "log", "files", "buffer", "tree checks", "disk", "options error", "format"];

struct Layers(&'static [&'static str]);

impl Layers {
    /// The depth of a module's layer, and its group in that layer.
    fn place(&self, module: &str) -> Option<(usize, &'static str)> {
        self.0.iter().enumerate().find_map(|(depth, layer)| {
            let group = layer.split(' ').find(|group| group.split('+').any(|name| name == module))?;
            Some((depth, group))
        })
    }

    fn allows(&self, user: &str, used: &str) -> bool {
        let (Some(user), Some(used)) = (self.place(user), self.place(used)) else { return false };
        user == used || user.0 < used.0
    }

    fn violations(&self, lib: &Source, sources: &[Source]) -> Vec<String> {
        let exports = root_exports(lib);
        let mut violations = Vec::new();
        for source in sources {
            if self.place(source.module()).is_none() {
                violations.push(format!("{} has no layer", source.path));
            }
            for name in source.used_root_names() {
                let used = exports.get(&name).unwrap_or(&name);
                if !self.allows(source.module(), used) {
                    violations.push(format!("{} imports {used}", source.path));
                }
            }
        }
        violations.extend(self.upward_calls(sources));
        violations
    }

    /// A method that a module adds to a type of a lower layer needs no import, so its calls are found by
    /// name.
    fn upward_calls(&self, sources: &[Source]) -> Vec<String> {
        let mut definers = BTreeMap::<&str, BTreeSet<&str>>::new();
        for source in sources {
            for name in source.names_after(&["fn", "struct", "enum"]) {
                definers.entry(name).or_default().insert(source.module());
            }
        }
        let mut added = BTreeSet::new();
        for source in sources {
            for (owner, method) in source.shared_methods() {
                if definers.get(owner).is_some_and(|modules| !modules.contains(source.module())) {
                    added.insert(method);
                }
            }
        }
        let mut violations = Vec::new();
        for source in sources {
            for method in source.called_methods().filter(|method| added.contains(method)) {
                if !definers[method].iter().any(|definer| self.allows(source.module(), definer)) {
                    violations.push(format!("{} calls `{method}` of {:?}", source.path, definers[method]));
                }
            }
        }
        violations
    }
}

/// The files of a crate without its tests.
fn sources_of(name: &str) -> Vec<Source> {
    let folder = format!("crates/{name}/src/");
    let is_test =
        |path: &str| path.split(['/', '.']).any(|part| ["model", "tests", "unit_tests"].contains(&part));
    let mut sources = Vec::new();
    for file in texts(&[".rs"]) {
        if let Some(path) = file.path.strip_prefix(&folder)
            && !is_test(path)
        {
            sources.push(Source::new(path, &file.text));
        }
    }
    sources
}

#[test]
fn imports_point_downwards() {
    for (name, layers) in LAYERS {
        let (lib, sources): (Vec<_>, Vec<_>) =
            sources_of(name).into_iter().partition(|source| source.path == "lib.rs");
        let advice = format!("in {name}, move the item down, or let the lower layer define a trait");
        assert_none(&advice, Layers(layers).violations(&lib[0], &sources));
    }
}

/// The folder is read as a crate of its own, and its imports from the rest of its crate as those of another.
#[test]
fn imports_of_the_back_end_in_a_folder_point_downwards() {
    let mut sources = Vec::new();
    for file in texts(&[".rs"]) {
        if let Some(path) = file.path.strip_prefix("crates/throng-store/src/backend/") {
            let text = file.text.replace("crate::backend::", "backend::").replace("crate::", "outside::");
            let text = text.replace(" backend::", " crate::").replace("{backend::", "{crate::");
            sources.push(Source::new(path, &text));
        }
    }
    let (root, sources): (Vec<_>, Vec<_>) = sources.into_iter().partition(|source| source.path == "mod.rs");
    assert_none("move the item down", Layers(BACKEND).violations(&root[0], &sources));
}

#[test]
fn each_way_upwards_is_noticed() {
    let lib = Source::new("lib.rs", "pub use self::{high::{High, Other as Alias}, low::Low};");
    let cases = [
        ("low/mod.rs", "use crate::{low::{A, B}, high::C};", 1),
        ("low/mod.rs", "use crate::{High, Alias, Low};", 2),
        ("low/mod.rs", "use crate::*;", 1),
        ("low/mod.rs", "use super::high;", 1),
        ("low/part.rs", "use super::{super::high::C, high};", 1),
        ("low/part.rs", "fn run() { f('\"'); crate::beside::run(); }", 1),
        ("low/part.rs", "fn run(low: Low) { low.added(); }", 1),
        ("low/part.rs", "use crate::joined; // crate::high\nconst A: &str = \"crate::high\";", 0),
        ("new.rs", "", 1),
    ];
    for (path, text, expected) in cases {
        let sources = [
            Source::new("high.rs", "use crate::Low; impl Low { pub(crate) fn added(&self) {} }"),
            Source::new("low/types.rs", "pub struct Low;"),
            Source::new(path, text),
        ];
        let violations = Layers(&["high", "low+joined beside"]).violations(&lib, &sources);
        assert_eq!(violations.len(), expected, "{text}: {violations:?}");
    }
}

#[test]
fn the_architecture_draws_the_same_layers() {
    let page = std::fs::read_to_string(root().join("ARCHITECTURE.md")).unwrap();
    for (name, layers) in LAYERS.into_iter().chain([("throng-store/src/backend", BACKEND)]) {
        let (_, drawing) = page.split_once(&format!("```text\n{name}\n")).unwrap();
        let rows = drawing.lines().map_while(|line| line.split('│').nth(1));
        let drawn = Vec::from_iter(rows.map(|row| Vec::from_iter(row.split_whitespace()).join(" ")));
        assert_eq!(drawn, layers);
    }
}

#[test]
fn the_product_asks_for_planted_faults_only_through_the_macro() {
    let mut complaints = Vec::new();
    for name in ["throng-cluster", "throng-durable", "throng-jobs", "throng-raft"] {
        for source in sources_of(name) {
            if source.module() != "planted_fault" && source.has(&["PlantedFault", "::"]) {
                complaints.push(format!("{name}: {}", source.path));
            }
        }
    }
    assert_none("use a wrapped back end, or `planted!`", complaints);
}
