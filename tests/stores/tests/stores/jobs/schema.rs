//! Jobs in the lock file of types, and in the check of a backup (U52, U54).

use std::{marker::PhantomData, time::Duration};

use serde::{Deserialize, Serialize};
use throng::{
    Node,
    durable::{DataReport, Schema, Store},
    jobs::{testing::run_due_jobs, *},
};
use throng_schema::compare;

use crate::site::{Kind, Site};

const PACKED: Signal<String> = Signal::new("packed");

/// The job "order" of a program, with its arguments, result, version and queue.
#[derive(Serialize, Deserialize)]
#[serde(transparent)]
struct Order<A = String, R = String, const V: u32 = 2, const IS_MOVED: bool = false> {
    arguments: A,
    #[serde(skip)]
    result: PhantomData<R>,
}

impl<A: JobValue, R: JobValue + Default, const V: u32, const IS_MOVED: bool> Job
    for Order<A, R, V, IS_MOVED>
{
    const NAME: &str = "order";
    const QUEUE: &str = if IS_MOVED { "fast lane" } else { "default" };
    const VERSION: u32 = V;
    type Env = ();
    type Output = R;

    async fn run(self, _: &(), job: &JobCtx) -> JobResult<R> {
        job.on_failure("refund", Refund(17_u8)).await;
        job.step("ship-1", |_| async { Ok("secret".to_owned()) }).await?;
        job.step("ship-all", |_| async { Ok(true) }).await?;
        job.wait_for(&PACKED, Duration::from_secs(86_400)).await;
        Ok(R::default())
    }
}

#[derive(Serialize, Deserialize)]
struct Refund<T>(T);

impl<T: JobValue> Job for Refund<T> {
    const NAME: &str = "refund";
    type Env = ();
    type Output = ();

    async fn run(self, _: &(), _: &JobCtx) -> JobResult<()> {
        Ok(())
    }
}

#[derive(Serialize, Deserialize)]
struct Plain {
    id: u8,
}

#[derive(Serialize, Deserialize)]
struct Noted<T> {
    id: u8,
    note: T,
}

fn program<J: Job<Env = ()>>() -> Schema {
    let store = Store::in_memory(&Node::new("schema"));
    let _ = Worker::new(&store).job::<J>(());
    store.schema()
}

fn lock(schema: &Schema) -> String {
    compare(&schema.description(), None).unwrap().lock_text().to_owned()
}

/// The first text is the beginning of the report, with its verdict.
#[track_caller]
fn assert_change(old: &Schema, new: Schema, [verdict, advice]: [&str; 2]) {
    let changes = compare(&new.description(), Some(&lock(old))).unwrap();
    let text = changes.to_string();
    assert!(text.starts_with(verdict) && text.contains(advice), "{text}");
    assert!(compare(&new.description(), Some(changes.lock_text())).unwrap().is_unchanged());
}

fn problems(report: &DataReport) -> Vec<(&str, &str, u64)> {
    report.problems.iter().map(|found| (&*found.name, &*found.part, found.count)).collect()
}

#[tokio::test]
async fn u52_the_lock_file_has_a_job_with_its_named_signals_and_steps() {
    let schema = program::<Order>().signal::<Order>(&PACKED).step::<Order, u8>("ship-*");
    let expected = r#"
job order
  queue default
  version 2
  arguments: string
  result: string
  signal packed: string
  step "ship-*": u8
"#;
    let text = lock(&schema);
    assert!(text.ends_with(expected), "{text}");
    let error = compare(&schema.description(), Some(&text.replace("version 2", "version two"))).unwrap_err();
    assert!(error.to_string().contains("expected a number"), "{error}");
}

