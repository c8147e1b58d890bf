//! `#[server]`: tests the generated code, under every lint that a user may enable.
#![deny(missing_docs, missing_debug_implementations, unreachable_pub, unused, clippy::all, clippy::pedantic)]
#![allow(
    clippy::missing_errors_doc,
    clippy::must_use_candidate,
    clippy::needless_pass_by_value,
    clippy::unused_async,
    clippy::unused_self,
    reason = "of the methods as they are written here: none of it is about what is made of them"
)]

use std::time::Duration;

use throng::{CallError, Halt, multi_call, prelude::*};

/// What an account has.
#[derive(Debug)]
pub struct Account {
    balance: u64,
    log: Vec<&'static str>,
}

/// Too little was there.
#[derive(Debug, PartialEq, Eq)]
pub struct Overdrawn(pub u64);

impl GenServer for Account {
    type Args = u64;

    async fn init(balance: u64, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Account { balance, log: Vec::new() })
    }
}

#[server]
impl Account {
    /// Takes something off the balance; what is left.
    #[call]
    pub async fn withdraw(&mut self, amount: u64) -> Result<u64, Overdrawn> {
        self.balance = self.left(amount)?;
        Ok(self.balance)
    }

    #[call(derive(Clone, Debug), message = ReadBalance)]
    #[doc = "What is there."]
    pub fn balance(&self) -> u64 {
        self.balance
    }

    /// Counts what a sum in words says; words that are no number end the account.
    #[call]
    pub fn deposit(&mut self, sum: String, note: &'static str) -> Result<u64, Halt> {
        self.balance += sum.parse::<u64>()?;
        self.log.push(note);
        Ok(self.balance)
    }

    /// Says nothing, in its own time.
    #[call]
    pub async fn audit(&mut self) {
        self.log.push("audited");
    }

    /// What was noted.
    #[call]
    pub async fn notes(&mut self, _ctx: &mut Ctx<Self>, mut first: usize) -> Vec<&'static str> {
        first += 1;
        self.log.iter().copied().skip(first - 1).collect()
    }

    /// Ends the account.
    #[cast]
    pub fn close(&mut self, reason: Exit, ctx: &mut Ctx<Self>) {
        ctx.stop(reason);
    }

    /// A note, unless there are too many.
    #[cast]
    pub async fn note(&mut self, words: &'static str) -> Result<(), Halt> {
        if self.log.len() > 100 {
            return Err(Exit::other("too many notes").into());
        }
        self.log.push(words);
        Ok(())
    }

    fn left(&self, amount: u64) -> Result<u64, Overdrawn> {
        self.balance.checked_sub(amount).ok_or_else(|| Overdrawn(amount - self.balance))
    }
}

/// A handler written by hand beside those of the block.
struct Double;

impl Message for Double {
    type Reply = ();
}

impl Handler<Double> for Account {
    async fn handle(&mut self, _: Double, _: &mut Ctx<Self>) -> Handled<Double> {
        self.balance *= 2;
        Ok(())
    }
}

async fn account(node: &Node) -> Pid<Account> {
    node.start(Account::child(100)).await.unwrap()
}

#[tokio::test]
async fn the_generated_client_calls_the_methods() {
    let node = Node::new("test");
    let account = account(&node).await;
    assert_eq!(account.withdraw(30).await.unwrap(), Ok(70));
    assert_eq!(account.withdraw(90).await.unwrap(), Err(Overdrawn(20)));
    assert_eq!(account.deposit("5".into(), "found").timeout(Duration::from_secs(1)).await.unwrap(), 75);
    account.cast(Double).unwrap();
    assert_eq!(account.balance().await.unwrap(), 150);
    account.note("noted").unwrap();
    account.audit().await.unwrap();
    assert_eq!(account.notes(1).await.unwrap(), ["noted", "audited"]);
}

#[tokio::test]
async fn every_address_is_a_client() {
    const NAME: Name<Account> = Name::new("account");
    async fn look(account: &impl AccountClient) -> Result<u64, CallError> {
        account.balance().await
    }
    let node = Node::new("test");
    let account = node.start(Account::child(1).name(NAME)).await.unwrap();
    assert_eq!((look(&account).await.unwrap(), look(&node.via(NAME)).await.unwrap()), (1, 1));
}

