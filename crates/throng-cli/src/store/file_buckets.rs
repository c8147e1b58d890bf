//! The buckets of stored files, for a restore and an export (U98).

use std::{collections::BTreeMap, error::Error};

use clap::Args;
use throng_backup::{__private::FileBucket, BackupOptions};
use throng_durable::{
    __private::{Scan, decode, is_trial_copy},
    KeyRange, Store,
};
use throng_files::__private::{FILES, Record, object_name};

use super::{output::Output, text};
use crate::sanitize;

const PAGE_RECORDS: usize = 1_000;

#[derive(Debug, Args)]
pub(super) struct FilesArgs {
    /// The bucket of stored files, if they are no longer where they were stored.
    #[arg(long, value_name = "URL")]
    files: Option<String>,
}

pub(super) struct FileBuckets<'a> {
    args: &'a FilesArgs,
    open: BTreeMap<String, FileBucket>,
}

impl FileBuckets<'_> {
    pub(super) fn new(args: &FilesArgs) -> FileBuckets<'_> {
        FileBuckets { args, open: BTreeMap::new() }
    }

    /// The bucket of a file, unless it is in the store.
    pub(super) fn of(&mut self, record: &Record) -> Result<Option<&FileBucket>, String> {
        let Some(stored) = &record.bucket else { return Ok(None) };
        let location = self.args.files.as_ref().unwrap_or(stored);
        if !self.open.contains_key(location) {
            let bucket = FileBucket::new(&BackupOptions::new(location, ""));
            let bucket =
                bucket.map_err(|error| sanitize::error(format_args!("files are at {stored}: {error}")))?;
            self.open.insert(location.clone(), bucket);
        }
        Ok(self.open.get(location))
    }
}

/// Lists the files of a restored store that their bucket lacks, and returns their ids. A bucket that fails
/// does not fail the restore.
pub(super) async fn list_missing(
    store: &Store,
    args: &FilesArgs,
    output: &mut Output,
) -> Option<Vec<String>> {
    let listed = find_missing(store, &mut FileBuckets::new(args), output).await;
    let warn = |error| {
        output.note(&format!("Warning: the stored files were not checked: {}", sanitize::error(error)))
    };
    listed.map_err(warn).ok()
}

async fn find_missing(
    store: &Store,
    buckets: &mut FileBuckets<'_>,
    output: &mut Output,
) -> Result<Vec<String>, Box<dyn Error>> {
    // For each bucket, the number of objects of each file, by the start of their names.
    let mut listings = BTreeMap::<String, BTreeMap<String, u32>>::new();
    let stem = |name: &str| name.split('-').next().unwrap_or_default().to_owned();
    let mut missing = Vec::new();
    let mut records = Scan::of_range(store, &FILES, KeyRange::prefix([]), PAGE_RECORDS);
    while let Some(page) = records.next_page().await? {
        for entry in page {
            let record: Record = decode(&entry.value)?;
            let Some(bucket) = buckets.of(&record)? else { continue };
            let is_listed = listings.contains_key(bucket.location());
            let objects = listings.entry(bucket.location().to_owned()).or_default();
            if !is_listed {
                if !is_trial_copy(store).await? {
                    output.note(&format!(
                        "Warning: this store will delete files at {}; a copy for tests needs `--trial`",
                        text::line(bucket.location())
                    ));
                }
                let listing = bucket.list(|name| *objects.entry(stem(name)).or_default() += 1);
                output.during(listing, || "listing the stored files".to_owned()).await?;
            }
            let found = objects.get(&stem(&object_name(record.key(), 0))).copied().unwrap_or(0);
            if record.is_complete() && found < record.chunks {
                output.note(&format!(
                    "Warning: the file {} is missing: {}",
                    record.key(),
                    text::line(record.file.name())
                ));
                missing.push(record.file.id());
            }
        }
    }
    Ok(missing)
}
