//! Applications: start and stop order, and restart types (L1 to L4).

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use throng_runtime::{
    Application, ApplicationError, Applications, ChildSpec, Ctx, Exit, GenServer, Init, Name, Node,
    RestartType, RunError, Shutdown, Supervisor,
};

/// What happened, in order.
#[derive(Clone, Debug, Default)]
struct Log(Arc<Mutex<Vec<String>>>);

impl Log {
    fn note(&self, what: impl Into<String>) {
        self.0.lock().unwrap().push(what.into());
    }

    fn take(&self) -> String {
        std::mem::take(&mut *self.0.lock().unwrap()).join(", ")
    }

    async fn wait_for(&self, what: &str) {
        while !self.0.lock().unwrap().iter().any(|noted| noted == what) {
            tokio::task::yield_now().await;
        }
    }
}

/// Logs its start and its stop.
struct Worker {
    part: &'static str,
    log: Log,
    hangs: bool,
}

impl GenServer for Worker {
    type Args = (&'static str, Log, bool);

    async fn init((part, log, hangs): Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        log.note(format!("{part} up"));
        Ok(Worker { part, log, hangs })
    }

    async fn terminate(&mut self, _: &Exit, _: &mut Ctx<Self>) {
        self.log.note(format!("{} down", self.part));
        if self.hangs {
            std::future::pending::<()>().await;
        }
    }
}

/// Hangs in `init`.
struct Stuck;

impl GenServer for Stuck {
    type Args = (&'static str, Log);

    async fn init((part, log): Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        log.note(format!("{part} hangs init"));
        std::future::pending().await
    }
}

#[derive(Default)]
struct TestApplication {
    name: &'static str,
    needs: &'static [&'static str],
    phases: &'static [&'static str],
    /// The one callback that fails, and how.
    fails: &'static str,
    hangs: bool,
    worker: Option<Name<Worker>>,
    log: Log,
}

impl TestApplication {
    fn callback(&self, callback: &str) -> Result<(), Exit> {
        self.log.note(format!("{} {callback}", self.name));
        match self.fails.split_once(' ') {
            Some(("panics", failing)) if failing == callback => panic!("{callback} panics"),
            Some(("refuses", failing)) if failing == callback => Err(Exit::other("refused")),
            _ => Ok(()),
        }
    }

    async fn may_hang(&self, callback: &str) {
        if self.fails.strip_prefix("hangs ") == Some(callback) {
            std::future::pending::<()>().await;
        }
    }
}

impl Application for TestApplication {
    fn name(&self) -> &str {
        self.name
    }

    fn dependencies(&self) -> &[&str] {
        self.needs
    }

    fn start_phases(&self) -> &[&str] {
        self.phases
    }

    async fn start(&self, _: &Node) -> Result<ChildSpec<Supervisor>, Exit> {
        self.callback("start")?;
        self.may_hang("start").await;
        let mut worker =
            Worker::child((self.name, self.log.clone(), self.hangs)).shutdown(Shutdown::Infinity);
        if let Some(name) = self.worker {
            worker = worker.name(name);
        }
        let top = Supervisor::one_for_one("top").max_restarts(0, Duration::from_secs(5)).child(worker);
        Ok(match self.fails {
            "hangs init" => top.child(Stuck::child((self.name, self.log.clone()))),
            _ => top,
        })
    }

    async fn start_phase(&self, phase: &str, _: &Node) -> Result<(), Exit> {
        self.callback(phase)?;
        self.may_hang(phase).await;
        Ok(())
    }

    async fn prep_stop(&self, _: &Node) {
        let _ = self.callback("prep_stop");
        self.may_hang("prep_stop").await;
    }

    async fn stop(&self, _: &Node) {
        let _ = self.callback("stop");
    }
}

/// A chain of two dependencies, and an independent application.
fn three_applications(log: &Log) -> [TestApplication; 3] {
    let part = |name, needs| TestApplication { name, needs, log: log.clone(), ..TestApplication::default() };
    [part("shop", &["database"]), part("other", &[]), part("database", &[])]
}

