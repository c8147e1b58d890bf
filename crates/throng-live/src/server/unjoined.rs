//! The views of page loads that wait for their clients (LV7).

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use throng_runtime::Pid;

use super::{DisconnectWatch, ViewServer};

type ViewsByPage = Arc<Mutex<BTreeMap<Box<str>, Entry>>>;

/// A bounded table of waiting views. A join and a timeout both remove the entry, so only one of them wins.
pub(crate) struct UnjoinedViews {
    views: ViewsByPage,
    views_max: usize,
}

struct Entry {
    target: String,
    process: Pid<ViewServer>,
    disconnect: Option<DisconnectWatch>,
}

/// Removes the entry of a view when it is dropped.
pub(crate) struct Registration {
    views: ViewsByPage,
    page: Box<str>,
}

impl UnjoinedViews {
    pub(crate) fn new(views_max: usize) -> UnjoinedViews {
        UnjoinedViews { views: ViewsByPage::default(), views_max }
    }

    /// `None` if the table is full.
    pub(super) fn insert(
        &self,
        page: &str,
        target: &str,
        process: Pid<ViewServer>,
        disconnect: Option<DisconnectWatch>,
    ) -> Option<Registration> {
        let mut views = self.views.lock();
        if views.len() >= self.views_max {
            return None;
        }
        views.insert(page.into(), Entry { target: target.to_owned(), process, disconnect });
        Some(Registration { views: self.views.clone(), page: page.into() })
    }

    /// Takes the view of a page, if it was mounted for this path and query, and after its user's last
    /// disconnect.
    pub(super) fn take(&self, page: &str, target: &str) -> Option<Pid<ViewServer>> {
        let mut views = self.views.lock();
        let entry = views.get(page)?;
        if entry.target != target || entry.disconnect.as_ref().is_some_and(DisconnectWatch::has_happened) {
            return None;
        }
        views.remove(page).map(|entry| entry.process)
    }
}

impl Registration {
    /// Removes the entry. False if a join has taken it.
    pub(super) fn withdraw(&self) -> bool {
        self.views.lock().remove(&self.page).is_some()
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.withdraw();
    }
}
