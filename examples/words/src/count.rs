//! A finite flow: counts the words of a file on all cores.

use std::{
    borrow::Cow,
    cmp::Reverse,
    error::Error,
    io::{self, ErrorKind, Write},
    path::Path,
    sync::Arc,
};

use throng::{
    Node,
    flow::{Flow, Text, TextFile},
};

use crate::progress::Progress;

const SHOWN: usize = 20;

#[derive(Default)]
struct Counts {
    words: foldhash::HashMap<Box<str>, u64>,
    has_invalid_bytes: bool,
}

pub(crate) async fn run(path: &Path) -> Result<(), Box<dyn Error>> {
    let (node, progress) = (Node::new("words"), Arc::new(Progress::new(path)));
    let read = progress.clone();
    let pipeline = Flow::text(TextFile::new(path).split_at_whitespace().lossy())
        .inspect(move |text| read.add(text.as_str().len()))
        .fold(Counts::default, Counts::add)
        .merge(Counts::merge);
    let counts = progress.show_during(pipeline.run(&node)).await?;

    let total: u64 = counts.words.values().sum();
    eprintln!("{total} words, {} different, in {}", counts.words.len(), progress.summary());
    if counts.has_invalid_bytes {
        eprintln!("note: parts of the file are not UTF-8; words are split there");
    }
    match print(&counts) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(error.into()),
        _ => Ok(()),
    }
}

impl Counts {
    fn add(&mut self, text: Text) {
        self.has_invalid_bytes |= text.as_str().contains(char::REPLACEMENT_CHARACTER);
        for word in words(text.as_str()) {
            match self.words.get_mut(&*word) {
                Some(count) => *count += 1,
                None => drop(self.words.insert(word.into(), 1)),
            }
        }
    }

    fn merge(mut self, other: Self) -> Self {
        other.words.into_iter().for_each(|(word, count)| *self.words.entry(word).or_default() += count);
        self.has_invalid_bytes |= other.has_invalid_bytes;
        self
    }
}

/// Runs of letters and digits, with apostrophes and combining accents within them, in lowercase.
fn words(text: &str) -> impl Iterator<Item = Cow<'_, str>> {
    let is_apostrophe = |character| matches!(character, '\'' | '’');
    let is_part = move |character: char| {
        character.is_alphanumeric() || is_apostrophe(character) || matches!(character, '\u{300}'..='\u{36f}')
    };
    let words =
        text.split(move |character| !is_part(character)).map(move |word| word.trim_matches(is_apostrophe));
    words.filter(|word| !word.is_empty()).map(|word| {
        let is_lowercase = word.bytes().all(|byte| byte.is_ascii() && !byte.is_ascii_uppercase());
        if is_lowercase { word.into() } else { word.to_lowercase().replace('’', "'").into() }
    })
}

fn print(counts: &Counts) -> io::Result<()> {
    let mut ranking = Vec::from_iter(counts.words.iter().map(|(word, count)| (Reverse(count), word)));
    if ranking.len() > SHOWN {
        ranking.select_nth_unstable(SHOWN);
        ranking.truncate(SHOWN);
    }
    ranking.sort();
    let width = ranking.first().map_or(0, |(count, _)| count.0.to_string().len());
    ranking
        .into_iter()
        .try_for_each(|(Reverse(count), word)| writeln!(io::stdout(), "{count:>width$}  {word}"))
}
