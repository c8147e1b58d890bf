//! What a caller asks of a mirror, and what it may get.

use std::{fmt::Display, sync::Arc, time::Duration};

use throng_durable::queries::QueryError;
use throng_runtime::__private::warn_limited;

use crate::{
    cell::Cell,
    column::ColumnKind,
    datum::Datum,
    definition::Definition,
    file::{FoundGap, Summary},
    lexer::one_line,
    schema::Schema,
    search::scope_token,
    state::{LAG_MAX, State},
    statement::{Binding, Bound, Page, Statement, Warning},
    versions::Interest,
};

const RESULT_BYTES_MAX: usize = 16 << 20;

#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) sql: Arc<str>,
    pub(crate) parameters: Result<Datum, String>,
    pub(crate) tenants: Tenants,
    pub(crate) page: Option<Page>,
    pub(crate) gaps: Gaps,
    pub(crate) allows_stale: bool,
    /// Without one, it also waits for the start of the mirror.
    pub(crate) timeout: Option<Duration>,
    pub(crate) bytes_max: usize,
    /// The reader stops after these.
    pub(crate) rows_max: usize,
    /// Whether the dashboard may show its SQL.
    pub(crate) is_timed: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum Tenants {
    Unnamed,
    One(Result<Datum, String>),
    All,
}

/// What a query does if its tables lack the rows of unreadable values (U91).
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Gaps {
    /// It fails under the new defaults.
    Default,
    /// It fails only if most values of a source are unreadable. The caller shows their number.
    Shown,
    Allowed,
}

/// A request with all that a reader needs to run it.
pub(super) struct Job {
    pub(super) request: Request,
    pub(super) bound: Bound,
    pub(super) access: Access,
    pub(super) interest: Interest,
    pub(super) summary: Arc<Summary>,
}

#[derive(Clone)]
pub(super) enum Access {
    All,
    /// Without a tenant, it reads only the tables that all tenants share.
    Tenant(Option<Cell>),
}

impl Request {
    pub(crate) fn new(sql: &str, parameters: Result<Datum, String>) -> Request {
        Request {
            sql: sql.into(),
            parameters,
            tenants: Tenants::Unnamed,
            page: None,
            gaps: Gaps::Default,
            allows_stale: false,
            timeout: None,
            bytes_max: RESULT_BYTES_MAX,
            rows_max: usize::MAX,
            is_timed: true,
        }
    }

    pub(super) fn timeout(&self) -> Duration {
        self.timeout.unwrap_or(LAG_MAX)
    }

    pub(super) fn invalid(&self, cause: impl Display) -> QueryError {
        QueryError::Invalid(format!("{cause}, in `{}`", one_line(&self.sql)).into())
    }

    pub(super) fn can_read(&self, state: &State) -> bool {
        if self.allows_stale { state.is_built } else { state.is_complete }
    }

    /// Decides whose rows it may read (U113).
    pub(super) fn access(&self, statement: &Statement, definition: &Definition) -> Result<Access, String> {
        let schema = &*definition.schema;
        let has_tenants = schema.tenant_kind.is_some();
        match (&self.tenants, statement.table_that_needs_a_tenant(schema)) {
            (Tenants::All, _) => Ok(Access::All),
            (Tenants::One(tenant), _) => Ok(Access::Tenant(Some(tenant_cell(schema, tenant.clone()?)?))),
            (Tenants::Unnamed, None) => Ok(if has_tenants { Access::Tenant(None) } else { Access::All }),
            (Tenants::Unnamed, Some(table)) => {
                let cause =
                    format!("`{table}` has the rows of all tenants; add `.tenant(…)` or `.all_tenants()`");
                if has_tenants {
                    return Err(cause);
                }
                definition.refuse_or_warn(&format!("a search in `{table}` without a scope"), cause)?;
                Ok(Access::All)
            }
        }
    }

    pub(super) fn bind(
        &self,
        statement: &Statement,
        access: &Access,
        definition: &Definition,
        summary: &Summary,
    ) -> Result<Bound, String> {
        let is_for_tenant = matches!(access, Access::Tenant(_));
        let binding =
            Binding { schema: &definition.schema, forms: &summary.forms, is_for_tenant, page: self.page };
        let bound = statement.bind(self.parameters.clone()?, &binding)?;
        for warning in &bound.warnings {
            match warning {
                Warning::GuessedNames => {
                    let cause =
                        "the parameters have names, but the values have none; pass a struct, or write `?1`";
                    let difference = format!("a tuple for the names in `{}`", one_line(&self.sql));
                    definition.refuse_or_warn(&difference, cause.to_owned())?;
                }
                Warning::TimesAsTexts(column) => {
                    let problem = "a query compares times of different spellings as texts, and may get wrong \
                        rows; declare the column as TIMESTAMP";
                    warn_limited(column, problem, &one_line(&self.sql));
                }
            }
        }
        Ok(bound)
    }

    /// Decides whether the query may go on without the rows of a gap.
    pub(super) fn accept(&self, gap: &FoundGap, definition: &Definition) -> Result<(), String> {
        let FoundGap { table, problem, is_of_broken_source } = gap;
        let cause = format!("`{table}` lacks the rows of {problem}; correct that, or use `allow_gaps()`");
        match self.gaps {
            Gaps::Allowed => Ok(()),
            _ if *is_of_broken_source => {
                Err(format!("most values of a source have no rows, such as {problem}"))
            }
            Gaps::Shown => Ok(()),
            Gaps::Default => definition.refuse_or_warn(&format!("a gap in the table `{table}`"), cause),
        }
    }
}

impl Access {
    pub(super) fn interest(&self, statement: &Statement) -> Interest {
        let tenant = match self {
            Access::Tenant(Some(tenant)) => Some(scope_token(&tenant.clone().into_text())),
            _ => None,
        };
        Interest { tables: statement.tables.clone(), tenant }
    }
}

fn tenant_cell(schema: &Schema, tenant: Datum) -> Result<Cell, String> {
    if schema.tables.iter().all(|table| table.tenant.is_none()) {
        return Err("no table has tenants; mark their column, as in `org TEXT TENANT`".to_owned());
    }
    let tenant = match tenant {
        Datum::Tuple(mut parts) if parts.len() == 1 => parts.remove(0),
        tenant => tenant,
    };
    let cell = schema.tenant_cell(tenant);
    match (cell.map_err(|cause| format!("the tenant {cause}"))?, &schema.tenant_kind) {
        (Cell::Null, _) => Err("the tenant is `None`".to_owned()),
        (Cell::Real(_), _) | (Cell::Text(_), Some(ColumnKind::Integer)) => {
            Err("the tenant does not fit its column".to_owned())
        }
        (cell, _) => Ok(cell),
    }
}
