//! The cursors that read the files of a source, one after another.
//!
//! A file is read in sequence, by one stage at a time, and all stages parse its chunks. Unlike parallel reads
//! at offsets, this works for pipes, compressed files and line breaks within quotes. Reading is a small part
//! of the work.

use std::{
    collections::HashSet,
    io::{self, ErrorKind},
    iter,
    path::Path,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use throng_runtime::{__private::warn_limited, Exit, blocking};

use super::{
    Files,
    chunks::{ChunkLimits, ChunkReader, Framing},
    listing::Listing,
    opening::OpenFile,
    unpacking::Unpacker,
};
use crate::{
    flow::Flow,
    graph::{CORES, Downstream, Graph},
    pipeline::{Run, SourceName},
    source::{Cursor, IDLE_WAIT, Next, ReadPermit, add_iterators_section},
    tag::Place,
};

/// A source reads at most this many files at a time.
const OPEN_FILES_MAX: usize = 4;
/// After a read that took longer, the next one runs as blocking code.
const SLOW_READ: Duration = Duration::from_millis(2);
const CHUNK_BYTES_MAX: usize = 1 << 30;

/// What the cursors of one source share in a run.
struct Shared<M> {
    files: Arc<Files>,
    chunk_bytes: usize,
    /// Makes the framing for a file.
    framing_of: Arc<M>,
    listed: OnceLock<Result<(), Exit>>,
    paths: Arc<OnceLock<Vec<Arc<Path>>>>,
    next_file: AtomicUsize,
    /// The pipes that this run or an earlier one has opened.
    opened_pipes: Arc<Mutex<HashSet<Arc<Path>>>>,
    permit: Arc<ReadPermit>,
    run: Arc<Run>,
}

struct FileCursor<F, M> {
    shared: Arc<Shared<M>>,
    /// The index of its file, or `u32::MAX` before the first.
    file: u32,
    reader: Option<ChunkReader<Unpacker, F>>,
    pipe: Option<OpenFile>,
    /// Whether the last read has found the pipe empty.
    is_starved: bool,
    is_slow: bool,
}

/// Makes the flow of the chunks of files.
#[track_caller]
pub(super) fn chunks_of<F: Framing>(
    files: Files,
    chunk_bytes: usize,
    framing_of: impl Fn(&Path) -> F + Send + Sync + 'static,
) -> Flow<F::Chunk> {
    let (files, framing_of, opened_pipes) = (Arc::new(files), Arc::new(framing_of), Arc::default());
    Flow::new(move |graph: &mut Graph, downstream: Downstream<F::Chunk>| {
        graph.require(
            (1..=CHUNK_BYTES_MAX).contains(&chunk_bytes),
            "`chunk_bytes` has to be from 1 byte to 1 GiB",
        );
        let paths = Arc::new(OnceLock::new());
        let permit = ReadPermit::new(graph);
        let name =
            if let [path] = &files.paths[..] { path.display().to_string().into() } else { "files".into() };
        let source = graph.add_source(SourceName::Files(name, paths.clone()), &downstream.plan);
        let shared = Arc::new(Shared {
            files: files.clone(),
            chunk_bytes,
            framing_of: framing_of.clone(),
            listed: OnceLock::new(),
            paths,
            next_file: AtomicUsize::new(0),
            opened_pipes: Arc::clone(&opened_pipes),
            permit: permit.clone(),
            run: graph.run.clone(),
        });
        let is_ordered = downstream.plan.keeps_order || graph.run.settings.is_ordered;
        let cursors = iter::repeat_with(|| (source, FileCursor::start(shared.clone())));
        let cursors = cursors.take(if is_ordered { 1 } else { OPEN_FILES_MAX.min(*CORES) }).collect();
        add_iterators_section(graph, None, cursors, Some(permit), downstream);
    })
}

impl<F: Framing, M: Fn(&Path) -> F + Send + Sync + 'static> FileCursor<F, M> {
    fn start(shared: Arc<Shared<M>>) -> Cursor<F::Chunk> {
        let mut cursor =
            Self { shared, file: u32::MAX, reader: None, pipe: None, is_starved: false, is_slow: true };
        Box::new(move |_, _| {
            // Reads from the page cache are faster than a call of `blocking`.
            let next = if cursor.pipe.is_some() || cursor.is_slow {
                blocking(|| cursor.read())
            } else {
                cursor.read()
            };
            next.unwrap_or_else(|cause| Next::Failed(cursor.file, cause))
        })
    }

    fn read(&mut self) -> Result<Next<F::Chunk>, Exit> {
        let began = Instant::now();
        let is_draining = self.shared.run.draining.is_set();
        // zstd fails if it is called several times without new input.
        if let Some(pipe) = self.pipe.as_ref().filter(|_| self.is_starved && !is_draining)
            && !pipe.wait_for_input(IDLE_WAIT)?
        {
            return Ok(Next::Idle);
        }
        self.is_starved = false;
        let next = match &mut self.reader {
            _ if is_draining && self.pipe.is_none() => Next::End,
            // A stage has to be able to yield between empty files.
            None => {
                if self.open_next()? {
                    Next::Idle
                } else {
                    Next::End
                }
            }
            Some(reader) => match reader.read() {
                Ok(Some((start, chunk))) => {
                    Next::Chunk(Place { source: 0, file: self.file, offset: 0, line: 1 }.after(start), chunk)
                }
                Ok(None) => self.close(),
                Err(error) if error.kind() != ErrorKind::WouldBlock => return Err(error.into()),
                Err(_) if is_draining => self.abandon_pipe(),
                Err(_) => {
                    self.is_starved = true;
                    Next::Idle
                }
            },
        };
        self.is_slow = began.elapsed() > SLOW_READ;
        Ok(next)
    }

    /// False if there are no more files.
    fn open_next(&mut self) -> Result<bool, Exit> {
        let Shared { files, chunk_bytes, framing_of, listed, paths, next_file, run, .. } = &*self.shared;
        listed.get_or_init(|| Ok(self.shared.list()?)).clone()?;
        let index = next_file.fetch_add(1, Relaxed);
        let Some(path) = paths.get().and_then(|paths| paths.get(index)) else { return Ok(false) };
        self.file = index as u32;
        let file = OpenFile::new(path, files.progress.clone(), run.clone())?;
        self.pipe = file.is_pipe.then(|| file.clone());
        if file.is_pipe {
            self.shared.begin_pipe(path)?;
        }
        let limits = ChunkLimits { chunk_bytes: *chunk_bytes, record_bytes_max: files.record_bytes_max };
        self.reader = Some(ChunkReader::new(Unpacker::new(file, path), framing_of(path), limits));
        Ok(true)
    }

    fn close(&mut self) -> Next<F::Chunk> {
        (self.reader, self.pipe) = (None, None);
        self.shared
            .files
            .progress
            .iter()
            .for_each(|progress| progress.change(|counts| counts.files_read += 1));
        Next::Idle
    }

    /// The start of a line could be taken for a whole record, so it is not passed on.
    fn abandon_pipe(&mut self) -> Next<F::Chunk> {
        if let Some(bytes @ 1..) = self.reader.take().map(|reader| reader.unfinished_bytes()) {
            let problem =
                "the pipeline stopped while reading a line from a pipe; the incomplete line was dropped";
            warn_limited(&self.shared.run.name, problem, &format_args!("{bytes} bytes"));
        }
        Next::End
    }
}

