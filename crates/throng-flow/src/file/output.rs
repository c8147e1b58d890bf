//! The sinks that write records to a file (I7).
//!
//! The runner gives a file its final name, and not the sink's stage, because another branch can still fail
//! after the sink has finished.

use std::{
    io, mem,
    path::{Path, PathBuf},
    sync::Arc,
};

use parking_lot::Mutex;
use serde::Serialize;
use throng_runtime::{Exit, blocking};

use super::partial_file::{PartialFile, target_of};
use crate::{
    element::{Element, Marker},
    error::FlowError,
    flow::Flow,
    graph::{Downstream, SectionPlan},
    kind::{IsFinite, Item, SourceKind},
    pipeline::{Pipeline, Run},
    stage::StageContext,
    step::{Push, Step, StepInfo},
};

/// Records are collected up to this size, and then written together.
const WRITE_BYTES: usize = 256 << 10;

/// Converts the records of one file.
pub(super) trait Encoder<T>: Send + 'static {
    /// Appends a record. What it has appended before an error is removed.
    fn encode(&mut self, record: &T, bytes: &mut Vec<u8>) -> Result<(), Exit>;

    /// The content of a file without records.
    fn empty_file(&self) -> Vec<u8> {
        Vec::new()
    }
}

struct JsonLines;

struct WriteFile<E> {
    info: StepInfo,
    encoder: E,
    /// The records that are not written yet.
    bytes: Vec<u8>,
    has_records: bool,
    file: Arc<SinkFile>,
}

/// The file of a sink in one run. The run renames or removes it at its end.
struct SinkFile {
    path: Arc<Path>,
    partial: Mutex<Option<PartialFile>>,
}

/// Removes the file when it is dropped, although a stage may still refer to it.
struct Commit(Arc<SinkFile>);

impl<T: Item + Serialize, O: SourceKind> Flow<T, O> {
    /// Writes each item as one line of JSON.
    ///
    /// The file gets its name when the whole pipeline has succeeded, and then replaces a file of that name.
    /// It is compressed if the name ends with `.gz` or `.zst`. A pipe, such as `/dev/stdout`, is written
    /// directly.
    ///
    /// ```no_run
    /// # use throng_flow::Flow;
    /// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let node = throng_runtime::Node::new("example");
    /// Flow::from_iter([("tea", 2), ("rice", 1)]).write_json_lines("stock.jsonl").run(&node).await?;
    /// # Ok(()) }
    /// ```
    #[track_caller]
    pub fn write_json_lines(self, path: impl Into<PathBuf>) -> Pipeline
    where
        O: IsFinite,
    {
        self.write_file(StepInfo::new("write_json_lines"), path.into(), || JsonLines)
    }

    pub(super) fn write_file<E: Encoder<T>>(
        self,
        info: StepInfo,
        path: PathBuf,
        encoder: impl Fn() -> E + Clone + Send + Sync + 'static,
    ) -> Pipeline {
        self.into_pipeline(move |graph| {
            graph.require(
                graph.run.is_finite,
                "an infinite pipeline cannot write a file: it would never be complete",
            );
            if let Ok(Some(target)) = target_of(&path) {
                let is_taken = graph.run.written_files.lock().contains(&target);
                graph.require(!is_taken, format_args!("two sinks write to the same file {path:?}"));
                graph.run.written_files.lock().push(target);
            }

            let file = Arc::new(SinkFile { path: path.as_path().into(), partial: Mutex::new(None) });
            let commit = Commit(file.clone());
            graph.run.on_success(move || commit.rename());
            let mut plan = SectionPlan { stages: Some(1), is_complete: true, ..graph.sink_plan() };
            let (info, encoder, run) = (plan.add_step(&info), encoder.clone(), graph.run.clone());
            let make = move |_| {
                // A wrong path fails the flow at its start, not after all its work.
                file.create(&run);
                WriteFile {
                    info: info.clone(),
                    encoder: encoder(),
                    bytes: Vec::new(),
                    has_records: false,
                    file: file.clone(),
                }
            };
            (Downstream::new(plan, make).with_default_input(graph), Box::new(|_| Ok(())))
        })
    }
}

impl<T: Serialize> Encoder<T> for JsonLines {
    fn encode(&mut self, record: &T, bytes: &mut Vec<u8>) -> Result<(), Exit> {
        let start = bytes.len();
        serde_json::to_writer(&mut *bytes, record)?;
        // A `RawValue` may be indented. Within strings, line breaks are escaped.
        bytes[start..].iter_mut().filter(|byte| matches!(byte, b'\n' | b'\r')).for_each(|byte| *byte = b' ');
        bytes.push(b'\n');
        Ok(())
    }
}

impl<T: Item, E: Encoder<T>> Step<T> for WriteFile<E> {
    fn push<'a>(&'a mut self, element: Element<T>, stage: &'a mut StageContext) -> Push<'a> {
        match element {
            Element::Items(batch) => {
                let mut complete = self.bytes.len();
                let encode = |record| {
                    self.bytes.truncate(complete);
                    self.encoder.encode(&record, &mut self.bytes)?;
                    (complete, self.has_records) = (self.bytes.len(), true);
                    Ok(Some(()))
                };
                batch.apply(encode, |tag, cause| stage.fail(&self.info, tag, cause));
                self.bytes.truncate(complete);
                if complete >= WRITE_BYTES
                    || self.file.partial.lock().as_ref().is_some_and(PartialFile::is_pipe)
                {
                    self.file.change(&stage.run, |file| file.write(&mem::take(&mut self.bytes)));
                }
            }
            Element::Marker(Marker::End) => {
                let rest =
                    if self.has_records { mem::take(&mut self.bytes) } else { self.encoder.empty_file() };
                self.file.change(&stage.run, |file| file.write(&rest).and_then(|()| file.finish()));
            }
            Element::Marker(_) => {}
        }
        Push::DONE
    }
}

impl SinkFile {
    fn create(&self, run: &Run) {
        match blocking(|| PartialFile::create(&self.path)) {
            Ok(file) => *self.partial.lock() = Some(file),
            Err(error) => run.fail(self.error(error)),
        }
    }

    fn change(&self, run: &Run, change: impl FnOnce(&mut PartialFile) -> io::Result<()>) {
        if let Some(Err(error)) = self.partial.lock().as_mut().map(|file| blocking(|| change(file))) {
            run.fail(self.error(error));
        }
    }

    fn error(&self, error: io::Error) -> FlowError {
        FlowError::Write { path: self.path.clone(), cause: error.into() }
    }
}

impl Commit {
    fn rename(self) -> Result<(), FlowError> {
        let partial = self.0.partial.lock().take();
        partial.map_or(Ok(()), PartialFile::rename).map_err(|error| self.0.error(error))
    }
}

impl Drop for Commit {
    fn drop(&mut self) {
        // A stage that is writing removes the file itself, when it ends.
        self.0.partial.try_lock().and_then(|mut partial| partial.take());
    }
}
