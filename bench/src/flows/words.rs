//! Counts the words of a file. The flow with `fold` and its peers use the same maps and functions, and chunks
//! of 64 KiB.

use std::{
    error::Error,
    fs::File,
    io,
    num::NonZero,
    os::unix::fs::FileExt,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    thread,
};

use rayon::prelude::*;
use throng_flow::{Flow, TextFile};
use throng_runtime::Node;
use tokio::task::{self, JoinSet};

use super::text_file::{HEADER_DIGITS, WORDS_PER_LINE};

const CHUNK_BYTES: u64 = 64 << 10;
/// No line of the generated text is longer.
const LINE_BYTES_MAX: u64 = 256;

type Counts = foldhash::HashMap<Box<str>, u64>;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum WordsVariant {
    /// With the KiB of a chunk.
    Flow(usize),
    /// `words`, `key_by` and `count`.
    FlowCount,
    /// `key_by` and `fold`, which routes each word to the stage of its key.
    FlowByKey,
    /// `fold` and `reduce` on its own threads.
    Rayon,
    /// One for each core; they yield after each chunk.
    Tokio,
    OneThread,
}

fn add(counts: &mut Counts, text: &str) {
    for word in text.split_ascii_whitespace() {
        match counts.get_mut(word) {
            Some(count) => *count += 1,
            None => drop(counts.insert(word.into(), 1)),
        }
    }
}

fn merge(first: Counts, second: Counts) -> Counts {
    let (mut larger, smaller) = if first.len() < second.len() { (second, first) } else { (first, second) };
    for (word, count) in smaller {
        *larger.entry(word).or_default() += count;
    }
    larger
}

/// Counts, and checks the total.
pub(super) async fn count(variant: WordsVariant, node: &Node, path: &Path) -> Result<(), String> {
    let checked = async {
        let chunks = Arc::new(Chunks::open(path)?);
        let expected = chunks.lines()? * WORDS_PER_LINE;
        let counts = match variant {
            WordsVariant::FlowCount => {
                let counts =
                    Flow::text(path).words().key_by(Clone::clone).count().collect().run(node).await?;
                counts.into_iter().map(|(word, count)| (word.as_str().into(), count)).collect()
            }
            WordsVariant::FlowByKey => {
                let words = Flow::text(path).flat_map(|text| {
                    Vec::from_iter(text.as_str().split_ascii_whitespace().map(Box::<str>::from))
                });
                let counts = words.key_by(Clone::clone).unordered().fold(|_| 0, |count, _| *count += 1);
                counts.collect().run(node).await?.into_iter().collect()
            }
            WordsVariant::Flow(kibibytes) => {
                Flow::text(TextFile::new(path).chunk_bytes(kibibytes << 10))
                    .fold(Counts::default, |counts, text| add(counts, text.as_str()))
                    .merge(merge)
                    .run(node)
                    .await?
            }
            WordsVariant::Rayon => {
                let parts = (0..chunks.count)
                    .into_par_iter()
                    .fold(Counts::default, |counts, index| chunks.add(counts, index));
                parts.reduce(Counts::default, merge)
            }
            WordsVariant::Tokio => with_tasks(chunks).await,
            WordsVariant::OneThread => {
                (0..chunks.count).fold(Counts::default(), |counts, index| chunks.add(counts, index))
            }
        };
        let total: u64 = counts.values().sum();
        if total == expected { Ok(()) } else { Err(format!("{total} words instead of {expected}").into()) }
    };
    checked.await.map_err(|error: Box<dyn Error>| error.to_string())
}

async fn with_tasks(chunks: Arc<Chunks>) -> Counts {
    let (next, mut tasks) = (Arc::new(AtomicU64::new(0)), JoinSet::new());
    for _ in 0..thread::available_parallelism().map_or(1, NonZero::get) {
        let (chunks, next, mut counts) = (chunks.clone(), next.clone(), Counts::default());
        tasks.spawn(async move {
            while let Some(index) =
                Some(next.fetch_add(1, Ordering::Relaxed)).filter(|index| *index < chunks.count)
            {
                counts = chunks.add(counts, index);
                task::yield_now().await;
            }
            counts
        });
    }
    tasks.join_all().await.into_iter().fold(Counts::default(), merge)
}

/// The file for the peers. A chunk has the lines that begin in its range.
struct Chunks {
    file: File,
    bytes: u64,
    count: u64,
}

impl Chunks {
    fn open(path: &Path) -> io::Result<Self> {
        let file = File::open(path)?;
        let bytes = file.metadata()?.len();
        Ok(Self { file, bytes, count: bytes.div_ceil(CHUNK_BYTES) })
    }

    fn lines(&self) -> Result<u64, Box<dyn Error>> {
        let mut digits = [0; HEADER_DIGITS];
        self.file.read_exact_at(&mut digits, 0)?;
        Ok(str::from_utf8(&digits)?.parse()?)
    }

    fn add(&self, mut counts: Counts, index: u64) -> Counts {
        // From the byte before the range, which tells whether a line begins at its start.
        let (from, to) = ((index * CHUNK_BYTES).saturating_sub(1), (index + 1) * CHUNK_BYTES - 1);
        let mut bytes = vec![0; ((to + LINE_BYTES_MAX).min(self.bytes) - from) as usize];
        self.file.read_exact_at(&mut bytes, from).expect("the file was just written");
        let after_break = |at: usize| {
            bytes.iter().skip(at).position(|byte| *byte == b'\n').map_or(bytes.len(), |more| at + more + 1)
        };
        let (start, end) = (if index == 0 { 0 } else { after_break(0) }, after_break((to - from) as usize));
        add(&mut counts, str::from_utf8(&bytes[start..end]).expect("the text is ASCII"));
        counts
    }
}
