//! Removes files, also for an erasure (U96). Any number of nodes may do so at once.

use std::collections::{BTreeMap, BTreeSet};

use throng_durable::{
    __private::{
        FILE_ERASURES, FILE_OWNERS, FileEraser, FileKey, OWNED_FILES, Scan, files_held_by, flush_file_links,
        is_trial_copy,
    },
    BackendFuture, KeyRange, Space, StoreError, Transaction,
};
use throng_runtime::__private::warn_limited;

use crate::{
    FileError,
    record::{CHUNKS, FILES, Stage, chunk_key, object_name},
    storage::{Saved, Storage},
};

const CHUNKS_PER_STEP: usize = 64;
const PAGE_ENTRIES: usize = 256;
const CACHED_OWNERS_MAX: usize = 100;

/// The files that some owners have, by the stored keys of those owners.
type Holdings = BTreeMap<Vec<u8>, BTreeSet<FileKey>>;

impl Storage {
    pub(crate) fn scan(&self, space: &'static Space, prefix: &[u8]) -> Scan {
        Scan::of_range(&self.store, space, KeyRange::prefix(prefix), PAGE_ENTRIES)
    }

    pub(crate) async fn remove_now(&self, file: FileKey) -> Result<(), FileError> {
        while let Some(saved) = self.load(file).await? {
            match self.remove(saved).await {
                Err(FileError::Store(StoreError::Conflict)) => {}
                result => return result,
            }
        }
        Ok(self.remove_links(file).await?)
    }

    /// The record goes last, so that no chunk is ever forgotten.
    pub(crate) async fn remove(&self, mut saved: Saved) -> Result<(), FileError> {
        saved.record.stage = Stage::Removing;
        saved.save(&self.store).await?;
        let file = saved.record.key();
        // The objects of a trial copy belong to its original.
        let is_foreign = saved.record.bucket.is_some() && is_trial_copy(&self.store).await?;
        let numbers = Vec::from_iter(0..if is_foreign { 0 } else { saved.record.chunks });
        for numbers in numbers.chunks(CHUNKS_PER_STEP) {
            if let Some(bucket) = self.bucket_of(&saved.record)? {
                bucket
                    .delete(numbers.iter().map(|number| object_name(file, *number)).collect())
                    .await
                    .map_err(FileError::Bucket)?;
            } else {
                let removals = numbers
                    .iter()
                    .fold(Transaction::new(), |all, number| all.remove(&CHUNKS, chunk_key(file, *number)));
                self.store.commit_from_reserve(removals).await?;
            }
        }
        if let (Some(former), Some(bucket)) = (&saved.record.bucket, &self.bucket)
            && former != bucket.location()
            && !is_foreign
        {
            warn_limited(
                former,
                "`files.url` has changed, so removed files stay in the former bucket",
                &file,
            );
        }
        self.store.commit_from_reserve(Transaction::new().remove(&FILES, file.0)).await?;
        Ok(self.remove_links(file).await?)
    }

    pub(crate) async fn remove_links(&self, file: FileKey) -> Result<(), StoreError> {
        let mut links = self.scan(&FILE_OWNERS, &file.0);
        while let Some(page) = links.next_page().await? {
            let removals = page
                .iter()
                .fold(Transaction::new(), |all, link| without_link(all, file, &link.key[file.0.len()..]));
            self.store.commit_from_reserve(removals).await?;
        }
        Ok(())
    }

    pub(crate) async fn finish_erasure(&self, owner: &[u8]) -> Result<(), FileError> {
        let Some(task) = self.store.get(&FILE_ERASURES, owner).await? else { return Ok(()) };
        flush_file_links(&self.store).await?;
        let mut outcome = Ok(());
        let mut links = self.scan(&OWNED_FILES, &[owner, &[0]].concat());
        while let Some(page) = links.next_page().await? {
            // The key may have begun anew. It is read after its links, so it has each new file among them.
            let own = files_held_by(&self.store, owner).await?;
            let mut holdings = Holdings::new();
            for file in page
                .iter()
                .filter_map(|link| link.key.last_chunk().copied().map(FileKey))
                .filter(|file| !own.contains(file))
            {
                if self.is_held(file, &mut holdings).await? {
                    self.store.commit_from_reserve(without_link(Transaction::new(), file, owner)).await?;
                } else {
                    // The other files become unreadable even while the bucket fails.
                    outcome = outcome.and(self.remove_now(file).await);
                }
            }
        }
        outcome?;
        let removal = Transaction::new()
            .require(&FILE_ERASURES, owner, Some(task.revision))
            .remove(&FILE_ERASURES, owner);
        match self.store.commit_from_reserve(removal).await {
            // Another node has finished it, or the key was erased again.
            Ok(_) | Err(StoreError::Conflict) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Whether any process that has attached the file still has it.
    async fn is_held(&self, file: FileKey, holdings: &mut Holdings) -> Result<bool, StoreError> {
        let mut links = self.scan(&FILE_OWNERS, &file.0);
        while let Some(page) = links.next_page().await? {
            for owner in page.iter().map(|link| &link.key[file.0.len()..]) {
                if holdings.len() > CACHED_OWNERS_MAX {
                    holdings.clear();
                }
                if !holdings.contains_key(owner) {
                    holdings.insert(owner.to_vec(), files_held_by(&self.store, owner).await?);
                }
                if holdings[owner].contains(&file) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}

impl FileEraser for Storage {
    fn erase<'a>(&'a self, owner: &'a [u8]) -> BackendFuture<'a, ()> {
        Box::pin(async move {
            self.finish_erasure(owner).await.map_err(|error| {
                StoreError::unavailable(format_args!("the key is erased, and its files will follow: {error}"))
            })
        })
    }
}

fn without_link(transaction: Transaction, file: FileKey, owner: &[u8]) -> Transaction {
    let [by_file, by_owner] = file.links(owner);
    transaction.remove(&FILE_OWNERS, by_file).remove(&OWNED_FILES, by_owner)
}