fn all(node: &Node, parts: [TestApplication; 3]) -> Applications {
    parts.into_iter().fold(Applications::new(node), Applications::add)
}

#[tokio::test]
async fn l1_applications_start_after_their_dependencies_and_stop_in_reverse() {
    let (node, log) = (Node::new("test"), Log::default());
    let mut applications = all(&node, three_applications(&log));
    assert_eq!(applications.start_all().await.unwrap(), ["database", "shop", "other"]);
    assert_eq!(applications.running(), ["database", "shop", "other"]);
    assert_eq!(log.take(), "database start, database up, shop start, shop up, other start, other up");
    assert!(applications.start_all().await.unwrap().is_empty(), "they run");
    applications.stop_all().await;
    assert_eq!(
        log.take(),
        "other prep_stop, other down, other stop, shop prep_stop, shop down, shop stop, \
         database prep_stop, database down, database stop"
    );
    assert!(applications.running().is_empty());
}

#[tokio::test]
async fn l1_ensure_all_started_starts_dependencies_and_returns_the_started_names() {
    let (node, log) = (Node::new("test"), Log::default());
    let mut applications = all(&node, three_applications(&log));
    assert_eq!(applications.ensure_all_started("database").await.unwrap(), ["database"]);
    assert_eq!(applications.ensure_all_started("shop").await.unwrap(), ["shop"]);
    assert!(applications.ensure_all_started("shop").await.unwrap().is_empty());
    let unknown = applications.ensure_all_started("shoq").await.unwrap_err();
    assert_eq!(unknown.to_string(), "application \"shoq\" not found");
    applications.stop("shop").await.unwrap();
    assert_eq!(
        applications.stop("shop").await.unwrap_err().to_string(),
        "application \"shop\" is not running"
    );
    assert_eq!(applications.ensure_all_started("shop").await.unwrap(), ["shop"], "and again");
    applications.stop_all().await;
}

#[tokio::test]
async fn l1_a_failed_start_is_rolled_back_and_names_the_application() {
    for (fails, expected) in [
        ("refuses start", "application \"shop\" failed to start: init failed: refused"),
        ("panics start", "start panics"),
    ] {
        let (node, log) = (Node::new("test"), Log::default());
        let mut parts = three_applications(&log);
        parts[0].fails = fails;
        let mut applications = all(&node, parts);
        applications.ensure_all_started("other").await.unwrap();
        log.take();
        let error = applications.start_all().await.unwrap_err();
        assert!(matches!(&error, ApplicationError::Start { name, .. } if name == "shop"), "{error}");
        assert!(error.to_string().contains(expected), "{error}");
        assert_eq!(
            log.take(),
            "database start, database up, shop start, database prep_stop, database down, database stop"
        );
        assert_eq!(applications.running(), ["other"], "which this start did not start");
        applications.stop_all().await;
    }
}

#[tokio::test]
async fn l1_a_missing_or_cyclic_dependency_starts_nothing() {
    for (needs, expected) in [
        (&["gone"], "application \"gone\" not found (required by \"database\")"),
        (&["shop"], "dependency cycle between applications: shop needs database needs shop"),
    ] {
        let (node, log) = (Node::new("test"), Log::default());
        let mut parts = three_applications(&log);
        parts[2].needs = needs;
        let error = all(&node, parts).start_all().await.unwrap_err();
        assert_eq!(error.to_string(), expected);
        assert_eq!(log.take(), "");
    }
}

#[tokio::test]
async fn l2_phases_come_in_their_order_when_the_tree_is_up() {
    let (node, log) = (Node::new("test"), Log::default());
    let part = TestApplication {
        name: "shop",
        phases: &["fill", "open"],
        log: log.clone(),
        ..TestApplication::default()
    };
    let mut applications = Applications::new(&node).add(part);
    applications.start_all().await.unwrap();
    assert_eq!(log.take(), "shop start, shop up, shop fill, shop open");
    applications.stop_all().await;
}

