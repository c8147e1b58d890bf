//! Where the rows of unreadable values are missing (U91).
//!
//! A query looks here in its own transaction, so it learns of exactly the gaps that its rows have.

use std::collections::BTreeSet;

use rusqlite::{Connection, OptionalExtension};

use super::{FileError, MirrorFile, Summary, counts::SourceSummary};
use crate::{rows::Gap, schema::Schema};

/// An empty `name` stands for any table of the source, and an empty `tenant` for any tenant.
pub(super) const TABLE: &str = "
    CREATE TABLE throng_gaps (
        source INTEGER, key BLOB, name TEXT, tenant TEXT, is_mistake INTEGER,
        PRIMARY KEY (source, key, name, tenant)
    ) WITHOUT ROWID;
    CREATE INDEX throng_extents ON throng_gaps (source, name, tenant);";

const FIND: &str = "SELECT problem FROM throng_gaps INDEXED BY throng_extents CROSS JOIN throng_values
    USING (source, key) WHERE source = ?1 AND name = ?2";
const FIND_FOR_TENANT: &str =
    "SELECT problem FROM throng_gaps INDEXED BY throng_extents CROSS JOIN throng_values
    USING (source, key) WHERE source = ?1 AND name = ?2 AND tenant IN ('', ?3)";

pub(crate) struct FoundGap {
    pub(crate) table: String,
    pub(crate) problem: String,
    /// Whether most values of its source are unreadable.
    pub(crate) is_of_broken_source: bool,
}

/// Finds a gap in these tables, and one of a broken source first. The tenant is a token.
pub(crate) fn find_gap(
    connection: &Connection,
    schema: &Schema,
    summary: &Summary,
    tables: &[usize],
    tenant: Option<&str>,
) -> rusqlite::Result<Option<FoundGap>> {
    if !connection.prepare_cached("SELECT 1 FROM throng_gaps")?.exists([])? {
        return Ok(None);
    }
    let mut sources = Vec::from_iter(&summary.sources);
    sources.sort_by_key(|source| !source.is_broken);
    for source in sources {
        for &index in tables {
            let table = &schema.tables[index];
            let tenant = table.tenant.and(tenant);
            let mut problem = find_problem(connection, source, &table.name, tenant)?;
            if problem.is_none() && may_fill(summary, source, index) {
                problem = find_problem(connection, source, "", tenant)?;
            }
            if let Some(problem) = problem {
                return Ok(Some(FoundGap {
                    table: table.name.clone(),
                    problem,
                    is_of_broken_source: source.is_broken,
                }));
            }
        }
    }
    Ok(None)
}

/// The tenants in whose rows this value has a gap.
pub(super) fn tenants(
    connection: &Connection,
    slot: usize,
    key: &[u8],
) -> rusqlite::Result<BTreeSet<String>> {
    let sql = "SELECT tenant FROM throng_gaps WHERE source = ? AND key = ? AND tenant <> ''";
    connection.prepare_cached(sql)?.query_map((slot as i64, key), |row| row.get(0))?.collect()
}

pub(super) fn remove(connection: &Connection, slot: usize, key: &[u8]) -> rusqlite::Result<()> {
    let sql = "DELETE FROM throng_gaps WHERE source = ? AND key = ?";
    connection.prepare_cached(sql)?.execute((slot as i64, key)).map(drop)
}

/// An extent without a tenant gets the tenants that the value is known to have, from its earlier rows too.
pub(super) fn insert(
    connection: &Connection,
    schema: &Schema,
    (slot, key): (usize, &[u8]),
    gap: &Gap,
    mut tenants: BTreeSet<String>,
) -> rusqlite::Result<()> {
    assert!(!gap.extents.is_empty(), "a gap lies somewhere");
    tenants.extend(gap.extents.iter().filter_map(|extent| extent.tenant.clone()));
    if tenants.is_empty() {
        tenants.insert(String::new());
    }
    let mut insert = connection.prepare_cached("INSERT OR IGNORE INTO throng_gaps VALUES (?, ?, ?, ?, ?)")?;
    for extent in &gap.extents {
        let name = extent.table.map_or("", |table| &schema.tables[table].name);
        for tenant in tenants.iter().filter(|tenant| extent.tenant.as_ref().is_none_or(|own| own == *tenant))
        {
            insert.execute((slot as i64, key, name, tenant, gap.is_mistake))?;
        }
    }
    Ok(())
}

impl MirrorFile {
    /// The problem of a row function that has a mistake for most values. No data can cause that.
    pub(crate) fn mistake(&mut self) -> Result<Option<String>, FileError> {
        let sql = "SELECT problem FROM throng_values WHERE source = ?1 AND key =
            (SELECT DISTINCT key FROM throng_gaps WHERE source = ?1 AND is_mistake LIMIT 1 OFFSET ?2)";
        for (slot, count) in self.counts.sources.iter().enumerate() {
            if count.unreadable > count.readable {
                let problem = self.connection.query_row(sql, (slot as i64, count.readable), |row| row.get(0));
                if let Some(problem) = problem.optional()? {
                    return Ok(Some(problem));
                }
            }
        }
        Ok(None)
    }
}

fn find_problem(
    connection: &Connection,
    source: &SourceSummary,
    name: &str,
    tenant: Option<&str>,
) -> rusqlite::Result<Option<String>> {
    let slot = source.slot as i64;
    let found = match tenant {
        Some(tenant) => {
            connection.prepare_cached(FIND_FOR_TENANT)?.query_row((slot, name, tenant), |row| row.get(0))
        }
        None => connection.prepare_cached(FIND)?.query_row((slot, name), |row| row.get(0)),
    };
    found.optional()
}

/// Only a function's rows tell its tables. So a table without rows may be that of any source.
fn may_fill(summary: &Summary, source: &SourceSummary, table: usize) -> bool {
    let is_unclaimed = summary.sources.iter().all(|other| !other.tables.contains(&table));
    source.tables.contains(&table) || source.tables.is_empty() || is_unclaimed
}
