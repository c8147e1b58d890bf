//! Names the rights that the database user lacks, before the first write needs them (U34).

use throng_durable::StoreError;

use super::session::{Session, column};

/// A table or the sequence, and its rights with spaces between them.
pub(super) type Rights = (&'static str, &'static str);

const ENTRIES: Rights = ("throng_entries", "SELECT INSERT UPDATE DELETE");

/// `UPDATE` on `throng_store` and on the sequence is used only after a restart of the server.
const OF_STORE: &[Rights] = &[
    ENTRIES,
    ("throng_records", "SELECT INSERT UPDATE DELETE"),
    ("throng_revisions", "SELECT UPDATE"),
    ("throng_store", "SELECT UPDATE"),
    ("throng_tables", "SELECT INSERT UPDATE"),
];
const OF_STORE_READER: &[Rights] = &[
    ("throng_entries", "SELECT"),
    ("throng_records", "SELECT"),
    ("throng_store", "SELECT"),
    ("throng_tables", "SELECT"),
];
const OF_TABLE_READER: &[Rights] = &[("throng_entries", "SELECT"), ("throng_tables", "SELECT")];
const OF_TABLE_WRITER: &[Rights] = &[ENTRIES, ("throng_tables", "SELECT UPDATE")];

/// The statements that grant the missing rights.
const GRANTS: &str = "SELECT format('GRANT %s ON %s TO %I', string_agg(privilege, ', '), name, current_user)
    FROM unnest($1::text[], $2::text[]) needed(name, privileges), unnest(string_to_array(privileges, ' ')) privilege
    WHERE NOT CASE name WHEN 'throng_revisions' THEN has_sequence_privilege(name, privilege)
        ELSE has_table_privilege(name, privilege) END
    GROUP BY name ORDER BY name";

/// Has a row if the user has any of these rights.
const IS_TABLE_WRITER: &str = "SELECT WHERE has_table_privilege('throng_entries', 'INSERT, UPDATE, DELETE')";

/// Has a row if the user has any of these rights.
const IS_STORE_WRITER: &str = "SELECT WHERE has_table_privilege('throng_entries', 'INSERT, UPDATE, DELETE')
    OR has_table_privilege('throng_records', 'INSERT, UPDATE, DELETE')";

/// `current_schema` passes over the schemas without `USAGE`.
const SCHEMA: &str = "SELECT current_schema()::text, has_schema_privilege(current_schema(), 'CREATE'),
    current_setting('search_path')";

impl Session {
    pub(super) async fn require_rights(&mut self, rights: &[Rights]) -> Result<(), StoreError> {
        let (names, privileges): (Vec<_>, Vec<_>) = rights.iter().copied().unzip();
        let rows = self.fetch(sqlx::query(GRANTS).bind(names).bind(privileges)).await?;
        let grants = rows.iter().map(|row| column::<&str>(row, 0)).collect::<Result<Vec<_>, _>>()?;
        if grants.is_empty() {
            return Ok(());
        }
        Err(StoreError::unavailable(format_args!(
            "permission denied: the database user lacks rights that Throng needs; run {}",
            grants.join("; ")
        )))
    }

    /// A user without any right to write may read and back up the store, and gets a warning.
    pub(super) async fn require_store_rights(&mut self) -> Result<(), StoreError> {
        let is_writer = !self.fetch(sqlx::query(IS_STORE_WRITER)).await?.is_empty();
        let checked = self.require_rights(OF_STORE).await;
        let Err(error) = &checked else { return Ok(()) };
        if is_writer || self.require_rights(OF_STORE_READER).await.is_err() {
            return checked;
        }
        tracing::warn!(%error, "the store in PostgreSQL can only be read, and each commit will fail");
        Ok(())
    }

    /// A user may have no right to write. With only some of these rights, each write would fail.
    pub(super) async fn require_table_rights(&mut self) -> Result<(), StoreError> {
        let is_writer = !self.fetch(sqlx::query(IS_TABLE_WRITER)).await?.is_empty();
        self.require_rights(if is_writer { OF_TABLE_WRITER } else { OF_TABLE_READER }).await
    }

    /// Requires the right to create a table that the user does not find.
    pub(super) async fn require_right_to_create(&mut self, table: &str) -> Result<(), StoreError> {
        let rows = self.fetch(sqlx::query(SCHEMA)).await?;
        let Some(schema) = column::<Option<&str>>(&rows[0], 0)? else {
            return Err(StoreError::unavailable(format_args!(
                "cannot find or create {table}: the database user has USAGE on no schema of its search_path \
                 ({}); run GRANT USAGE ON SCHEMA, or change the path",
                column::<&str>(&rows[0], 2)?
            )));
        };
        if column(&rows[0], 1)? {
            return Ok(());
        }
        Err(StoreError::unavailable(format_args!(
            "permission denied for schema {schema}: {table} is missing, and the database user lacks CREATE; \
             grant that right, create the tables in a migration, or grant USAGE on the schema that has them"
        )))
    }
}
