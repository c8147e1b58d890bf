//! A projection into shared tables, whose writes are committed with its record.

use std::{panic::resume_unwind, sync::Arc};

use super::{
    error::ProjectionResult,
    read_model::{Batch, Failure, ModelFuture, ModelInput, ReadModel},
};
use crate::{
    event_log::projectors,
    events::aggregate::Aggregate,
    store::{Store, Transaction},
    table::{ProcessCommit, SharedTableError, Step, Tables},
};

type Project<E, V> = Arc<dyn Fn(&ModelInput<E>, &mut V) -> ProjectionResult + Send + Sync>;

pub(super) struct TableModel<A: Aggregate, V> {
    tables: Result<Tables<V>, SharedTableError>,
    project: Project<A::Event, V>,
}

impl<A: Aggregate, V: 'static> TableModel<A, V> {
    pub(super) fn new(
        tables: Result<Tables<V>, SharedTableError>,
        project: impl Fn(&ModelInput<A::Event>, &mut V) -> ProjectionResult + Send + Sync + 'static,
    ) -> Self {
        TableModel { tables, project: Arc::new(project) }
    }

    fn tables(&self) -> Result<&Tables<V>, SharedTableError> {
        self.tables.as_ref().map_err(Clone::clone)
    }
}

impl<A: Aggregate, V: 'static> ReadModel for TableModel<A, V> {
    fn project<'a>(&'a self, store: &'a Store, batch: Batch) -> ModelFuture<'a, ()> {
        Box::pin(async move {
            let events = batch.decode::<A>()?;
            let project = self.project.clone();
            if events.is_empty() {
                return Ok(projectors::commit(store, batch.record).await?);
            }
            let code = move |views: &mut V| {
                events.iter().try_for_each(|event| project(event, views)).map_err(|error| error.to_string())
            };
            commit(store, self.tables()?.step(code, Result::is_ok), batch.record).await
        })
    }

    fn clear<'a>(&'a self, store: &'a Store, more: Transaction, last: Transaction) -> ModelFuture<'a, ()> {
        Box::pin(async move {
            let tables = self.tables()?;
            match tables.are_empty().await? {
                true => Ok(projectors::commit(store, last).await?),
                false => commit(store, tables.removal_step(|| Ok(())), more).await,
            }
        })
    }

    fn refresh(&self) -> ModelFuture<'_, ()> {
        Box::pin(async { Ok(self.tables()?.catch_up().await?) })
    }

    fn table_names(&self) -> Vec<String> {
        self.tables().map(Tables::names).unwrap_or_default()
    }

    fn has_entries(&self) -> ModelFuture<'_, bool> {
        Box::pin(async { Ok(!self.tables()?.are_empty().await?) })
    }

    fn defect(&self) -> Option<String> {
        self.tables().err().map(|error| error.to_string())
    }
}

async fn commit(store: &Store, step: Step<Result<(), String>>, record: Transaction) -> Result<(), Failure> {
    let answer = step.submit_with(Result::is_ok, Some(ProcessCommit::new(store, record))).await;
    let (result, revisions) = answer.unwrap_or_else(|panic| resume_unwind(panic))?;
    result.map_err(Failure::Failed)?;
    projectors::announce(store, &revisions.ok_or(Failure::Conflict)?);
    Ok(())
}
