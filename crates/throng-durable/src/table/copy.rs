//! The copy of a table in memory, and how it follows the table's changes.

use std::sync::Arc;

use arc_swap::ArcSwap;
use throng_runtime::__private::contain;

use super::{
    Page, SharedKey, SharedTableError, SharedValue, TableView,
    contents::{Contents, SizeLimits},
    status::TableInfo,
    storage::{Committed, TablePart},
    view::AnyView,
};

pub(super) struct TableCopy<K: SharedKey, V> {
    pub(super) info: Arc<TableInfo>,
    /// Only the writer replaces it, so readers see only states that the table has had.
    pub(super) contents: ArcSwap<Contents<K, V>>,
    pub(super) limits: SizeLimits,
    pub(super) removals_kept: u64,
}

/// A copy without its types.
pub trait AnyTable: Send + Sync {
    /// Its name and state.
    fn info(&self) -> &Arc<TableInfo>;

    /// The position of its entries.
    fn position(&self) -> u64;

    /// Whether its entries are those of this position in this epoch.
    fn is_at(&self, epoch: &str, position: u64) -> bool;

    /// A view of its entries.
    fn view(self: Arc<Self>) -> Box<dyn AnyView>;

    /// Begins to make its next state.
    fn follow(self: Arc<Self>) -> Box<dyn Follower>;
}

/// The next state of a copy, which readers do not see yet.
pub trait Follower: Send {
    /// The name and state of its table.
    fn info(&self) -> &Arc<TableInfo>;

    /// The position after which it needs changes.
    fn position(&self) -> u64;

    /// Applies a page, and returns whether that was the last. If changes may be missing or lost, it begins
    /// again at 0.
    fn apply(&mut self, page: Page) -> Result<bool, SharedTableError>;

    /// Applies the changes that this node has committed directly after its position.
    fn apply_own(&mut self, part: &TablePart, committed: &Committed) -> Result<(), SharedTableError>;

    /// Replaces the entries of the copy.
    fn publish(self: Box<Self>);
}

struct TypedFollower<K: SharedKey, V> {
    table: Arc<TableCopy<K, V>>,
    contents: Contents<K, V>,
}

impl<K: SharedKey, V: SharedValue> AnyTable for TableCopy<K, V> {
    fn info(&self) -> &Arc<TableInfo> {
        &self.info
    }

    fn position(&self) -> u64 {
        self.contents.load().cursor.position
    }

    fn is_at(&self, epoch: &str, position: u64) -> bool {
        let contents = self.contents.load();
        contents.epoch == epoch && contents.cursor.position == position
    }

    fn view(self: Arc<Self>) -> Box<dyn AnyView> {
        let contents = Contents::clone(&self.contents.load());
        Box::new(TableView::new(self, contents))
    }

    fn follow(self: Arc<Self>) -> Box<dyn Follower> {
        Box::new(TypedFollower { contents: Contents::clone(&self.contents.load()), table: self })
    }
}

impl<K: SharedKey, V: SharedValue> Follower for TypedFollower<K, V> {
    fn info(&self) -> &Arc<TableInfo> {
        &self.table.info
    }

    fn position(&self) -> u64 {
        self.contents.cursor.position
    }

    fn apply(&mut self, page: Page) -> Result<bool, SharedTableError> {
        let contents = &mut self.contents;
        if contents.cursor.position == 0 {
            *contents = Contents::new(page.epoch.clone());
        }
        let Some(cursor) = contents.cursor.advance(&page).filter(|_| page.epoch == contents.epoch) else {
            *contents = Contents::new(page.epoch);
            if let Some(SharedTableError::Unavailable(cause)) = &mut self.table.info.status.lock().failure {
                *cause = "the table is being reloaded after an outage".to_owned();
            }
            return Ok(false);
        };
        page.changes.iter().try_for_each(|(position, change)| contents.apply(*position, change))?;
        contents.cursor = cursor;
        Ok(cursor.position == page.head)
    }

    fn apply_own(&mut self, part: &TablePart, committed: &Committed) -> Result<(), SharedTableError> {
        if committed.has_deleted_superseded {
            self.contents.take_superseded();
        }
        for change in &part.changes {
            self.contents.cursor.position += 1;
            self.contents.apply(self.contents.cursor.position, change)?;
        }
        Ok(())
    }

    fn publish(self: Box<Self>) {
        let TypedFollower { table, contents } = *self;
        let entries = contents.len();
        let bytes = contents.bytes;
        contain("dropping a value of a shared table", || table.contents.store(Arc::new(contents)));
        let mut status = table.info.status.lock();
        status.entries = entries;
        status.bytes = bytes;
    }
}
