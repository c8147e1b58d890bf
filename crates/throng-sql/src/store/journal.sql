-- Version 1. The tables are unlogged, so a crash or a failover empties both, and mirrors notice that.

-- The keys that one statement has written.
CREATE UNLOGGED TABLE IF NOT EXISTS throng_journal (
    writer xid8 NOT NULL DEFAULT pg_current_xact_id(),
    spaces text[] NOT NULL,
    keys   bytea[] NOT NULL
);
CREATE INDEX IF NOT EXISTS throng_journal_writers ON throng_journal (writer);

-- One row, which the first mirror adds. A purge removes the keys that the previous `mark` sees.
CREATE UNLOGGED TABLE IF NOT EXISTS throng_journal_state (
    only_row  boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    origin    bigint NOT NULL,
    purges    bigint NOT NULL DEFAULT 0,
    mark      pg_snapshot NOT NULL DEFAULT pg_current_snapshot(),
    marked_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    purging   pg_snapshot
);

-- Writers need no rights on these tables. The journal stops an hour after its last purge.
CREATE OR REPLACE FUNCTION throng_write_journal() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    INSERT INTO throng_journal (spaces, keys) SELECT array_agg(space), array_agg(key) FROM written
    WHERE value IS NOT NULL AND space IN ('throng.processes', 'throng.items', 'throng.cleanup', 'throng.slots')
        AND (SELECT marked_at > clock_timestamp() - interval '1 hour' FROM throng_journal_state WHERE only_row)
    HAVING count(*) > 0;
    RETURN NULL;
END $$;

DO $$
DECLARE
    event text;
BEGIN
    EXECUTE format('ALTER FUNCTION throng_write_journal() SET search_path = %I, pg_temp', current_schema());
    FOREACH event IN ARRAY ARRAY['insert', 'update', 'delete'] LOOP
        CONTINUE WHEN EXISTS (SELECT FROM pg_trigger
            WHERE tgrelid = 'throng_records'::regclass AND tgname = 'throng_journal_' || event);
        EXECUTE format('CREATE TRIGGER throng_journal_%1$s AFTER %1$s ON throng_records
            REFERENCING %2$s TABLE AS written EXECUTE FUNCTION throng_write_journal()',
            event, CASE event WHEN 'delete' THEN 'OLD' ELSE 'NEW' END);
    END LOOP;
END $$;
