CREATE TABLE IF NOT EXISTS throng_tables (
    name     text PRIMARY KEY,
    format   integer NOT NULL,
    created  timestamptz NOT NULL DEFAULT clock_timestamp(),
    -- The position of the last change. Each write updates it, so commits are in the order of positions.
    position bigint NOT NULL DEFAULT 0,
    -- The position of the last removal whose row was deleted.
    purged   bigint NOT NULL DEFAULT 0
);

-- The last change of each key. Keys and values are MessagePack with field names; a removal has no value.
CREATE TABLE IF NOT EXISTS throng_entries (
    table_name text NOT NULL REFERENCES throng_tables ON DELETE CASCADE,
    key        bytea NOT NULL,
    value      bytea,
    position   bigint NOT NULL,
    PRIMARY KEY (table_name, key)
);

CREATE INDEX IF NOT EXISTS throng_entries_changes ON throng_entries (table_name, position);
CREATE INDEX IF NOT EXISTS throng_entries_removals ON throng_entries (table_name, position) WHERE value IS NULL;
