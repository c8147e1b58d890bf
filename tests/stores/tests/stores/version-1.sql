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

-- One row, which `open_store` adds.
CREATE TABLE IF NOT EXISTS throng_store (
    only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    id       text NOT NULL,
    format   integer NOT NULL,
    -- The start time of the server for which `throng_revisions` was last raised to the current time.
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

INSERT INTO public.throng_tables VALUES ('orders', 1, '2026-12-27 10:52:03.90145+00', 1, 0);
INSERT INTO public.throng_tables VALUES ('stock', 1, '2026-12-27 10:52:03.883824+00', 4, 0);
INSERT INTO public.throng_entries VALUES ('stock', '\xa36a616d', NULL, 3);
INSERT INTO public.throng_entries VALUES ('orders', '\x01', '\xa67468616e6b73', 1);
INSERT INTO public.throng_entries VALUES ('stock', '\xa3746561', '\x07', 4);
INSERT INTO public.throng_records VALUES ('throng.leases', '\x612f38643239613539353131366564373632', 1798368724062121, '\x0181ab686f6c645f6d696c6c6973cd0a8c');
INSERT INTO public.throng_records VALUES ('throng.claims', '\x6a6f6200226a6f6222', 1798368724062122, '\x0183a56c65617365b2612f38643239613539353131366564373632a46e6f6465a161a66e756d626572cf215cd36e88eaa152');
INSERT INTO public.throng_records VALUES ('throng.expiry', '\x636172747300000663af76d2c0be6b31006669727374', 1798368724062124, '\x');
INSERT INTO public.throng_records VALUES ('throng.replies', '\x63617274730031006669727374', 1798368724062125, '\x0182ab66696e6765727072696e74cfb87ab4ff09dd8615a57265706c79c40103');
INSERT INTO public.throng_records VALUES ('throng.processes', '\x63617274730031', 1798368724062126, '\x0182a5737461746582a776657273696f6e01a56279746573c40100a563616c6c7381cf19d5efee2623083f83a66c6f7765737402a765787069726573cf0006639b63b694a6a77265706c6965738102c40100');
INSERT INTO public.throng_records VALUES ('throng.processes', '\x63617274730032', 1798368724062127, '\x0182a5737461746582a776657273696f6e01a56279746573c40104a563616c6c7381cf19d5efee2623083f83a66c6f7765737403a765787069726573cf0006639b63b6f131a77265706c6965738103c40104');
INSERT INTO public.throng_records VALUES ('throng.permanent', '\x6361727473', 1798368724062128, '\x');
INSERT INTO public.throng_records VALUES ('throng.permanent', '\x63617274730032', 1798368724062129, '\x');
INSERT INTO public.throng_records VALUES ('throng.processes', '\x6a6f6200226a6f6222', 1798368724062130, '\x0182a5737461746582a776657273696f6e01a56279746573c40101a563616c6c7381cf5e890c2fd8e4c2ff83a66c6f7765737401a765787069726573cf0006639b63b7394ca77265706c6965738101c40101');
INSERT INTO public.throng_store VALUES (true, '6512274eafe100fe0fc8b7295bdf1276', 1, '1798368723.520204');
SELECT pg_catalog.setval('public.throng_revisions', 1798368724062131, true);
