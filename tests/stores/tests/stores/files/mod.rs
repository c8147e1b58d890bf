//! The rules of stored files, U93 to U97. The tests of the `throng` command have U98, and an S3 server.

mod album;
mod lives;
mod serving;
mod storing;