#[tokio::test]
async fn h27_a_change_that_would_block_jobs_is_unsafe() {
    let old = &program::<Order>();
    assert_change(old, program::<Order<u8>>(), ["UNSAFE", "a second type with a new `NAME`"]);
    assert_change(old, program::<Order<String, u8>>(), ["UNSAFE", "`result()` fails"]);
    assert_change(old, program::<Order<String, String, 2, true>>(), ["UNSAFE: the queue", "fast lane"]);
    assert_change(old, program::<Refund<u8>>(), [r#"UNSAFE: job "order" was removed"#, "throng jobs list"]);
    assert_change(old, old.clone().job::<Refund<u8>>(), [r#"safe: job "refund" was added"#, "rollback"]);

    let old = &program::<Order<Plain>>();
    assert_change(old, program::<Order<Noted<u8>>>(), ["UNSAFE", "Make the field an `Option`"]);
    assert_change(old, program::<Order<Noted<Option<u8>>>>(), ["safe", "Stored values lack the field"]);
}

#[tokio::test]
async fn h26_a_higher_version_keeps_new_arguments_from_old_nodes_and_a_lower_version_is_unsafe() {
    let old = &program::<Order<u8, u8, 9>>();
    assert_change(old, program::<Order<u8, u8, 8>>(), ["UNSAFE: the version was lowered", "Keep the higher"]);
    assert_change(old, program::<Order<u16, u8, 9>>(), ["UNSAFE", "old nodes cannot read"]);
    assert_change(old, program::<Order<u16, u8, 10>>(), ["safe", "After a rollback"]);
    assert_change(old, program::<Order<u8, u16, 10>>(), ["UNSAFE", r#"job "order", result"#]);
    assert_change(old, program::<Order<bool, u8, 10>>(), ["UNSAFE", "new nodes cannot read"]);
}

#[tokio::test]
async fn h26_steps_and_signals_may_be_added_and_removed_but_keep_their_names_and_types() {
    let plain = program::<Order>;
    let old = &plain().step::<Order, u8>("pay");
    assert_change(&plain(), old.clone(), ["safe: the step `pay` was added", "job.version()"]);
    assert_change(old, plain(), ["UNSAFE: the step `pay` was removed", "Keep the branch"]);
    let unversioned = program::<Refund<u8>>;
    let removal = ["safe: the step `pay` was removed", "do not use the name again"];
    assert_change(&unversioned().step::<Refund<u8>, u8>("pay"), unversioned(), removal);
    assert_change(old, plain().step::<Order, u8>("charge"), ["UNSAFE", "repeat a renamed step"]);
    assert_change(old, plain().step::<Order, bool>("pay"), ["UNSAFE", "Keep the old step"]);

    let old = &plain().signal::<Order>(&PACKED);
    assert_change(old, plain().signal::<Order>(&Signal::<u8>::new("packed")), ["UNSAFE", "both signals"]);
    assert_change(
        old,
        plain().signal::<Order>(&Signal::<String>::new("sent")),
        ["UNSAFE", "miss the signals"],
    );
}

#[tokio::test(start_paused = true)]
async fn u54_a_check_decodes_the_values_of_finished_suspended_and_new_jobs() {
    let site = Site::new(Kind::Memory).await;
    let store = &site.stores[0];
    let jobs = Jobs::new(store);
    let order = |repeats| -> Order { Order { arguments: "secret".repeat(repeats), result: PhantomData } };
    let finished = jobs.enqueue(order(1)).await.unwrap();
    finished.signal(&PACKED, "secret".into()).await.unwrap();
    jobs.enqueue(order(1_000)).await.unwrap();
    run_due_jobs(&Worker::new(store).job::<Order>(()).job::<Refund<u8>>(())).await.unwrap();
    jobs.enqueue(order(1)).await.unwrap().signal(&PACKED, "secret".into()).await.unwrap();
    inspect::pause(store, "default").await.unwrap();
    let file = site.folder.join("jobs.backup");
    store.backup(&file).await.unwrap();
    let check = |schema: Schema| schema.check_backup(&file).unwrap();

    let report = check(store.schema());
    assert!(report.is_ok(), "{report}");
    assert_eq!(Vec::from_iter(report.unknown_names.keys()), ["order/other signals", "order/other steps"]);
    let named = store.schema().signal::<Order>(&PACKED).step::<Order, String>("ship-*");
    let report = check(named.step::<Order, bool>("ship-all"));
    assert_eq!(report.to_string(), "12 value(s) were checked, and 0 cannot be read.");

    type Next = Order<u8, u8>;
    let next = program::<Refund<bool>>().signal::<Next>(&Signal::<u8>::new("packed"));
    let report = check(next.step::<Next, bool>("ship-*"));
    let expected = [
        ("order", "arguments", 3),
        ("order", "result", 1),
        ("order", "signal `packed`", 2),
        ("order", "step `ship-*`", 2),
        ("refund", "arguments", 2),
    ];
    assert_eq!(problems(&report), expected);
    assert_eq!(report.problems[1].keys, [finished.id()]);
    assert!(!report.to_string().contains("secret"), "{report}");

    for other in [program::<Order<String, String, 1>>(), program::<Order<String, String, 2, true>>()] {
        let report = check(other);
        assert_eq!(problems(&report), [("order", "unfinished job", 2)]);
        assert!(report.unknown_names.contains_key("refund"));
    }
    assert!(check(Schema::default()).unknown_names.contains_key("jobs"));
}
