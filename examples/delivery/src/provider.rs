//! A stand-in for a flaky payment provider. Its books have a file for each idempotency key.

use std::{fs, path::PathBuf};

use throng::jobs::JobResult;

#[derive(Clone)]
pub struct Provider {
    pub books: PathBuf,
}

impl Provider {
    pub async fn charge(&self, order: &str, cents: u64, key: String) -> JobResult<()> {
        self.record(format!("{order} charge {cents} {key}"))
    }

    /// Voids the order's charge, even if that does not exist or arrives later.
    pub async fn refund(&self, order: &str, key: String) -> JobResult<()> {
        self.record(format!("{order} refund {key}"))
    }

    /// One new request in three has its effect, and still fails.
    fn record(&self, entry: String) -> JobResult<()> {
        let file = self.books.join(entry.replace('/', "-"));
        let is_lost = !file.exists() && getrandom::u32()?.is_multiple_of(3);
        fs::create_dir_all(&self.books)?;
        fs::write(file, "")?;
        if is_lost { Err("the provider's answer was lost".into()) } else { Ok(()) }
    }
}
