//! Leaves out the released tests that call hidden hooks, such as `plant`, which are no public API.

use std::path::Path;

use super::edit;

/// The uses of hooks that have changed since a release.
pub(super) struct Hooks {
    /// Modules and programs that call a hook, themselves or in a helper that their tests share.
    callers: &'static [&'static str],
    /// Uses of hooks in files that other tests need: the file, the use, and its replacement.
    single_uses: &'static [(&'static str, &'static str, &'static str)],
}

/// Each of these releases has only some of the files.
pub(super) const UP_TO_0_1_3: Hooks = Hooks { callers: CALLERS, single_uses: SINGLE_USES };

/// When you change a hook, add the files of 0.1.4 that no longer compile.
pub(super) const OF_0_1_4: Hooks = Hooks { callers: &[], single_uses: &[] };

const CALLERS: &[&str] = &[
    "crates/throng-durable/tests/durable/main.rs",
    "crates/throng-erlang/tests/erlang/frames.rs",
    "crates/throng-load/src/main.rs",
    "crates/throng-raft/tests/raft/simulated/mod.rs",
    "crates/throng-runtime/tests/runtime/gen_server/start.rs",
    "crates/throng-runtime/tests/runtime/mailbox/mod.rs",
    "crates/throng-runtime/tests/runtime/timers/mod.rs",
    "crates/throng-runtime/tests/soak.rs",
    "crates/throng-runtime/tests/supervised_soak.rs",
    "crates/throng-runtime/tests/task_races/main.rs",
    "crates/throng-store/tests/store/damage.rs",
    "crates/throng-store/tests/store/durable/kills/mod.rs",
    "crates/throng-store/tests/store/lifecycle.rs",
    "crates/throng-store/tests/store/power_loss.rs",
    "crates/throng-store/tests/store/resources.rs",
    "crates/throng-test/tests/testing/simulated_cluster/distributed/conflicts.rs",
    "crates/throng-test/tests/testing/simulated_cluster/distributed/registry.rs",
    "crates/throng-test/tests/testing/simulated_cluster/durable/mod.rs",
    "crates/throng-test/tests/testing/simulated_cluster/ports.rs",
    "crates/throng-web/examples/echo.rs",
    "crates/throng-web/tests/web/fuzz.rs",
    "tests/scale/tests/hosts/released.rs",
    "tests/scale/tests/routing/seeds.rs",
    "tests/shards/tests/backends/main.rs",
    "tests/shards/tests/hosts/main.rs",
    "tests/shards/tests/router/relay.rs",
    "tests/stores/tests/jobs/main.rs",
    "tests/stores/tests/schedules/main.rs",
    "tests/stores/tests/stores/locked_lists.rs",
    "tests/stores/tests/stores/queries/mod.rs",
    "tests/stores/tests/workflows/crashes.rs",
    "tests/stores/tests/workflows/races.rs",
    "tests/stores/tests/workflows/signals.rs",
    // The paths of the releases before 0.1.3.
    "crates/throng-raft/tests/simulated/main.rs",
    "crates/throng-runtime/tests/gen_server/start.rs",
    "crates/throng-runtime/tests/mailbox/main.rs",
    "crates/throng-runtime/tests/timers/main.rs",
    "crates/throng-store/tests/durable/kills/mod.rs",
    "crates/throng-test/tests/simulated_cluster/distributed/conflicts.rs",
    "crates/throng-test/tests/simulated_cluster/distributed/registry.rs",
    "crates/throng-test/tests/simulated_cluster/durable/mod.rs",
    "crates/throng-test/tests/simulated_cluster/ports.rs",
    "crates/throng-web/tests/fuzz.rs",
    "tests/chaos/tests/chaos/durable/mod.rs",
];

/// Compiles as a module and as a program.
const STUB: &str = "//! Left out.\n#[allow(dead_code)]\nfn main() {}\n";

const SINGLE_USES: &[(&str, &str, &str)] = &[
    ("crates/throng-cli/src/store/restore.rs", "::internals::", "::__private::"),
    ("tests/docs/src/lib.rs", "events::page()", "String::new()"),
    ("tests/support/src/store/snapshots.rs", " write_backup,", ""),
    ("tests/support/src/store/snapshots.rs", "write_backup(", "// write_backup("),
];

impl Hooks {
    /// Edits an unpacked release.
    pub(super) fn leave_out_callers(&self, folder: &Path) -> Result<(), String> {
        for file in self.callers {
            let path = folder.join(file);
            if path.exists() {
                edit(&path, |_| STUB.to_owned())?;
            }
        }
        for (file, hook, replacement) in self.single_uses {
            let path = folder.join(file);
            if path.exists() {
                edit(&path, |text| text.replace(hook, replacement))?;
            }
        }
        Ok(())
    }
}
