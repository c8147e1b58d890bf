-- One row, which `open_store` adds.
CREATE TABLE IF NOT EXISTS throng_store (
    only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    id       text NOT NULL,
    format   integer NOT NULL,
    -- The start time of the server, and the transaction, that last raised `throng_revisions` to the current time.
    server   text NOT NULL
);

-- The spaces without a feed. A row without a value only holds a lock, and is deleted before its transaction ends.
CREATE TABLE IF NOT EXISTS throng_records (
    space    text COLLATE "C" NOT NULL,
    key      bytea NOT NULL,
    revision bigint NOT NULL,
    value    bytea,
    PRIMARY KEY (space, key)
) WITH (fillfactor = 80);

CREATE SEQUENCE IF NOT EXISTS throng_revisions;
