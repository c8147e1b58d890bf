//! The views of several tables: the uncommitted state of a batch, or of one of its transactions. Pure.

use std::sync::Arc;

use super::{copy::AnyTable, status::TableInfo, storage::TablePart, view::AnyView};

#[derive(Default)]
pub(crate) struct Views(Vec<Box<dyn AnyView>>);

impl Views {
    /// A view of a table with all writes so far.
    pub(super) fn fork(&mut self, table: &Arc<dyn AnyTable>) -> Box<dyn AnyView> {
        let index = self.index_of(table.info()).unwrap_or_else(|| {
            self.0.push(table.clone().view());
            self.0.len() - 1
        });
        self.0[index].fork()
    }

    /// Views of these tables, for work that may be dropped.
    pub(super) fn fork_all(&mut self, tables: &[Arc<dyn AnyTable>]) -> Views {
        Views(tables.iter().map(|table| self.fork(table)).collect())
    }

    /// Takes the reads of forks, and their writes if they are `kept`.
    pub(super) fn merge(&mut self, forks: impl IntoIterator<Item = Box<dyn AnyView>>, are_writes_kept: bool) {
        for mut fork in forks {
            if !are_writes_kept {
                fork.roll_back();
            }
            let index = self.index_of(fork.info()).expect("a fork returns to the views that it came from");
            self.0[index].merge(fork);
        }
    }

    /// Whether it has another copy of this table. The conditions of one commit could not tell the two apart.
    pub(super) fn has_twin_of(&self, table: &Arc<TableInfo>) -> bool {
        self.0.iter().any(|view| view.info().name == table.name && !Arc::ptr_eq(view.info(), table))
    }

    /// The bytes of the conditions, and those of the changes.
    pub(crate) fn bytes(&self) -> (usize, usize) {
        self.0.iter().map(|view| view.bytes()).fold((0, 0), |sum, one| (sum.0 + one.0, sum.1 + one.1))
    }

    pub(super) fn into_forks(self) -> Vec<Box<dyn AnyView>> {
        self.0
    }

    /// What has to be committed of the tables that were used, sorted by name.
    pub(super) fn into_parts(mut self) -> (Vec<Arc<TableInfo>>, Vec<TablePart>) {
        self.0.sort_by(|a, b| a.info().name.cmp(&b.info().name));
        let parts = self.0.into_iter().map(|view| (view.info().clone(), view.into_part()));
        parts.filter(|(_, part)| part.keys_read.as_ref().is_none_or(|keys| !keys.is_empty())).unzip()
    }

    fn index_of(&self, table: &Arc<TableInfo>) -> Option<usize> {
        self.0.iter().position(|view| Arc::ptr_eq(view.info(), table))
    }
}
