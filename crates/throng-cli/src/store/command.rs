//! The command line of `throng store`.

use std::path::{self, PathBuf};

use clap::{Args, Subcommand};
use throng_console::StoreRequest;

pub(crate) const EXAMPLES: &str = "Examples:
  throng store backup monday.backup                  back up the store of the running program
  throng store restore monday.backup --folder data   make a new store of a backup
  throng store list                                  the names of the `Durable`s
  throng store list carts                            the keys of one of them
  throng store show carts alice                      the state and the timers of a key
  throng store show seats '[14, \"c\"]'                a key that is no string, as JSON
  throng store failing --folder data                 failing messages, while the program is stopped";

#[derive(Debug, Args)]
pub(crate) struct StoreArgs {
    /// The folder of a store that no program has open. Without it, the command asks the running program.
    #[arg(long, global = true, value_name = "DIR")]
    pub(super) folder: Option<PathBuf>,
    /// The store, if the running program has several: its folder or its id.
    #[arg(long, global = true, value_name = "STORE")]
    pub(super) store: Option<String>,
    #[command(subcommand)]
    pub(super) command: StoreCommand,
}

#[derive(Debug, Subcommand)]
pub(super) enum StoreCommand {
    /// Writes the store, as it is at one moment, to a new file. The program goes on working.
    ///
    /// The file gets its name when it is complete and synced, and overwrites nothing. Only its owner can read it.
    ///
    /// Without --folder, the running program writes the file, so that program needs access to the file's folder.
    Backup {
        /// The new file.
        file: PathBuf,
    },
    /// Makes a new store of a backup, in the --folder, which has to be missing or empty.
    ///
    /// Stop the program, move its old folder away, restore as the user that runs the program, and start it again.
    /// The store appears only when the whole backup has been checked, so a restore also tests a backup.
    Restore {
        /// A file that `throng store backup` has written.
        file: PathBuf,
    },
    /// Lists the names of the `Durable`s, or the keys of one of them, one on each line.
    List {
        /// Lists the keys of this `Durable` that have state or timers.
        name: Option<String>,
    },
    /// Shows the stored state and the timers of a key. It does not start the process.
    Show {
        /// The name of the `Durable`, as in `Durable::new`.
        name: String,
        /// A string as it is (alice), and any other key as JSON (42, '[14, "c"]').
        #[arg(allow_negative_numbers = true)]
        key: String,
    },
    /// Lists the timers and posted messages whose handlers fail.
    ///
    /// They are delivered again, with pauses of up to five minutes, until they succeed or are dropped.
    Failing {
        /// Lists only those of this `Durable`.
        name: Option<String>,
    },
    /// Lists the timers and posted messages that have not failed, the earliest of each name first.
    ///
    /// A message that was due long ago has a handler that hangs or aborts the program, or its `Durable` does not run.
    Waiting {
        /// Lists only those of this `Durable`.
        name: Option<String>,
    },
    /// Removes a waiting or failing message for good, with its timer. Its handler does not run again.
    ///
    /// To have the message handled instead, correct the handler and start the program again.
    Drop {
        /// The id of the message, from `throng store failing`, `waiting` or `show`.
        id: String,
    },
}

impl StoreCommand {
    /// The request of this command. A restore has none: it needs a store that no program has open.
    pub(super) fn request(&self) -> Result<StoreRequest, String> {
        Ok(match self {
            StoreCommand::Backup { file } => {
                let file =
                    path::absolute(file).map_err(|error| format!("cannot use the path {file:?}: {error}"))?;
                file.to_str().ok_or_else(|| format!("the path {file:?} is not UTF-8; choose another"))?;
                StoreRequest::Backup { file }
            }
            StoreCommand::Restore { .. } => {
                return Err(
                    "a restore makes a new store, so it needs `--folder DIR`, with a missing or empty folder"
                        .to_owned(),
                );
            }
            StoreCommand::List { name: None } => StoreRequest::Names,
            StoreCommand::List { name: Some(name) } => StoreRequest::Keys { name: name.clone() },
            StoreCommand::Show { name, key } => StoreRequest::Show { name: name.clone(), key: key.clone() },
            StoreCommand::Failing { name } => StoreRequest::Failing { name: name.clone() },
            StoreCommand::Waiting { name } => StoreRequest::Waiting { name: name.clone() },
            StoreCommand::Drop { id } => StoreRequest::Drop { id: id.clone() },
        })
    }
}