#[tokio::test]
async fn generated_messages_are_ordinary_messages() {
    let node = Node::new("test");
    let accounts = [account(&node).await, account(&node).await];
    assert_eq!(multi_call(&accounts, ReadBalance).await.replies.len(), 2);
    assert_eq!(accounts[0].call(Withdraw { amount: 1 }).await.unwrap(), Ok(99));
}

#[tokio::test]
async fn an_error_that_may_halt_ends_the_server_and_a_cast_can_too() {
    let node = Node::new("test");
    let first = account(&node).await;
    let error = first.deposit("many".into(), "never").await.unwrap_err();
    assert!(matches!(&error, CallError::Exited { .. }), "{error}");
    assert!(!node.is_alive(first));
    let second = account(&node).await;
    second.close(Exit::Shutdown).unwrap();
    assert!(node.wait(second).await.is_clean());
}

mod teller {
    use throng::prelude::*;

    pub(super) struct Teller;

    impl GenServer for Teller {
        type Args = ();

        async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
            Ok(Teller)
        }
    }

    #[server]
    impl Teller {
        #[cast]
        fn take_break(&mut self) {}

        #[call]
        pub(super) fn greet(&self, name: String) -> String {
            format!("Good day, {name}.")
        }
    }

    #[server(client = Back)]
    impl Teller {
        #[call]
        fn vault(&self) -> u64 {
            42
        }
    }

    pub(super) async fn peek(teller: Pid<Teller>) -> u64 {
        teller.take_break().unwrap();
        teller.vault().await.unwrap()
    }
}

#[tokio::test]
async fn visibility_is_that_of_the_methods_and_a_type_may_have_two_blocks() {
    use teller::TellerClient;
    let node = Node::new("test");
    let teller = node.start(teller::Teller::child(())).await.unwrap();
    assert_eq!(teller.greet("Ada".into()).await.unwrap(), "Good day, Ada.");
    assert_eq!(teller::peek(teller).await, 42);
}

#[tokio::test]
async fn two_endpoints_on_one_address_are_told_to_have_ids() {
    let (node, pubsub) = (Node::new("test"), PubSub::new());
    let on_port = |port| Endpoint::builder(&node, &pubsub).build().unwrap().listen(([127, 0, 0, 1], port));
    let tree = Supervisor::one_for_one("tree").child(on_port(4000)).child(on_port(4000));
    let error = node.start(tree).await.unwrap_err().to_string();
    assert!(error.contains("two children have the id") && error.contains("`.id(…)`"), "{error}");
    let tree =
        Supervisor::one_for_one("tree").child(on_port(0).id("public")).child(on_port(0).id("internal"));
    node.start(tree).await.unwrap();
}

/// Messages whose type the compiler infers, as that of `value.into()` from the only handler of a server.
#[allow(clippy::default_trait_access, reason = "the type is what is inferred")]
mod inferred {
    use std::time::Duration;

    use throng::prelude::*;

    #[derive(Clone, Copy, Debug, Default, throng::Message)]
    #[message(reply = u64)]
    struct Add(u64);

    #[derive(Clone, Debug, Default, throng::Message)]
    struct Note;

    impl From<u64> for Add {
        fn from(n: u64) -> Self {
            Self(n)
        }
    }

    impl From<u64> for Note {
        fn from(_: u64) -> Self {
            Self
        }
    }

    struct Sum(u64);

    impl GenServer for Sum {
        type Args = ();

