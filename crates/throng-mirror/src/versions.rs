//! When the rows of each table and tenant last changed, so that a write wakes only their watches (U89). Pure.

use std::collections::BTreeMap;

use xxhash_rust::xxh3::xxh3_64;

use crate::rows::Extent;

/// Beyond this number, the versions of tenants are forgotten, and all watches read once.
const VERSIONS_MAX: usize = 200_000;

/// A version is the number of a transaction.
#[derive(Default)]
pub(crate) struct Versions {
    latest: u64,
    /// The last change that concerned all tables.
    everything: u64,
    /// For each table, its last change, and its last change that concerned all tenants.
    tables: BTreeMap<usize, (u64, u64)>,
    /// By the table, and the hash of the tenant's token.
    tenants: BTreeMap<(usize, u64), u64>,
}

/// The rows that a query may read.
#[derive(Clone, Default)]
pub(crate) struct Interest {
    pub(crate) tables: Vec<usize>,
    /// The tenant's token.
    pub(crate) tenant: Option<String>,
}

impl Versions {
    pub(crate) fn advance(&mut self, changed: impl IntoIterator<Item = Extent>) {
        self.latest += 1;
        for Extent { table, tenant } in changed {
            let Some(table) = table else {
                self.everything = self.latest;
                continue;
            };
            let (any, all) = self.tables.entry(table).or_default();
            *any = self.latest;
            match tenant {
                Some(tenant) => {
                    *self.tenants.entry((table, xxh3_64(tenant.as_bytes()))).or_default() = self.latest
                }
                None => *all = self.latest,
            }
        }
        if self.tenants.len() > VERSIONS_MAX {
            self.tenants.clear();
            self.everything = self.latest;
        }
    }

    /// A number that grows with each change of these rows.
    pub(crate) fn of(&self, interest: &Interest) -> u64 {
        let of_table = |table: &usize| {
            let (any, all) = self.tables.get(table).copied().unwrap_or_default();
            let Some(tenant) = &interest.tenant else { return any };
            self.tenants.get(&(*table, xxh3_64(tenant.as_bytes()))).map_or(all, |own| all.max(*own))
        };
        interest.tables.iter().map(of_table).fold(self.everything, u64::max)
    }
}
