-- The position of each projection into SQL tables, and a hash of the event there. Format 1.
CREATE TABLE IF NOT EXISTS throng_projections (
    name        text PRIMARY KEY,
    position    bigint NOT NULL DEFAULT 0,
    fingerprint bigint
);
