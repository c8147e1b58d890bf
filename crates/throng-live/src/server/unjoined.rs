//! The views of page loads that wait for their clients (LV7).

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use throng_runtime::Pid;

use super::ViewServer;

type ViewsByPage = Arc<Mutex<BTreeMap<Box<str>, Entry>>>;

/// A bounded table of waiting views. A join and a timeout both remove the entry, so only one of them wins.
pub(crate) struct UnjoinedViews {
    views: ViewsByPage,
    views_max: usize,
}

struct Entry {
    target: String,
    process: Pid<ViewServer>,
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
    pub(super) fn insert(&self, page: &str, target: &str, process: Pid<ViewServer>) -> Option<Registration> {
        let mut views = self.views.lock();
        if views.len() >= self.views_max {
            return None;
        }
        views.insert(page.into(), Entry { target: target.to_owned(), process });
        Some(Registration { views: self.views.clone(), page: page.into() })
    }

    /// Takes the view of a page, if it was mounted for this path and query.
    pub(super) fn take(&self, page: &str, target: &str) -> Option<Pid<ViewServer>> {
        let mut views = self.views.lock();
        if views.get(page)?.target != target {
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