        async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
            Ok(Self(0))
        }
    }

    impl Handler<Add> for Sum {
        async fn handle(&mut self, Add(n): Add, _: &mut Ctx<Self>) -> Handled<Add> {
            self.0 += n;
            Ok(self.0)
        }
    }

    /// Has two handlers.
    struct Both;

    impl GenServer for Both {
        type Args = ();

        async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
            Ok(Self)
        }
    }

    impl Handler<Add> for Both {
        async fn handle(&mut self, Add(n): Add, _: &mut Ctx<Self>) -> Handled<Add> {
            Ok(n)
        }
    }

    impl Handler<Note> for Both {
        async fn handle(&mut self, _: Note, _: &mut Ctx<Self>) -> Handled<Note> {
            Ok(())
        }
    }

    struct Notes;

    impl GenServer for Notes {
        type Args = ();

        async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
            Ok(Self)
        }
    }

    impl Handler<Note> for Notes {
        async fn handle(&mut self, _: Note, _: &mut Ctx<Self>) -> Handled<Note> {
            Ok(())
        }
    }

    #[tokio::test]
    async fn the_message_type_is_inferred_from_the_only_handler() {
        let node = Node::new("test");
        let sum = node.start(Sum::child(())).await.unwrap();
        assert_eq!(sum.call(1.into()).await.unwrap(), 1);
        assert_eq!(sum.call(Default::default()).await.unwrap(), 1);
        assert_eq!(sum.call(1.into()).timeout(Duration::from_secs(5)).await.unwrap(), 2);
        assert_eq!(sum.call(1.into()).no_timeout().send().await.unwrap(), 3);
        assert_eq!(sum.call_retry(1.into(), Duration::from_secs(5)).await.unwrap(), 4);
        let (one, other) = tokio::join!(sum.call(1.into()), sum.call(Default::default()));
        assert_eq!((one.unwrap(), other.unwrap()), (5, 5));
        let late = tokio::time::timeout(Duration::from_secs(5), sum.call(1.into())).await;
        assert_eq!(late.unwrap().unwrap(), 6);
        let calls = (0..3).map(|n| sum.call(n.into()).send());
        assert_eq!(futures_util::future::join_all(calls).await.len(), 3);
        assert_eq!(tokio::spawn(sum.call(1.into()).send()).await.unwrap().unwrap(), 10);

        let notes = node.start(Notes::child(())).await.unwrap();
        notes.cast(1.into()).unwrap();
        notes.cast(Default::default()).unwrap();
        notes.send(1.into()).await.unwrap();
    }

    #[tokio::test]
    async fn the_message_type_is_inferred_from_a_use_after_the_call() {
        let node = Node::new("test");
        let both = node.start(Both::child(())).await.unwrap();
        let message = Default::default();
        let answer = both.call(message).await;
        let Add(n) = message;
        assert_eq!(answer.unwrap(), n);
    }
}

/// Errors that become exit reasons, by themselves or by the application's own conversions.
mod reasons {
    use std::{error::Error, num::ParseIntError};

    use throng::prelude::*;

    type Boxed = Box<dyn Error + Send + Sync>;

    /// As applications have them: no `Error` itself, with conversions of its own.
    struct AppError(Boxed);

    impl From<AppError> for Exit {
        fn from(AppError(error): AppError) -> Self {
            Self::boxed(error)
        }
    }

    impl From<AppError> for Halt {
        fn from(error: AppError) -> Self {
            Self::Stop(error.into())
        }
    }

    impl From<AppError> for InitError {
        fn from(error: AppError) -> Self {
            Self::Stop(error.into())
        }
    }

    impl From<AppError> for JoinError {
        fn from(error: AppError) -> Self {
            Self::Crashed(error.into())
        }
    }

    /// What `?` makes of errors of several kinds.
    fn converted<R>(kind: &str) -> Result<(), R>
    where
        R: From<ParseIntError> + From<AppError> + From<Exit>,
    {
        match kind {
            "typed" => drop("many".parse::<u64>()?),
            "own" => Err(AppError("out of paper".into()))?,
            "boxed" => Err(Exit::boxed(Boxed::from("out of paper")))?,
            "in words" => Err(Exit::boxed(String::from("out of paper")))?,
            _ => Err(Exit::other("out of paper"))?,
        }
        Ok(())
    }

    #[test]
    fn errors_of_every_kind_become_reasons_in_handlers_starts_and_joins() {
        for kind in ["typed", "own", "boxed", "in words", "words"] {
            let exit = converted::<Exit>(kind).unwrap_err();
            let Err(Halt::Stop(halt)) = converted(kind) else { panic!("{kind}") };
            let Err(InitError::Stop(init)) = converted(kind) else { panic!("{kind}") };
            let Err(JoinError::Crashed(join)) = converted(kind) else { panic!("{kind}") };
            for reason in [&halt, &init, &join] {
                assert_eq!(reason.to_string(), exit.to_string(), "{kind}");
            }
        }
    }
}
