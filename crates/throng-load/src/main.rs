//! `throng-load`: see its `--help`.

use std::{env, process::ExitCode};

fn main() -> ExitCode {
    throng_load::run_workload(env::args().skip(1))
}
