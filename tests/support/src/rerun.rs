//! Runs a test again in a program of its own.

use std::{
    env,
    process::Command,
    sync::{LazyLock, Mutex, PoisonError},
    thread,
    time::Duration,
};

const SCHEDULER: &str = "THRONG_SCHEDULER";
const ALONE: &str = "THRONG_TEST_ALONE";
static TURN: Mutex<()> = Mutex::new(());

/// The command that runs one test of this program, even an ignored one, and shows its output.
#[track_caller]
pub fn rerun(test: &str) -> Command {
    assert_is_test(test);
    let mut command = Command::new(env::current_exe().unwrap());
    command.args(["--exact", test, "--include-ignored", "--nocapture"]);
    command
}

/// The full name of the test that runs on this thread. The test harness names its threads so.
pub fn current_test() -> String {
    let name = thread::current().name().unwrap_or_default().to_owned();
    assert_is_test(&name);
    name
}

/// With an unknown name, the program would run no test, and succeed.
#[track_caller]
fn assert_is_test(name: &str) {
    static LIST: LazyLock<String> = LazyLock::new(|| {
        let listed = Command::new(env::current_exe().unwrap()).arg("--list").output().unwrap();
        String::from_utf8(listed.stdout).unwrap()
    });
    assert!(LIST.lines().any(|line| line.strip_suffix(": test") == Some(name)), "there is no test `{name}`");
}

/// Returns whether the current test is alone in its program. Otherwise it first runs the test in such a
/// program, and the caller has nothing left to do.
///
/// It is for tests that depend on state of the whole program, such as the rate limit of crash reports.
pub fn in_own_program() -> bool {
    let is_alone = env::var_os(ALONE).is_some();
    if !is_alone {
        run_current_test(ALONE, "1");
    }
    is_alone
}

/// Runs a test's body on the runtime's own threads. That takes a new program, as a program selects its
/// scheduler once.
pub fn on_own_threads(timeout: Duration, body: impl Future<Output = ()> + Send + 'static) {
    if env::var(SCHEDULER).is_ok_and(|value| value == "threads") {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        return runtime.block_on(async { tokio::time::timeout(timeout, body).await.unwrap() });
    }
    // Each of these tests uses all cores, so they take turns.
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    run_current_test(SCHEDULER, "threads");
}

fn run_current_test(variable: &str, value: &str) {
    let ran = rerun(&current_test()).env(variable, value).output().unwrap();
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    print!("{}", String::from_utf8_lossy(&ran.stdout));
}
