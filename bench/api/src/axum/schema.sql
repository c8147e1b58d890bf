CREATE TABLE users (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    email text NOT NULL UNIQUE
);

CREATE TABLE api_tokens (
    hash bytea PRIMARY KEY,
    owner bigint NOT NULL REFERENCES users ON DELETE CASCADE
);

CREATE TABLE articles (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    author bigint NOT NULL REFERENCES users ON DELETE CASCADE,
    slug text NOT NULL UNIQUE,
    title text NOT NULL CHECK (title <> ''),
    body text NOT NULL,
    tags text[] NOT NULL,
    favorites integer NOT NULL DEFAULT 0
);
CREATE INDEX ON articles (author);

CREATE TABLE favorites (
    article bigint REFERENCES articles ON DELETE CASCADE,
    fan bigint REFERENCES users ON DELETE CASCADE,
    PRIMARY KEY (article, fan)
);

CREATE TABLE comments (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    article bigint NOT NULL REFERENCES articles ON DELETE CASCADE,
    author bigint REFERENCES users ON DELETE SET NULL,
    text text NOT NULL CHECK (text <> '')
);
CREATE INDEX ON comments (article, id);
CREATE INDEX ON comments (author);
