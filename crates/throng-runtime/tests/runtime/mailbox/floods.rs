//! Many messages to one server, one by one and with `send_all`.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering::Relaxed},
};

use throng_runtime::{
    Address, Bounds, CastError, Ctx, Exit, GenServer, Handled, Handler, Init, Message, Name, Node, Pid,
};
use tokio::task::yield_now;

/// Notes each message, with the number of those that were sent after it by then.
struct Recorder {
    sent: Arc<AtomicUsize>,
    seen: Vec<Record>,
}

#[derive(Clone, Copy)]
struct Record {
    sender: usize,
    number: usize,
    backlog: usize,
}

#[derive(Debug, PartialEq)]
struct Numbered(usize, usize);
impl Message for Numbered {
    type Reply = ();
}

struct Take;
impl Message for Take {
    type Reply = Vec<Record>;
}

impl GenServer for Recorder {
    type Args = Arc<AtomicUsize>;

    async fn init(sent: Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Recorder { sent, seen: Vec::new() })
    }
}

impl Handler<Numbered> for Recorder {
    async fn handle(&mut self, Numbered(sender, number): Numbered, _: &mut Ctx<Self>) -> Handled<Numbered> {
        // Some handlers wait, between others that do not.
        if number % 1_000 == 999 {
            yield_now().await;
        }
        self.seen.push(Record {
            sender,
            number,
            backlog: self.sent.load(Relaxed).saturating_sub(self.seen.len()),
        });
        Ok(())
    }
}

impl Handler<Take> for Recorder {
    async fn handle(&mut self, _: Take, _: &mut Ctx<Self>) -> Handled<Take> {
        Ok(std::mem::take(&mut self.seen))
    }
}

#[derive(Clone, Copy, Debug)]
enum SendMethod {
    Cast,
    Send,
    SendAll,
}

async fn send(to: Pid<Recorder>, method: SendMethod, messages: impl Iterator<Item = Numbered> + Send) {
    if let SendMethod::SendAll = method {
        return to.send_all(messages).await.unwrap();
    }
    for (count, message) in (1..).zip(messages) {
        if let SendMethod::Send = method {
            to.send(message).await.unwrap();
        } else {
            to.cast(message).unwrap();
            if count % 256 == 0 {
                yield_now().await;
            }
        }
    }
}

/// Floods a server, checks that each sender's messages arrive once and in order, and returns the backlogs.
async fn flood(method: SendMethod, senders: usize, each: usize, bounds: Option<Bounds>) -> Vec<usize> {
    let (node, sent) = (Node::new("test"), Arc::new(AtomicUsize::new(0)));
    let spec = bounds.into_iter().fold(Recorder::child(sent.clone()), |spec, bounds| spec.mailbox(bounds));
    let recorder = node.start(spec).await.unwrap();
    let start = |sender| {
        let sent = sent.clone();
        let messages = (0..each)
            .map(move |number| Numbered(sender, number))
            .inspect(move |_| _ = sent.fetch_add(1, Relaxed));
        node.spawn(move |_| send(recorder, method, messages))
    };
    for sender in Vec::from_iter((0..senders).map(start)) {
        node.wait(sender).await;
    }
    let (seen, mut next) = (recorder.call(Take).no_timeout().await.unwrap(), vec![0; senders]);
    for Record { sender, number, .. } in &seen {
        assert_eq!(std::mem::replace(&mut next[*sender], number + 1), *number, "{method:?}");
    }
    assert_eq!(next, vec![each; senders], "{method:?}");
    assert_eq!(node.process_info(recorder).unwrap().queue_len, 0);
    seen.iter().map(|record| record.backlog).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
async fn p1_floods_keep_per_sender_order_while_processes_change_threads() {
    for method in [SendMethod::Cast, SendMethod::Send, SendMethod::SendAll] {
        flood(method, 16, 10_001, None).await;
    }
}

#[tokio::test]
async fn p1_send_all_sends_any_number_of_messages_also_to_a_bounded_mailbox() {
    for each in [0, 1, 255, 256, 257, 512, 1_000] {
        flood(SendMethod::SendAll, 2, each, None).await;
        assert!(
            flood(SendMethod::SendAll, 2, each, Some(Bounds::messages(10)))
                .await
                .iter()
                .all(|backlog| *backlog <= 14)
        );
    }
}

#[tokio::test]
async fn send_all_returns_the_first_message_that_was_not_sent() {
    let node = Node::new("test");
    let recorder = node.start(Recorder::child(Arc::default())).await.unwrap();
    recorder.exit(Exit::Kill);
    node.wait(recorder).await;
    let messages = || (0..1_000).map(|number| Numbered(0, number));
    let by_name = node.via(Name::<Recorder>::new("absent")).send_all(messages()).await;
    for sent in [recorder.send_all(messages()).await, by_name] {
        assert!(matches!(sent, Err(CastError::NoProcess { message: Numbered(0, 0), .. })), "{sent:?}");
    }
}
