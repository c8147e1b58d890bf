//! Requests to a supervisor from an `init` that it waits for, which must fail at once.

use std::{sync::Arc, time::Duration};

use throng_runtime::{
    ChildError, Ctx, DynamicSupervisor, GenServer, Handled, Handler, Init, Message, Name, Node,
    PartitionSupervisor, Supervisor,
};
use tokio::sync::mpsc;

const ROOMS: Name<DynamicSupervisor> = Name::new("rooms");
const TOP: Name<Supervisor> = Name::new("top");

struct Idle;

impl GenServer for Idle {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Idle)
    }
}

/// Sends a request to its supervisors from `init`, and again after it has started.
struct Requester(Args);

type Question = Arc<dyn Fn(Node) -> Answer + Send + Sync>;
type Answer = std::pin::Pin<Box<dyn Future<Output = Result<(), ChildError>> + Send>>;
type Args = (Question, mpsc::UnboundedSender<Result<(), ChildError>>);

struct AskAgain;

impl Message for AskAgain {
    type Reply = ();
}

impl GenServer for Requester {
    type Args = Args;

    async fn init(args: Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        args.1.send(args.0(ctx.node().clone()).await)?;
        ctx.continue_with(AskAgain);
        Ok(Requester(args))
    }
}

impl Handler<AskAgain> for Requester {
    async fn handle(&mut self, _: AskAgain, ctx: &mut Ctx<Self>) -> Handled<AskAgain> {
        self.0.1.send((self.0.0)(ctx.node().clone()).await)?;
        Ok(())
    }
}

fn question<F: Future<Output = Result<(), ChildError>> + Send + 'static>(
    ask: impl Fn(Node) -> F + Send + Sync + 'static,
) -> Question {
    Arc::new(move |node| Box::pin(ask(node)))
}

fn is_refused(answer: Result<(), ChildError>) -> bool {
    let error = answer.unwrap_err();
    error.to_string().contains("init")
}

/// On a paused clock the one-hour timeout fires as soon as the processes deadlock.
async fn answer(answers: &mut mpsc::UnboundedReceiver<Result<(), ChildError>>) -> Result<(), ChildError> {
    let answer = tokio::time::timeout(Duration::from_secs(3_600), answers.recv()).await;
    answer.expect("they wait for each other").unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_request_from_init_to_the_childs_dynamic_supervisor_fails() {
    let questions: [Question; 4] = [
        question(|node| async move {
            DynamicSupervisor::start_child(&node.via(ROOMS), Idle::child(())).await.map(drop)
        }),
        question(|node| async move {
            let rooms = node.whereis(ROOMS).unwrap();
            DynamicSupervisor::start_child(&rooms, Idle::child(())).await.map(drop)
        }),
        question(|node| async move { DynamicSupervisor::which_children(&node.via(ROOMS)).await.map(drop) }),
        question(|node| async move { DynamicSupervisor::count_children(&node.via(ROOMS)).await.map(drop) }),
    ];
    for question in questions {
        let node = Node::new("test");
        let rooms = node.start(DynamicSupervisor::new("rooms").name(ROOMS)).await.unwrap();
        let (tell, mut answers) = mpsc::unbounded_channel();
        let start = tokio::spawn(async move {
            DynamicSupervisor::start_child(&rooms, Requester::child((question, tell))).await.map(drop)
        });
        assert!(is_refused(answer(&mut answers).await));
        start.await.unwrap().unwrap();
        // In a message of its own it may ask.
        answer(&mut answers).await.unwrap();
    }
}

/// The top supervisor waits for the inner supervisor, which waits for the child.
#[tokio::test(start_paused = true)]
async fn a_request_from_init_to_an_ancestor_supervisor_fails() {
    let questions: [Question; 3] = [
        question(
            |node| async move { Supervisor::start_child(&node.via(TOP), Idle::child(())).await.map(drop) },
        ),
        question(|node| async move { Supervisor::terminate_child(&node.via(TOP), "x").await }),
        question(|node| async move { Supervisor::count_children(&node.via(TOP)).await.map(drop) }),
    ];
    for question in questions {
        let node = Node::new("test");
        let (tell, mut answers) = mpsc::unbounded_channel();
        let inner = Supervisor::one_for_one("inner").child(Requester::child((question, tell)));
        let tree = Supervisor::one_for_one("top").name(TOP).child(Idle::child(()).id("x")).child(inner);
        let start = tokio::spawn({
            let node = node.clone();
            async move { node.start(tree).await.map(drop) }
        });
        assert!(is_refused(answer(&mut answers).await));
        start.await.unwrap().unwrap();
        answer(&mut answers).await.unwrap();
    }
}

/// Another supervisor of the same tree, which does not wait for this `init`, can be asked.
#[tokio::test(start_paused = true)]
async fn a_child_may_ask_a_supervisor_that_does_not_wait_for_it() {
    let node = Node::new("test");
    let ask = question(|node| async move {
        DynamicSupervisor::start_child(&node.via(ROOMS), Idle::child(())).await.map(drop)
    });
    let (tell, mut answers) = mpsc::unbounded_channel();
    let tree = Supervisor::one_for_one("top")
        .child(DynamicSupervisor::new("rooms").name(ROOMS))
        .child(Requester::child((ask, tell)));
    node.start(tree).await.unwrap();
    answer(&mut answers).await.unwrap();
    answer(&mut answers).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_request_from_init_fails_only_for_the_childs_own_partition() {
    let node = Node::new("test");
    let rooms = PartitionSupervisor::of("rooms", DynamicSupervisor::new("rooms")).partitions(2);
    node.start(&rooms).await.unwrap();
    for (asked, is_its_own) in [(0_u32, true), (1, false)] {
        let partitions = rooms.clone();
        let ask = question(move |_| {
            let partition = partitions.via(&asked);
            async move { DynamicSupervisor::start_child(&partition, Idle::child(())).await.map(drop) }
        });
        let (tell, mut answers) = mpsc::unbounded_channel();
        let own = rooms.via(&0_u32);
        let start = tokio::spawn(async move {
            DynamicSupervisor::start_child(&own, Requester::child((ask, tell))).await.map(drop)
        });
        let first = answer(&mut answers).await;
        if is_its_own {
            assert!(is_refused(first))
        } else {
            first.unwrap()
        }
        start.await.unwrap().unwrap();
        answer(&mut answers).await.unwrap();
    }
}
