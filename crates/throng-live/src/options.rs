//! Limits and timeouts of live views.

use std::time::Duration;

use serde::Deserialize;

/// Limits and timeouts of live views. The limits of the endpoint apply too.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct LiveOptions {
    /// How long the view of a page load waits for its client: 10 s. A later join mounts again.
    pub adoption_timeout: Duration,
    /// Maximum number of views that wait for their clients: 4,096. Further pages are served, and their joins
    /// mount again.
    pub unjoined_views_max: usize,
    /// How long after its load a page can join: 14 days. Then the browser loads it again.
    pub token_max_age: Duration,
    /// How long a [kept state](crate::View::keep) waits for its page to reconnect: one hour.
    pub saved_state_max_age: Duration,
    /// Maximum total size of the temporary files of uploads: 2 GiB. Beside the file in transfer, a visitor
    /// may hold a quarter of it, and an IP address three quarters. A file that does not fit gets
    /// [`NotStored`](crate::UploadError::NotStored).
    pub upload_bytes_max: u64,
}

impl Default for LiveOptions {
    fn default() -> LiveOptions {
        LiveOptions {
            adoption_timeout: Duration::from_secs(10),
            unjoined_views_max: 4_096,
            token_max_age: Duration::from_hours(14 * 24),
            saved_state_max_age: Duration::from_hours(1),
            upload_bytes_max: 2 << 30,
        }
    }
}

impl LiveOptions {
    /// Changes some of the options.
    #[must_use]
    pub fn with(mut self, change: impl FnOnce(&mut LiveOptions)) -> LiveOptions {
        change(&mut self);
        self
    }
}
