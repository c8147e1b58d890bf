//! A stand-in for a flaky payment provider. Its books have a file for each request. The order's id serves as
//! the idempotency key, because it stays the same even if a customer repeats the order after a restore.

use std::{fs, path::PathBuf};

use throng::app::{AppError, Config, Part, Parts};
use throng::jobs::JobResult;

use crate::app::Settings;

#[derive(Clone)]
pub struct Provider(pub PathBuf);

impl Part for Provider {
    fn open(parts: &mut Parts) -> Result<Provider, AppError> {
        let settings: Config<Settings> = parts.get()?;
        Ok(Provider(settings.books.clone()))
    }
}

impl Provider {
    pub async fn charge(&self, order: &str, cents: u64) -> JobResult<()> {
        self.record(format!("{order} charge {cents}"))
    }

    /// Voids the order's charge, even if that does not exist or arrives later.
    pub async fn refund(&self, order: &str) -> JobResult<()> {
        self.record(format!("{order} refund"))
    }

    /// One new request in three has its effect, and still fails.
    fn record(&self, entry: String) -> JobResult<()> {
        let file = self.0.join(entry);
        let is_lost = !file.exists() && getrandom::u32()?.is_multiple_of(3);
        fs::create_dir_all(&self.0)?;
        fs::write(file, "")?;
        if is_lost { Err("the provider's answer was lost".into()) } else { Ok(()) }
    }
}
