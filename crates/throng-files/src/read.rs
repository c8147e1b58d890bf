//! Reads a range of a file, one verified chunk at a time (U93).

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use futures_util::{
    StreamExt,
    stream::{self, BoxStream},
};
use throng_runtime::__private::warn_limited;

use crate::{
    FileError, StoredFile,
    record::{CHUNKS, Record, chunk_key, object_name},
    storage::Storage,
};

impl Storage {
    pub(crate) async fn open(&self, file: &StoredFile) -> Result<Record, FileError> {
        let record = self.load(file.key).await?.map(|saved| saved.record);
        record.filter(Record::is_complete).ok_or_else(|| FileError::Gone(file.id()))
    }

    /// The stream ends after an error.
    pub(crate) fn read(
        self: Arc<Self>,
        record: Record,
        range: Range<u64>,
    ) -> BoxStream<'static, Result<Bytes, FileError>> {
        assert!(range.end <= record.file.size, "a range lies within its file");
        let next = |(storage, record, rest): (Arc<Storage>, Record, Range<u64>)| async move {
            if rest.is_empty() {
                return Ok(None);
            }
            let chunk_bytes = record.chunk_bytes() as u64;
            let chunk = storage.read_chunk(&record, (rest.start / chunk_bytes) as u32).await?;
            let mut bytes = Bytes::from(chunk).split_off((rest.start % chunk_bytes) as usize);
            bytes.truncate(chunk_bytes.min(rest.end - rest.start) as usize);
            let rest = rest.start + bytes.len() as u64..rest.end;
            Ok(Some((bytes, (storage, record, rest))))
        };
        stream::try_unfold((self, record, range), next).boxed()
    }

    async fn read_chunk(&self, record: &Record, number: u32) -> Result<Vec<u8>, FileError> {
        let Some(bucket) = self.bucket_of(record)? else {
            let entry = self.store.get(&CHUNKS, &chunk_key(record.key(), number)).await?;
            return record.verify(number, entry.map(|entry| entry.value));
        };
        let object = bucket
            .get(&object_name(record.key(), number), record.chunk_bytes())
            .await
            .map_err(FileError::Bucket)?;
        if object.is_none() {
            let detail =
                format_args!("{}, stored at {}", record.key(), record.bucket.as_deref().unwrap_or_default());
            warn_limited(bucket.location(), "a file is missing from its bucket", &detail);
        }
        record.verify(number, object)
    }
}
