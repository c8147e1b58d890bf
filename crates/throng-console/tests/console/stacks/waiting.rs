//! The stacks of processes that wait (Y4).

use std::{future::pending, sync::Arc};

use throng_observer::Observer;
use throng_runtime::{Address, Bounds, Exit, GenServer, Name, Node, Overflow, Pid};
use tokio::sync::{Mutex, Notify, mpsc, oneshot};

use super::{Ping, Work, Worker, begin, functions, stack_when, worker};

const AWAITS: &str = "waits in its code";

async fn outer(lock: Arc<Mutex<()>>) {
    middle(lock).await;
}

async fn middle(lock: Arc<Mutex<()>>) {
    inner(lock).await;
}

async fn inner(lock: Arc<Mutex<()>>) {
    drop(lock.lock().await);
}

async fn next_order(mut orders: mpsc::Receiver<()>) {
    orders.recv().await;
}

async fn next_signal(signal: Arc<Notify>) {
    signal.notified().await;
}

async fn ask(callee: impl Address<Worker>) {
    callee.call(Ping).timeout(10 * throng_test_support::HANG).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn y4_a_process_that_waits_for_a_lock_shows_its_awaits_and_gets_the_lock_afterwards() {
    let node = Node::new("test");
    let worker = worker(&node, "locker").await;
    let lock = Arc::new(Mutex::new(()));
    let held = lock.lock().await;
    begin(worker, outer(lock.clone())).await;
    for _ in 0..2 {
        let stack = stack_when(&node, worker, AWAITS).await;
        assert_eq!(functions(&stack), ["lock inner middle outer begin handle"]);
        assert!(stack.message.unwrap().ends_with("Work"));
    }
    drop(held);
    worker.call(Ping).await.unwrap();
    assert_eq!(stack_when(&node, worker, "waits for a message").await.stacks.len(), 0);
}

#[tokio::test]
async fn y4_each_branch_of_a_select_has_a_stack_and_still_wakes_the_process() {
    let node = Node::new("test");
    let worker = worker(&node, "selector").await;
    let (orders, received) = mpsc::channel(1);
    let either = async {
        tokio::select! {
            biased;
            () = next_order(received) => {}
            () = next_signal(Arc::default()) => {}
        }
    };
    begin(worker, either).await;
    let stacks = functions(&stack_when(&node, worker, AWAITS).await);
    let [channel, signal] = &stacks[..] else { panic!("{stacks:?}") };
    assert!(channel.starts_with("recv next_order ") && signal.contains(" next_signal "), "{stacks:?}");
    orders.send(()).await.unwrap();
    worker.call(Ping).await.unwrap();
}

#[tokio::test]
async fn y4_a_future_without_a_waker_has_the_name_of_its_message_and_a_note() {
    let node = Node::new("test");
    let worker = worker(&node, "sleeper").await;
    begin(worker, pending()).await;
    let stack = stack_when(&node, worker, AWAITS).await;
    assert!(stack.stacks.is_empty() && stack.message.unwrap().ends_with("Work"));
    assert!(stack.note.unwrap().starts_with("No stack was captured"));
    node.exit(worker, Exit::Kill);
    assert_eq!(Observer::new(&node).stack(worker.into()).await, None);
}

#[tokio::test]
async fn y4_a_process_that_is_no_server_shows_its_awaits() {
    let node = Node::new("test");
    let process = node.spawn(async |_| next_signal(Arc::default()).await);
    let stacks = functions(&stack_when(&node, process, AWAITS).await);
    assert!(stacks.len() == 1 && stacks[0].contains(" next_signal "), "{stacks:?}");
}

#[tokio::test]
async fn y4_calls_are_followed_to_their_cycle() {
    const SECOND: Name<Worker> = Name::new("second");
    let node = Node::new("test");
    let first = worker(&node, "first").await;
    let second = node.start(Worker::child(()).name(SECOND)).await.unwrap();
    let third = worker(&node, "third").await;
    let (go_on, goes_on) = oneshot::channel();
    let ask_later = async move {
        goes_on.await.unwrap();
        ask(second).await;
    };
    begin(third, ask_later).await;
    begin(second, ask(third)).await;
    begin(first, ask(node.via(SECOND))).await;

    let observer = Observer::new(&node);
    let chain = observer.stack(first.into()).await.unwrap();
    let callees = Vec::from_iter(chain.processes.iter().map(|process| process.callees.join(", ")));
    assert_eq!(callees, [format!("second {second}"), format!("third {third}"), String::new()]);
    assert_eq!(functions(&chain.processes[0]), ["ask begin handle"]);
    assert_eq!(chain.cycle, []);

    go_on.send(()).unwrap();
    let chain = observer.stack(first.into()).await.unwrap();
    assert_eq!(Vec::from_iter(chain.cycle.iter().map(|process| &*process.called)), ["second", "third"]);
}

#[tokio::test]
async fn y4_waiting_messages_are_counted_by_type_and_keep_their_order() {
    let node = Node::new("test");
    let unbounded = worker(&node, "unbounded").await;
    let bounds = Bounds::messages(100_000).on_overflow(Overflow::Refuse);
    let bounded = node.start(Worker::child(()).mailbox(bounds)).await.unwrap();
    for worker in [unbounded, bounded] {
        check_counts(&node, worker).await;
    }
}

async fn check_counts(node: &Node, worker: Pid<Worker>) {
    let signal = Arc::new(Notify::new());
    begin(worker, next_signal(signal.clone())).await;
    let (handled, mut order) = mpsc::unbounded_channel();
    for number in 0..6_000 {
        let handled = handled.clone();
        worker.cast(Work(Box::pin(async move { handled.send(number).unwrap() }))).unwrap();
        for _ in 0..3 {
            worker.cast(Ping).unwrap();
        }
    }
    let stack = stack_when(node, worker, AWAITS).await;
    let counts = Vec::from_iter(stack.messages.iter().map(|(name, count)| (&name[name.len() - 4..], *count)));
    assert_eq!((stack.queue, counts), (24_000, vec![("Ping", 7_500), ("Work", 2_500)]));
    signal.notify_one();
    for number in 0..6_000 {
        assert_eq!(order.recv().await, Some(number));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn y4_a_thousand_looks_lose_no_wake_up_and_change_no_result_while_processes_panic() {
    let node = Node::new("test");
    let workers = [worker(&node, "one").await, worker(&node, "other").await];
    let total = Arc::new(Mutex::new(0));
    let observer = Observer::new(&node);
    for _ in 0..250 {
        let calls =
            workers.map(|worker| worker.call(Work(Box::pin(add_one(total.clone())))).no_timeout().send());
        let signal = Arc::new(Notify::new());
        let woken = signal.clone();
        let doomed = node.spawn(async move |_| -> () {
            next_signal(woken).await;
            std::panic::resume_unwind(Box::new("planned"));
        });
        let looks = (
            observer.stack(doomed),
            observer.stack(doomed),
            workers.map(|worker| observer.stack(worker.id())),
        );
        let (first, second, [third, fourth]) = looks;
        let (_, _, _, third, fourth) =
            tokio::join!(first, async { signal.notify_one() }, second, third, fourth);
        assert!(third.is_some() && fourth.is_some());
        for call in calls {
            call.await.unwrap();
        }
    }
    assert_eq!(*total.lock().await, 500);
}

async fn add_one(total: Arc<Mutex<u32>>) {
    let mut total = total.lock().await;
    tokio::time::sleep(std::time::Duration::from_millis(1)).await;
    *total += 1;
}
