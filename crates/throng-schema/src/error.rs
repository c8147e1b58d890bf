//! Why types cannot be compared.

/// Why a program's types cannot be compared with its lock file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SchemaError {
    /// The lock file was edited, or has a merge conflict.
    #[error(
        "line {line} is invalid: {cause}; restore the file of the deployed program, and record the changes \
         again"
    )]
    Malformed {
        /// It counts from 1.
        line: usize,
        /// What is wrong.
        cause: String,
    },
    /// A later release has written the lock file.
    #[error("the file has unsupported format version {0}; upgrade Throng")]
    NewerFormat(u32),
    /// These types, each with a place, have no samples and are not marked as unchecked.
    #[error(
        "these types cannot be traced, because they use serde's `untagged`, `tag` or `flatten`, or validate \
         their input:\n\n  {}\n\nAdd a value of each variant to the schema with `.samples([…])`, or leave a \
         type out with `.unchecked::<T>()`. An `App` takes both in `.types(|schema| …)`.",
        .0.join("\n  ")
    )]
    Untraceable(Vec<String>),
    /// An id that was to be accepted belongs to no change.
    #[error("no change has the id `{0}`; run the test without THRONG_SCHEMA to list the ids")]
    UnknownChange(String),
    /// A sample does not survive encoding and decoding.
    #[error("a sample of {type_name} cannot be encoded and decoded again: {cause}")]
    InvalidSample {
        /// The type of the sample.
        type_name: &'static str,
        /// The error of serde.
        cause: String,
    },
}
