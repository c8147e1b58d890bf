CREATE TABLE rooms (
    id integer PRIMARY KEY,
    name text NOT NULL UNIQUE,
    last_number bigint NOT NULL
);

-- The statement that adds a message reads its room, so a foreign key would only repeat that check.
CREATE TABLE messages (
    room integer NOT NULL,
    number bigint NOT NULL,
    id bigint NOT NULL,
    author text NOT NULL,
    text text NOT NULL,
    sent_at bigint NOT NULL,
    PRIMARY KEY (room, number),
    UNIQUE (room, id)
);