impl<M> Shared<M> {
    fn begin_pipe(&self, path: &Arc<Path>) -> Result<(), Exit> {
        self.run.has_endless_source.store(true, Relaxed);
        self.permit.release();
        let problem =
            "an earlier run of the pipeline consumed part of the pipe; that data cannot be read again";
        match self.opened_pipes.lock().insert(path.clone()) {
            true => {}
            false if self.run.writes_files() => return Err(Exit::other(problem)),
            false => warn_limited(&self.run.name, problem, &path.display()),
        }
        Ok(())
    }

    /// A flow that names its output as an input changes that file on purpose.
    fn warn_of_own_output(&self, listing: &Listing) {
        let is_named = |output: &Path| {
            self.files.paths.iter().any(|path| path.canonicalize().is_ok_and(|path| path == output))
        };
        let outputs = self.run.written_files.lock().clone();
        if let Some(output) = outputs.iter().find(|output| listing.includes(output) && !is_named(output)) {
            let detail = format_args!("each later run reads {output:?} as input; write it to another folder");
            warn_limited(&self.run.name, "a pipeline writes a file among its inputs", &detail);
        }
    }

    fn list(&self) -> io::Result<()> {
        let listing = Listing::of(&self.files.paths, self.files.may_be_none)?;
        self.warn_of_own_output(&listing);
        let Listing { paths, bytes, .. } = listing;
        if let Some(progress) = &self.files.progress {
            progress.change(|counts| {
                (counts.files, counts.bytes) = (counts.files + paths.len() as u64, counts.bytes + bytes)
            });
        }
        self.paths.get_or_init(|| paths);
        Ok(())
    }
}
