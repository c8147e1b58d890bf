//! A set of tables that was checked, and outlives the references to them.

use std::sync::Arc;

use futures_util::future::try_join_all;

use super::{SharedTableError, Step, TableSet, copy::AnyTable, handle::WriterHandle, view::AnyView};

type AnyViews = Vec<Box<dyn AnyView>>;

/// `V` is what a step gets of the tables.
pub(crate) struct Tables<V> {
    pub(super) tables: Vec<Arc<dyn AnyTable>>,
    pub(super) writer: WriterHandle,
    pub(super) assemble: fn(&mut dyn Iterator<Item = Box<dyn AnyView>>) -> V,
    pub(super) disassemble: fn(V, &mut AnyViews),
}

impl<V: 'static> Tables<V> {
    pub(super) fn of<T: TableSet<Views = V>>(set: &T) -> Result<Tables<V>, SharedTableError> {
        let mut listed = Vec::new();
        set.list(&mut listed);
        let (tables, writers): (Vec<_>, Vec<_>) = listed.into_iter().unzip();
        if writers.iter().any(|writer| !writer.is_same(&writers[0])) {
            return Err(SharedTableError::OF_ANOTHER_STORE);
        }
        let name = |index: usize| &tables[index].info().name;
        if (0..tables.len()).any(|index| (0..index).any(|earlier| name(earlier) == name(index))) {
            return Err(SharedTableError::Invalid("a transaction names the same table twice"));
        }
        Ok(Tables { tables, writer: writers[0].clone(), assemble: T::assemble, disassemble: T::disassemble })
    }

    /// As [`Step::new`].
    pub(crate) fn step<O: 'static>(
        &self,
        code: impl FnMut(&mut V) -> O + Send + 'static,
        is_kept: fn(&O) -> bool,
    ) -> Step<O> {
        Step::on(Tables { tables: self.tables.clone(), writer: self.writer.clone(), ..*self }, code, is_kept)
    }

    /// A step that removes as many entries as surely fit into one commit.
    pub(crate) fn removal_step<O: 'static>(&self, result: fn() -> O) -> Step<O> {
        let code = move |views: &mut AnyViews| {
            if let Some(view) = views.iter_mut().find(|view| view.has_entries()) {
                view.remove_page();
            }
            result()
        };
        Step::on(self.untyped(), code, |_| true)
    }

    /// Whether no table has entries, with all writes that any node has committed so far.
    pub(crate) async fn are_empty(&self) -> Result<bool, SharedTableError> {
        let code = |views: &mut AnyViews| !views.iter().any(|view| view.has_entries());
        Step::on(self.untyped(), code, |_| false).submit(|_| false).await
    }

    pub(crate) fn names(&self) -> Vec<String> {
        self.tables.iter().map(|table| table.info().name.to_string()).collect()
    }

    /// Waits until the copies have all that was committed before.
    pub(crate) async fn catch_up(&self) -> Result<(), SharedTableError> {
        try_join_all(self.tables.iter().map(|table| self.writer.catch_up(table.info()))).await.map(drop)
    }

    fn untyped(&self) -> Tables<AnyViews> {
        Tables {
            tables: self.tables.clone(),
            writer: self.writer.clone(),
            assemble: |views| views.collect(),
            disassemble: |views, into| into.extend(views),
        }
    }
}
