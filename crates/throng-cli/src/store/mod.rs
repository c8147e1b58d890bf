//! `throng store`: backs up, restores, inspects and repairs a store, through a console or in its folder.

mod command;
mod folder;
mod interrupts;
mod output;
mod recover;
mod restore;
mod text;
mod voters;

use std::error::Error;

use throng_console::{Client, ClientError, Reply, Request, StoreRequest};

use self::{command::StoreCommand, output::Output};
pub(crate) use self::{
    command::{EXAMPLES, StoreArgs},
    output::NotServing,
};
use crate::{cli::Cli, sanitize, target};

/// How released consoles refuse a request that they do not have.
const UNKNOWN_REQUEST: &str = "this node does not know that";

pub(crate) fn run(cli: &Cli, args: &StoreArgs) -> Result<(), Box<dyn Error>> {
    let mut output = Output::new(cli.json);
    let Some(folder) = &args.folder else {
        return ask_console(cli, args.store.clone(), args.command.request()?, &mut output);
    };
    if cli.node.is_some() || cli.socket.is_some() || args.store.is_some() {
        return Err(
            "`--folder` opens a store itself, so it does not go with `--node`, `--socket` or `--store`"
                .into(),
        );
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    match &args.command {
        StoreCommand::Restore { file } => {
            let restored = runtime.block_on(restore::run(file, folder, &mut output));
            // After an interruption, a thread may still wait for a pipe.
            runtime.shutdown_background();
            restored
        }
        StoreCommand::Recover { file } => runtime.block_on(recover::run(folder, file, &mut output)),
        command => runtime.block_on(folder::answer(folder, command.request()?, &mut output)),
    }
}

fn ask_console(
    cli: &Cli,
    store: Option<String>,
    request: StoreRequest,
    output: &mut Output,
) -> Result<(), Box<dyn Error>> {
    let hint =
        |error: String| format!("{error}\nFor the store of a program that does not run, use `--folder DIR`.");
    let socket = target::choose(cli).map_err(hint)?;
    let mut client = Client::connect(&socket).map_err(sanitize::error).map_err(hint)?;
    let mut reply = client.ask(&Request::Store { store, request }).map_err(explain)?;
    while reply != Reply::Done {
        output.reply(&reply)?;
        reply = client.next_reply().map_err(sanitize::error)?;
    }
    Ok(())
}

fn explain(error: ClientError) -> String {
    match error {
        ClientError::Refused(why) if why.starts_with(UNKNOWN_REQUEST) => {
            "the program was built with an earlier release of Throng, which does not have this command"
                .to_owned()
        }
        error => sanitize::error(error),
    }
}
