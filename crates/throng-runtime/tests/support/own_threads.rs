//! Runs tests on the runtime's own threads, in a program of their own, as a program selects its scheduler
//! once.

use std::{
    env,
    process::Command,
    sync::{Mutex, PoisonError},
    time::Duration,
};

const VARIABLE: &str = "THRONG_SCHEDULER";
static TURN: Mutex<()> = Mutex::new(());

/// Runs the test's body on such threads, in this very program once more.
pub(crate) fn on_own_threads(
    test: &str,
    patience: Duration,
    body: impl Future<Output = ()> + Send + 'static,
) {
    if env::var(VARIABLE).is_ok_and(|value| value == "threads") {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        return runtime.block_on(async { tokio::time::timeout(patience, body).await.unwrap() });
    }
    // One after another: they ask for more than there is already.
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let this = env::current_exe().unwrap();
    let ran = Command::new(this)
        .args(["--exact", test, "--include-ignored", "--nocapture"])
        .env(VARIABLE, "threads")
        .output()
        .unwrap();
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    // What a long run has to say.
    print!("{}", String::from_utf8_lossy(&ran.stdout));
}
