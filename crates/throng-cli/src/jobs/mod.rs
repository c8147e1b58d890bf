//! `throng jobs`: shows and controls the jobs of a store, through a console or in its folder (H30).

mod command;
mod details;
mod limits;
mod text;

use std::{error::Error, path::Path, time::SystemTime};

use throng_console::{Client, ClientError, JobsRequest, Reply, Request, StoreRequest, node_of_jobs};
use throng_jobs::__private::hide_secrets;
use throng_web::{__private::hides_all, telemetry::Filter};

use self::command::JobsCommand;
pub(crate) use self::command::{EXAMPLES, JobsArgs};
use crate::{
    cli::Cli,
    sanitize,
    store::{FOLDER_HINT, UNKNOWN_REQUEST, confirmation, folder, is_database_url, output::Output, runtime},
    target,
};

const NO_JOBS: &str = "the program does not have this command: it was built without the feature `jobs` of \
    `throng`, or with an earlier release; rebuild it, or choose another node with `--node`";
const MISPLACED_URL: &str = "expected a folder or store name, but got a PostgreSQL URL; leave it out to ask \
    a running program that has its store in that database";
const FOLDER_CONFLICT: &str =
    "`--folder` opens a store directly, so it cannot be used with `--node`, `--socket` or `--store`";

pub(crate) fn run(cli: &Cli, args: &JobsArgs) -> Result<(), Box<dyn Error>> {
    check_options(cli, args)?;
    let request = args.command.request()?;
    if let JobsRequest::ChangeAll { filter, change } = &request
        && !args.command.is_confirmed()
    {
        confirmation::confirm(&text::question(filter, args.command.key(), *change), "no job was changed")?;
    }
    let request = StoreRequest::Jobs(match args.command.key() {
        Some(key) => JobsRequest::ByKey { key: key.to_owned(), request: Box::new(request) },
        None => request,
    });
    let mut output = Output::new(cli.json, false);
    match &args.folder {
        Some(path) => runtime()?.block_on(folder::with_store(path, &mut output, async |store, output| {
            folder::take_replies(store, request, |reply| print(reply, args, output)).await
        })),
        None => ask_console(cli, args, request, &mut output),
    }
}

fn check_options(cli: &Cli, args: &JobsArgs) -> Result<(), &'static str> {
    let names = [args.folder.as_deref().and_then(Path::to_str), args.store.as_deref()];
    if names.into_iter().flatten().any(is_database_url) {
        return Err(MISPLACED_URL);
    }
    let asks_program = cli.node.is_some() || cli.socket.is_some() || args.store.is_some();
    if asks_program && args.folder.is_some() { Err(FOLDER_CONFLICT) } else { Ok(()) }
}

fn ask_console(
    cli: &Cli,
    args: &JobsArgs,
    request: StoreRequest,
    output: &mut Output,
) -> Result<(), Box<dyn Error>> {
    let mut client = connect(cli, args).map_err(|error| format!("{error}\n{FOLDER_HINT}"))?;
    let mut reply = client.ask(&Request::Store { store: args.store.clone(), request }).map_err(explain)?;
    while reply != Reply::Done {
        print(reply, args, output)?;
        reply = client.next_reply().map_err(sanitize::error)?;
    }
    Ok(())
}

fn connect(cli: &Cli, args: &JobsArgs) -> Result<Client, String> {
    let socket = target::choose_for_store(cli, |nodes| node_of_jobs(nodes, args.store.as_deref()))?;
    Client::connect(&socket).map_err(sanitize::error)
}

fn print(mut reply: Reply, args: &JobsArgs, output: &mut Output) -> Result<(), Box<dyn Error>> {
    if let (Reply::Job(details), JobsCommand::Show { secrets: false, .. }) = (&mut reply, &args.command) {
        let filter = Filter::default();
        hide_secrets(details, |name| hides_all(&filter, name), |value| filter.apply(value));
    }
    match &reply {
        Reply::Progress(info) => output.progress_after_a_second(&text::progress(info.entries)),
        _ => output.result(&serde_json::to_string(&reply)?, || text::reply(&reply, SystemTime::now()))?,
    }
    Ok(())
}

fn explain(error: ClientError) -> String {
    match error {
        ClientError::Refused(why) if why.starts_with(UNKNOWN_REQUEST) => NO_JOBS.to_owned(),
        error => sanitize::error(error),
    }
}