#[tokio::test]
async fn l2_a_phase_that_fails_stops_the_application() {
    for (fails, why) in [("refuses open", "refused"), ("panics open", "open panics")] {
        let (node, log) = (Node::new("test"), Log::default());
        let mut parts = three_applications(&log);
        parts[0].phases = &["fill", "open", "never"];
        parts[0].fails = fails;
        let mut applications = all(&node, parts);
        let error = applications.start_all().await.unwrap_err();
        let told = error.to_string();
        assert!(told.starts_with("application \"shop\" failed in its start phase \"open\": "), "{told}");
        assert!(told.ends_with(why), "{told}");
        assert_eq!(
            log.take(),
            "database start, database up, shop start, shop up, shop fill, shop open, \
             shop prep_stop, shop down, shop stop, database prep_stop, database down, database stop"
        );
    }
}

/// Starts three independent applications and kills the second, which has the given restart type.
async fn after_a_kill(restart: RestartType) -> (Applications, Log) {
    const VICTIM: Name<Worker> = Name::new("victim");
    let (node, log) = (Node::new("test"), Log::default());
    let part = |name| TestApplication { name, log: log.clone(), ..TestApplication::default() };
    let mut applications = Applications::new(&node)
        .add(part("first"))
        .add_as(restart, TestApplication { worker: Some(VICTIM), ..part("second") })
        .add(part("third"));
    applications.start_all().await.unwrap();
    log.take();
    node.exit(node.whereis(VICTIM).unwrap(), Exit::Kill);
    (applications, log)
}

#[tokio::test]
async fn l3_a_tree_that_gives_up_ends_a_permanent_and_a_transient_application_for_all() {
    for restart in [RestartType::Permanent, RestartType::Transient] {
        let (mut applications, log) = after_a_kill(restart).await;
        let (name, reason) = applications.ended().await;
        assert_eq!(name, "second");
        assert!(matches!(reason, Exit::Shutdown), "{reason}");
        // It had no time to prepare, and is cleaned up after.
        assert_eq!(log.take(), "second stop");
        assert_eq!(applications.running(), ["first", "third"]);
        applications.stop_all().await;
    }
}

