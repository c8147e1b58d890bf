//! The import of old tickets from CSV. Each organisation has a process with its latest import.
//!
//! The process holds the file, so that an erasure removes it, and the progress, so that a job can resume.

mod job;
mod rows;

use serde::{Deserialize, Serialize};
use throng::{files::StoredFile, flow::DateOrder, live::Validate, prelude::*, records::Id};

pub(crate) use self::job::ImportTickets;
use crate::organisation::Organisation;

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Import {
    /// Counts the imports, so that the job of an earlier import changes nothing.
    run: u64,
    /// `None` unless an import is running.
    file: Option<StoredFile>,
    format: Format,
    pub stage: Stage,
}

/// What a file does not say about itself.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Format {
    pub date_order: Option<DateOrder>,
    pub is_windows_1252: bool,
}

impl Validate for Format {}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub enum Stage {
    #[default]
    Idle,
    Checking,
    /// Nothing was imported, so the corrected file can be sent whole.
    Refused {
        problems: Vec<String>,
    },
    Storing {
        first_number: u64,
        done: u64,
        total: u64,
    },
    Finished {
        total: u64,
    },
    Stopped,
}

#[durable("imports", key = Id<Organisation>)]
impl Import {
    /// Returns false if another import is running.
    #[call]
    pub fn start(&mut self, file: StoredFile, format: Format, ctx: &mut Ctx<Self>) -> bool {
        if self.stage.is_running() {
            return false;
        }
        *self = Import { run: self.run + 1, file: Some(file), format, stage: Stage::Checking };
        ctx.enqueue(ImportTickets { organisation: ctx.key(), run: self.run });
        true
    }

    #[call]
    pub fn read(&self) -> Import {
        self.clone()
    }

    /// Saves the progress, and returns whether that run is to go on.
    #[call]
    pub fn advance(&mut self, run: u64, stage: Stage) -> bool {
        if run != self.run || !self.stage.is_running() {
            return false;
        }
        self.stage = stage;
        if !self.stage.is_running() {
            self.file = None;
        }
        self.stage.is_running()
    }

    #[call]
    pub fn stop(&mut self) {
        self.advance(self.run, Stage::Stopped);
    }
}

impl Stage {
    pub fn is_running(&self) -> bool {
        matches!(self, Stage::Checking | Stage::Storing { .. })
    }
}
