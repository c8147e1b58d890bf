//! Runs clippy for macOS on any system, on the workspace and on a new project.
//!
//! Clippy links nothing, so it needs only Rust's standard library for that target. The build scripts of C
//! libraries would need Apple's SDK, and `xtask/macos.toml` replaces them.

use std::{env, path::Path, process::Command};

use crate::{
    new_project::NewProject,
    plan::{Profile, build_programs},
    shell::Shell,
    summary::Outcome,
    workspace::{self, cargo},
};

const TARGET: &str = "aarch64-apple-darwin";

/// Names the folder with `cargo` and `rustc` of another toolchain, which has the target.
const TOOLCHAIN_VARIABLE: &str = "THRONG_MACOS_TOOLCHAIN";

/// Is skipped where the target is not installed.
pub(crate) fn run(shell: &mut Shell) -> Outcome {
    if !has_target() {
        let advice =
            format!("`rustup target add {TARGET}`, or name another toolchain in {TOOLCHAIN_VARIABLE}");
        return Outcome::Skipped(format!("no Rust for macOS: {advice}"));
    }
    if let (_, Err(why)) = shell.run(&mut cargo(&build_programs())) {
        return Outcome::failed(why);
    }
    let throng = workspace::program(Profile::Test, "throng");
    match NewProject::create(shell, &throng, "--web --cluster --database") {
        Ok(project) => {
            // The benchmarks run only on Linux.
            shell.run_all([
                clippy(&workspace::root(), &["throng-bench", "throng-api-bench", "throng-chat-bench"]),
                clippy(project.folder(), &[]),
            ])
        }
        Err(why) => Outcome::failed(why),
    }
}

fn has_target() -> bool {
    let printed = toolchain_command("rustc").args(["--print", "target-libdir", "--target", TARGET]).output();
    printed.is_ok_and(|printed| Path::new(String::from_utf8_lossy(&printed.stdout).trim()).is_dir())
}

fn clippy(folder: &Path, excluded: &[&str]) -> Command {
    let mut command = toolchain_command("cargo-clippy");
    command.args([
        "clippy",
        "--workspace",
        "--all-features",
        "--all-targets",
        "--keep-going",
        "--target",
        TARGET,
    ]);
    command.args(excluded.iter().flat_map(|package| ["--exclude", package]));
    command.arg("--config").arg(workspace::root().join("xtask/macos.toml")).args(["--", "-D", "warnings"]);
    command.current_dir(folder).env("CARGO_TARGET_DIR", workspace::target().join("macos"));
    command
}

fn toolchain_command(program: &str) -> Command {
    let mut command = Command::new(program);
    if let Some(mut path) = env::var_os(TOOLCHAIN_VARIABLE) {
        path.push(":");
        path.push(env::var_os("PATH").unwrap_or_default());
        // rustup sets these for the toolchain that runs this program.
        command.env("PATH", path).env_remove("CARGO").env_remove("RUSTUP_TOOLCHAIN");
    }
    command
}
