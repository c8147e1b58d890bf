//! The command line of an application's program.

use std::{
    env,
    io::{self, IsTerminal},
    mem,
    net::TcpListener,
    process::ExitCode,
};

use listenfd::ListenFd;
use throng_jobs::__private::with_job_check;
use throng_runtime::Defaults;
use tokio::runtime::{Handle, Runtime};

use crate::{
    assembly::{Assembly, Plan},
    local_nodes,
    part::AppError,
    routes, serve, undeclared,
};

/// An application cannot have commands of these names. The other built-in commands give way to its own.
const RESERVED: [&str; 3] = ["check-config", "check-data", "help"];

pub(crate) fn run(plan: Plan) -> ExitCode {
    let Err(error) = run_in_runtime(plan) else { return ExitCode::SUCCESS };
    eprintln!("Error: {error}");
    ExitCode::FAILURE
}

pub(crate) fn exists(plan: &Plan, name: &str) -> bool {
    RESERVED.contains(&name) || is_own(plan, name)
}

fn is_own(plan: &Plan, name: &str) -> bool {
    plan.commands.iter().any(|command| command.name == name)
}

fn run_in_runtime(plan: Plan) -> Result<(), AppError> {
    if Handle::try_current().is_ok() {
        return Err("`App::run` starts tokio itself: remove `#[tokio::main]` and `async` from `main`".into());
    }
    let arguments = env::args_os().skip(1).map(|word| word.into_string());
    let arguments =
        Result::from_iter(arguments).map_err(|word| format!("the argument {word:?} is not UTF-8"))?;
    // This changes the environment, so it has to happen before any thread starts.
    let systemd_socket = ListenFd::from_env().take_tcp_listener(0)?;
    Runtime::new()?.block_on(dispatch(plan, arguments, systemd_socket))
}

async fn dispatch(
    mut plan: Plan,
    arguments: Vec<String>,
    socket: Option<TcpListener>,
) -> Result<(), AppError> {
    match Vec::from_iter(arguments.iter().map(String::as_str))[..] {
        [] => serve::run(plan, socket).await?,
        ["help"] | [.., "--help" | "-h"] => println!("{}", usage(&plan)),
        ["check-config"] => {
            plan.assemble_for_check()?.check_queries()?;
            println!("The settings are valid.");
        }
        ["check-data"] => return Err(format!("`check-data` needs a file\n\n{}", usage(&plan)).into()),
        ["check-data", file] => check_data(plan, file)?,
        [name, ..] if is_own(&plan, name) => {
            plan.arguments.clone_from(&arguments);
            serve::run(plan, None).await?;
        }
        ["openapi"] if let Some(document) = plan.openapi() => print!("{}", document()),
        ["routes"] => print!("{}", list_routes(plan)?),
        ["version" | "--version" | "-V"] => println!("{}", version(&plan)),
        #[cfg(feature = "sql")]
        ["migrate"] if let Some(migrations) = plan.migrations.take() => {
            crate::database::migrate(&migrations, &plan.load_settings()?).await?;
        }
        ["--cluster"] => return Err("`--cluster` needs the number of nodes, as in `--cluster 3`".into()),
        ["--cluster", count] => local_nodes::run(plan, count).await?,
        [flag] if let Some(count) = flag.strip_prefix("--cluster=") => local_nodes::run(plan, count).await?,
        _ => return Err(format!("unknown command {:?}\n\n{}", arguments.join(" "), usage(&plan)).into()),
    }
    Ok(())
}

/// It uses the settings of tests, so that it needs no secrets.
fn assemble_without_secrets(plan: Plan, command: &str) -> Result<Assembly, AppError> {
    let assembly = plan.with_test_settings().assemble_for_check();
    Ok(assembly.map_err(|error| format!("`{command}` uses the mode `test`, without variables: {error}"))?)
}

fn list_routes(mut plan: Plan) -> Result<String, AppError> {
    if !plan.shape.has_listener {
        return Err("the application has no routes, because of `.without_listener()`".into());
    }
    let views = mem::take(&mut plan.views);
    let router = assemble_without_secrets(plan, "routes")?.endpoint.router();
    Ok(routes::table(&router, &views).ok_or("cannot list the routes of this version of axum")?)
}

fn version(plan: &Plan) -> String {
    let (name, throng) = (plan.name, env!("CARGO_PKG_VERSION"));
    match plan.version {
        Some(version) => format!("{name} {version} (Throng {throng})"),
        None => format!("{name} (Throng {throng})"),
    }
}

fn check_data(plan: Plan, file: &str) -> Result<(), AppError> {
    let (is_strict, ignored) = (plan.defaults >= Defaults::V0_1_5, plan.ignored.clone());
    let assembly = assemble_without_secrets(plan, "check-data")?;
    let report = with_job_check(assembly.schema.clone()).check_backup_with_progress(file, |read| {
        if io::stderr().is_terminal() {
            eprint!("{} MiB\r", read.bytes >> 20);
        }
    })?;
    println!("{report}");
    let undeclared = report.undeclared.iter().filter(|name| !ignored.contains(&name.as_str()));
    let advice = String::from_iter(undeclared.map(|name| format!("\n  {}", undeclared::advice(name))));
    if !report.problems.is_empty() || (!report.is_ok() && report.undeclared.is_empty()) {
        return Err(format!("this program cannot read some of the data{advice}").into());
    }
    #[cfg(feature = "mirror")]
    crate::mirror::check_data(&assembly, file, is_strict)?;
    if !advice.is_empty() {
        let problem = format!("this program would never reach some of the data{advice}");
        if is_strict || !report.is_ok() {
            return Err(problem.into());
        }
        eprintln!("Warning: {problem}");
    }
    Ok(())
}

/// The built-in commands that apply to this application.
fn built_in(plan: &Plan) -> Vec<(&'static str, &'static str)> {
    let mut commands = vec![("check-config", "Lists all mistakes in the settings")];
    if plan.shape.has_store {
        let about = "Lists what this program cannot read in a file of `throng store backup`";
        commands.push(("check-data FILE", about));
    }
    #[cfg(feature = "sql")]
    if plan.migrations.is_some() {
        commands.push(("migrate", "Brings the tables of the database up to date"));
    }
    if plan.openapi().is_some() {
        commands.push(("openapi", "Prints the OpenAPI document of its API"));
    }
    if plan.shape.has_listener {
        commands.push(("routes", "Lists the paths that it serves"));
    }
    commands.push(("version", "Prints its version, and that of Throng"));
    commands.push(("help", "Prints this text"));
    commands.retain(|(name, _)| !is_own(plan, name));
    commands
}

fn usage(plan: &Plan) -> String {
    let mut usage = format!("Usage: {} [COMMAND]\n\n", plan.name);
    usage += "Without a command, it runs until SIGTERM or Ctrl-C.\n\nCommands:";
    let own = plan.commands.iter().map(|command| (command.name, command.about));
    for (name, about) in own.chain(built_in(plan)) {
        usage += &format!("\n  {name:<16} {about}");
    }
    if plan.shape.has_store {
        usage += "\n\nOptions:\n  --cluster N      Runs N nodes on this machine, in development";
    }
    usage
}
