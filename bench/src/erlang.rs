//! Calls from 64 Erlang processes: to a Throng server, and to an Erlang server on a second node.
//!
//! The Erlang nodes are those of [`cluster`](crate::cluster). The Throng node runs in this program.

use std::{error::Error, fs, io::Write, os::unix::fs::OpenOptionsExt, process::ExitCode};

use serde::Deserialize;
use throng_erlang::{Atom, Erlang, ErlangOptions, ErlangServer, Methods};
use throng_runtime::{Ctx, GenServer, Handled, Handler, Init, Message, Node};
use tokio::runtime::Runtime;

use crate::{
    cluster::{Role, erlang},
    folder::Folder,
    program::Program,
    statistics::{Spread, human, target},
};

const HELP: &str = "\
Measures the calls per second from 64 processes of an Erlang node to a Throng server, and to an Erlang server on a
second node. Both connections are unencrypted, on loopback. Prints one Markdown table.

Usage: cargo xtask bench erlang [--rounds N]

  --rounds N    measurements of each server (7), in turn. Each takes 2 s";

const MUST: f64 = 1.0;
const GOAL: f64 = 2.0;

type Failure = Box<dyn Error>;

/// Carries out `bench erlang …`.
pub(crate) fn main(arguments: impl Iterator<Item = String>) -> ExitCode {
    let arguments = Vec::from_iter(arguments);
    let done = match Vec::from_iter(arguments.iter().map(String::as_str))[..] {
        [] => compare(7),
        ["--rounds", rounds] if let Ok(rounds @ 1..) = rounds.parse() => compare(rounds),
        ["--help" | "-h"] => {
            println!("{HELP}");
            Ok(())
        }
        _ => Err("the arguments are invalid; see `cargo xtask bench erlang --help`".into()),
    };
    done.inspect_err(|error| eprintln!("error: {error}")).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

fn compare(rounds: u32) -> Result<(), Failure> {
    let folder = Folder::create()?;
    let cookie = format!("{:032X}", rand::random::<u128>());
    fs::File::options()
        .write(true)
        .create_new(true)
        .mode(0o400)
        .open(folder.path().join(".erlang.cookie"))?
        .write_all(cookie.as_bytes())?;
    let (mut of_throng, mut of_erlang) = (Vec::new(), Vec::new());
    for round in 1..=rounds {
        eprintln!("round {round} of {rounds}");
        let runtime = Runtime::new()?;
        of_throng.push(calls_per_second(runtime.block_on(serve(&cookie))?, &folder)?);
        drop(runtime);
        let port = erlang::free_port()?;
        let _receiver = Program::start(erlang::command(Role::Receiver, port, &folder))?;
        of_erlang.push(calls_per_second(port, &folder)?);
    }
    let ratios = Vec::from_iter(of_throng.iter().zip(&of_erlang).map(|(throng, erlang)| throng / erlang));
    let spreads =
        [of_throng, of_erlang, ratios].map(|samples| Spread::of(&samples).expect("there was a round"));
    let [must, goal] = [MUST, GOAL].map(|figure| target(figure, spreads[2].median >= figure));
    let [throng, erlang, ratio] = spreads
        .map(|Spread { median, min, max }| format!("{} ({} to {})", human(median), human(min), human(max)));
    println!("| | Throng server | Erlang server | ratio | must | goal |\n|---|---|---|---|---|---|");
    println!("| calls from 64 Erlang callers, /s | {throng} | {erlang} | {ratio} | {must} | {goal} |");
    Ok(())
}

fn calls_per_second(port: u16, folder: &Folder) -> Result<f64, Failure> {
    let mut sender = Program::start(erlang::command(Role::Sender, port, folder))?;
    sender.ask("callers 200")?;
    let answer = sender.ask("callers 2000")?;
    let (calls, seconds) = answer.split_once(' ').ok_or("the Erlang node gave no result")?;
    Ok(calls.parse::<f64>()? / seconds.parse::<f64>()?)
}

/// Starts a Throng node in the place of the Erlang receiver, and returns its port.
async fn serve(cookie: &str) -> Result<u16, Failure> {
    let port = erlang::free_port()?;
    let options = ErlangOptions::new("receiver@127.0.0.1", cookie).with(|options| {
        options.listen = Some(([127, 0, 0, 1], port).into());
        options.peer_port = Some(port);
    });
    let node = Node::new("bench");
    let erlang = Erlang::new(&node, options)?;
    let counter = erlang.pid(node.start(Counter::child(())).await?);
    erlang.export("erlang", "whereis", move |_: (Atom,)| std::future::ready(counter.clone()));
    node.start(&erlang).await?;
    Ok(port)
}

struct Counter(u64);

#[derive(Deserialize)]
struct Total;

impl Message for Total {
    type Reply = u64;
}

impl GenServer for Counter {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Counter(0))
    }
}

impl Handler<Total> for Counter {
    async fn handle(&mut self, _: Total, _: &mut Ctx<Self>) -> Handled<Total> {
        Ok(self.0)
    }
}

impl ErlangServer for Counter {
    fn methods(methods: &mut Methods<Self>) {
        methods.add::<Total>("total");
    }
}
