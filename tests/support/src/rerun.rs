//! Runs a test again in a program of its own.

use std::{
    env,
    process::Command,
    sync::{Mutex, PoisonError},
    time::Duration,
};

const VARIABLE: &str = "THRONG_SCHEDULER";
static TURN: Mutex<()> = Mutex::new(());

/// The command that runs one test of this program, even an ignored one, and shows its output.
pub fn rerun(test: &str) -> Command {
    let mut command = Command::new(env::current_exe().unwrap());
    command.args(["--exact", test, "--include-ignored", "--nocapture"]);
    command
}

/// Runs a test's body on the runtime's own threads. That takes a new program, as a program selects its
/// scheduler once.
pub fn on_own_threads(test: &str, timeout: Duration, body: impl Future<Output = ()> + Send + 'static) {
    if env::var(VARIABLE).is_ok_and(|value| value == "threads") {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        return runtime.block_on(async { tokio::time::timeout(timeout, body).await.unwrap() });
    }
    // Each of these tests uses all cores, so they take turns.
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let ran = rerun(test).env(VARIABLE, "threads").output().unwrap();
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    print!("{}", String::from_utf8_lossy(&ran.stdout));
}
