//! Generates a text: lines of twelve words, from 50,000 words of which few are frequent.

use std::{
    env,
    fs::{self, File},
    io::{self, BufWriter, Write},
    path::PathBuf,
    process,
};

const VOCABULARY: usize = 50_000;
pub(super) const WORDS_PER_LINE: u64 = 12;
/// The first line has the number of lines, including itself, in this many digits. Its other words fill it up.
pub(super) const HEADER_DIGITS: usize = 20;

/// A temporary file, removed when this is dropped.
pub(super) struct GeneratedText {
    pub(super) path: PathBuf,
}

impl GeneratedText {
    pub(super) fn write(megabytes: u64) -> io::Result<Self> {
        let text = Self { path: env::temp_dir().join(format!("throng-bench-{}.txt", process::id())) };
        let mut state = 1_u64;
        let mut random = move || {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) as u32
        };
        let mut word =
            |_| String::from_iter((0..3 + random() % 8).map(|_| char::from(b'a' + (random() % 26) as u8)));
        let vocabulary: Vec<String> = (0..VOCABULARY).map(&mut word).collect();
        // A word has 7.5 bytes on average, with its space.
        let lines = megabytes * 1_000_000 / 90;
        let mut file = BufWriter::new(File::create_new(&text.path)?);
        writeln!(file, "{lines:0HEADER_DIGITS$}{}", " lines".repeat(WORDS_PER_LINE as usize - 1))?;
        for index in 1..=(lines - 1) * WORDS_PER_LINE {
            // The frequency of a word is about inversely proportional to its rank.
            let rank = (VOCABULARY as f64).powf(f64::from(random()) / f64::from(1_u32 << 31)) as usize;
            file.write_all(vocabulary[rank - 1].as_bytes())?;
            file.write_all(if index % WORDS_PER_LINE == 0 { b"\n" } else { b" " })?;
        }
        file.into_inner()?.sync_all()?;
        Ok(text)
    }
}

impl Drop for GeneratedText {
    fn drop(&mut self) {
        // It may not have been created.
        let _ = fs::remove_file(&self.path);
    }
}
