//! What the parts share: the options, the programs, and the capacities that were found.

use std::{
    collections::BTreeMap,
    env,
    path::{self, PathBuf},
};

use tokio::runtime::Runtime;

use crate::{
    Result,
    options::{Options, Side},
};

pub(crate) struct Bench {
    pub(crate) options: Options,
    /// For PostgreSQL's helpers and the harness' own clients. The load runs on the main thread.
    pub(crate) runtime: Runtime,
    /// The median of the highest loads of each side, in users.
    pub(crate) capacities: BTreeMap<Side, usize>,
}

impl Bench {
    pub(crate) fn new(options: Options) -> Result<Bench> {
        Ok(Bench { options, runtime: Runtime::new()?, capacities: BTreeMap::new() })
    }

    pub(crate) fn program(&self, side: Side) -> Result<PathBuf> {
        let own_peer = env::current_exe()?.with_file_name("chat-axum");
        let program = match side {
            Side::Throng => self.options.program.as_ref().ok_or("name a build of `rooms` with --program")?,
            Side::Baseline => self.options.baseline.as_ref().ok_or("name a build with --baseline")?,
            Side::Peer => self.options.peer.as_ref().unwrap_or(&own_peer),
        };
        if !program.is_file() {
            return Err(format!("there is no program {}", program.display()).into());
        }
        Ok(path::absolute(program)?)
    }
}