#[tokio::test(start_paused = true)]
async fn l3_the_end_of_a_temporary_application_is_only_logged() {
    let (mut applications, log) = after_a_kill(RestartType::Temporary).await;
    // On a paused clock the time is up when there is nothing left to do.
    let ended = tokio::time::timeout(Duration::from_secs(1), applications.ended()).await;
    assert!(ended.is_err(), "{ended:?}");
    assert_eq!(log.take(), "second stop");
    assert_eq!(applications.running(), ["first", "third"]);
    assert_eq!(
        applications.ensure_all_started("second").await.unwrap(),
        ["second"],
        "it can be started again"
    );
    applications.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn l4_an_application_that_does_not_stop_in_time_is_killed_and_the_next_one_stops() {
    let (node, log) = (Node::new("test"), Log::default());
    let mut parts = three_applications(&log);
    parts[0].hangs = true;
    let mut applications = all(&node, parts).shutdown_timeout(Duration::from_secs(60));
    applications.ensure_all_started("shop").await.unwrap();
    log.take();
    let began = tokio::time::Instant::now();
    applications.stop_all().await;
    assert_eq!(began.elapsed().as_secs(), 60);
    assert_eq!(
        log.take(),
        "shop prep_stop, shop down, shop stop, database prep_stop, database down, database stop"
    );
}

#[tokio::test]
async fn l4_callbacks_that_panic_do_not_keep_the_others_from_stopping() {
    let (node, log) = (Node::new("test"), Log::default());
    let mut parts = three_applications(&log);
    parts[0].fails = "panics prep_stop";
    parts[2].fails = "panics stop";
    let mut applications = all(&node, parts);
    applications.start_all().await.unwrap();
    log.take();
    applications.stop_all().await;
    assert_eq!(
        log.take(),
        "other prep_stop, other down, other stop, shop prep_stop, shop down, shop stop, \
         database prep_stop, database down, database stop"
    );
}

#[tokio::test(start_paused = true)]
async fn l4_a_cancelled_start_cleans_up_and_leaves_other_applications_running() {
    for (hangs, expected) in [("hangs start", &["database"][..]), ("hangs open", &["database", "shop"])] {
        let (node, log) = (Node::new("test"), Log::default());
        let mut parts = three_applications(&log);
        parts[0].fails = hangs;
        parts[0].phases = &["open"];
        let mut applications = all(&node, parts);
        // On a paused clock the time is up when there is nothing left to do.
        let started = tokio::time::timeout(Duration::from_secs(1), applications.start_all()).await;
        assert!(started.is_err());
        assert_eq!(applications.running(), expected, "{hangs}");
        applications.stop_all().await;
        for process in node.processes() {
            node.wait(process).await;
        }
        assert_eq!(node.processes().count(), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn l4_a_hanging_callback_times_out() {
    let (node, log) = (Node::new("test"), Log::default());
    let mut parts = three_applications(&log);
    parts[2].fails = "hangs prep_stop";
    let mut applications = all(&node, parts).shutdown_timeout(Duration::from_secs(60));
    applications.ensure_all_started("database").await.unwrap();
    log.take();
    applications.stop_all().await;
    assert_eq!(log.take(), "database prep_stop, database down, database stop");
}

/// A stop request during the rollback of a failed start must not leave an application half stopped.
#[tokio::test]
async fn l1_a_start_cancelled_during_its_rollback_leaves_nothing_running() {
    const DATABASE: Name<Worker> = Name::new("database");
    let (node, log) = (Node::new("test"), Log::default());
    let part = |name, fails| TestApplication { name, fails, log: log.clone(), ..TestApplication::default() };
    let database = TestApplication { worker: Some(DATABASE), ..part("database", "hangs prep_stop") };
    let mut applications = Applications::new(&node)
        .add(database)
        .add(part("shop", "refuses start"))
        .shutdown_timeout(Duration::from_millis(1));
    {
        let mut start = std::pin::pin!(applications.start_all());
        loop {
            let pending =
                std::future::poll_fn(|cx| std::task::Poll::Ready(start.as_mut().poll(cx).is_pending()));
            assert!(pending.await, "it hangs in prep_stop");
            if log.0.lock().unwrap().iter().any(|what| what == "database prep_stop") {
                break;
            }
            tokio::task::yield_now().await;
        }
    }
    assert_eq!(applications.running(), ["database"]);
    applications.stop_all().await;
    assert!(node.whereis(DATABASE).is_none());
    assert!(log.take().ends_with("database down, database stop"));
    assert!(applications.running().is_empty());
}

/// At any stage, the second application's start is cancelled and the first application stops normally.
#[tokio::test(start_paused = true)]
async fn l4_a_stop_during_startup_stops_the_started_applications_in_order() {
    let database = "database prep_stop, database down, database stop";
    for (fails, seen, expected) in [
        ("hangs start", "shop start", database.to_owned()),
        ("hangs init", "shop hangs init", format!("shop down, {database}")),
        ("hangs open", "shop open", format!("shop prep_stop, shop down, shop stop, {database}")),
    ] {
        let (node, log) = (Node::new("test"), Log::default());
        let mut parts = three_applications(&log);
        (parts[0].fails, parts[0].phases) = (fails, &["open"]);
        let running = tokio::spawn(all(&node, parts).run());
        log.wait_for(seen).await;
        log.take();
        assert!(node.shut_down());
        // On a paused clock an hour is over when nothing is left to do.
        let ran = tokio::time::timeout(Duration::from_secs(3_600), running).await;
        ran.expect("it waits").unwrap().unwrap();
        assert_eq!(log.take(), expected, "{fails}");
        assert_eq!(node.processes().count(), 0, "{fails}");

        // The node can be used again, by hand and by another run.
        let by_hand =
            node.start(Supervisor::one_for_one("by hand").child(Worker::child(("hand", log.clone(), false))));
        let by_hand = by_hand.await.unwrap();
        let running = tokio::spawn(all(&node, three_applications(&log)).run());
        log.wait_for("other up").await;
        assert!(!node.is_stopping() && node.shut_down());
        running.await.unwrap().unwrap();
        assert!(node.is_alive(by_hand));
    }
}

#[tokio::test]
async fn l4_shut_down_from_within_stops_the_program_in_order_and_is_idempotent() {
    let (node, log) = (Node::new("test"), Log::default());
    assert!(!node.can_shut_down() && !node.shut_down(), "it is not run by `run`");
    for hangs in [false, true] {
        let shop = TestApplication { name: "shop", hangs, log: log.clone(), ..TestApplication::default() };
        let running = tokio::spawn(Applications::new(&node).add(shop).run());
        log.wait_for("shop up").await;
        assert!(node.can_shut_down() && !node.is_stopping() && node.shut_down());
        log.wait_for("shop down").await;
        assert!(node.is_stopping());
        if hangs {
            assert!(node.shut_down(), "it is run by `run`");
            for _ in 0..100 {
                tokio::task::yield_now().await;
            }
            assert!(!running.is_finished(), "it was told twice, and does not wait any more");
        } else {
            running.await.unwrap().unwrap();
        }
        log.take();
    }
}

#[test]
fn l1_an_error_returned_by_main_is_printed_readably() {
    let reason = throng_runtime::StartError::Invalid("two children have the id \"till\"".into());
    let error = RunError::Start(ApplicationError::Start { name: "shop".into(), reason });
    let words = "application \"shop\" failed to start: invalid child specification: \
        two children have the id \"till\"";
    // As `fn main() -> Result<(), Box<dyn Error>>` does.
    assert_eq!(format!("Error: {:?}", Box::<dyn std::error::Error>::from(error)), format!("Error: {words}"));
}

#[tokio::test]
async fn code_after_the_start_runs_once_the_tree_has_started_and_its_end_stops_nothing() {
    const INNER: Name<Supervisor> = Name::new("inner");
    let node = Node::new("test");
    let tree = Supervisor::one_for_one("top").child(Supervisor::one_for_one("inner").name(INNER));
    let (sender, found) = tokio::sync::oneshot::channel();
    let run = node.run_with(tree, async { sender.send(node.whereis(INNER)).unwrap() });
    let (ran, ()) = tokio::join!(run, async {
        let inner = found.await.unwrap().unwrap();
        Supervisor::count_children(&inner).await.unwrap();
        assert!(!node.is_stopping() && node.shut_down());
    });
    ran.unwrap();
}

#[tokio::test]
async fn code_after_the_start_delays_neither_a_stop_nor_the_end_of_the_tree() {
    const TOP: Name<Supervisor> = Name::new("top");
    for is_killed in [false, true] {
        let node = Node::new("test");
        let run = node.run_with(Supervisor::one_for_one("top").name(TOP), async {
            if is_killed {
                node.exit(node.whereis(TOP).unwrap(), Exit::Kill);
            } else {
                node.shut_down();
            }
            std::future::pending().await
        });
        assert_eq!(run.await.is_err(), is_killed);
    }
}

#[tokio::test]
async fn code_after_the_start_does_not_run_if_the_start_fails() {
    let twin = || Supervisor::one_for_one("twin");
    let tree = Supervisor::one_for_one("top").child(twin()).child(twin());
    assert!(Node::new("test").run_with(tree, async { panic!("it runs") }).await.is_err());
}
