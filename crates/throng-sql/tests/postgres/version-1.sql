-- A shared table in format 1: "tea" is { cents: 350 }, and "rum" was removed.
CREATE TABLE IF NOT EXISTS throng_tables (
    name     text PRIMARY KEY,
    format   integer NOT NULL,
    created  timestamptz NOT NULL DEFAULT clock_timestamp(),
    position bigint NOT NULL DEFAULT 0,
    purged   bigint NOT NULL DEFAULT 0
);

CREATE TABLE IF NOT EXISTS throng_entries (
    table_name text NOT NULL REFERENCES throng_tables ON DELETE CASCADE,
    key        bytea NOT NULL,
    value      bytea,
    position   bigint NOT NULL,
    PRIMARY KEY (table_name, key)
);

CREATE INDEX IF NOT EXISTS throng_entries_changes ON throng_entries (table_name, position);
CREATE INDEX IF NOT EXISTS throng_entries_removals ON throng_entries (table_name, position) WHERE value IS NULL;

INSERT INTO throng_tables (name, format, position) VALUES ('products', 1, 3);
INSERT INTO throng_entries VALUES ('products', '\xa3746561', '\x81a563656e7473cd015e', 1), ('products', '\xa372756d', NULL, 3);
