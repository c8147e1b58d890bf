//! SQL over durable states: begin with [`Mirror`].
//!
//! ```text
//!   journal ─► follower ─► row functions ─► file ─► readers ─► queries, watches
//!   store ───────┘ ▲                                              │
//!                  └──────────── asks it to catch up ─────────────┘
//! ```
//!
//! The guide is `docs/data/mirrors.md`. Ids such as `(U82)` refer to `docs/internals/durable-rules.md`.
#![forbid(unsafe_code)]

mod backup_check;
mod builder;
mod cell;
mod column;
mod connection;
mod console;
mod datum;
mod decimal;
mod declared;
mod definition;
mod derived;
mod file;
mod follower;
mod lexer;
mod mirror;
mod query;
mod rows;
mod schema;
mod search;
mod state;
mod statement;
mod status;
mod time;
mod versions;

#[doc(inline)]
pub use throng_macros::{Column, Table};

pub use self::{
    builder::{MirrorBuilder, MirrorError},
    derived::{Column, KeyColumns, Table},
    mirror::{Mirror, MirrorServer},
    query::{SqlQuery, SqlRows},
    rows::Rows,
};

/// For the console, and for the macros. Not public API: it may change in any release.
#[doc(hidden)]
pub mod __private {
    pub use inventory;

    pub use crate::{
        backup_check::SourceGaps,
        console::{ResultSet, StartedMirror},
        declared::{Argument, Declaration, DeclaredQuery},
        derived::{ColumnOf, ForeignColumn, RowCheck, TableDescription, Values, enum_type},
        query::RowType,
    };
}

/// Begins a [query](crate::Mirror::query) that is checked before it runs.
///
/// It takes the mirror, the type of a row, constant SQL, and the parameters: all by position, or all as
/// `name = value`. [`Mirror::check_queries`](crate::Mirror::check_queries) then finds the query, and so do
/// `check-config` and `TestApp::assert_schema`.
///
/// ```
/// # use throng_mirror::{Mirror, query};
/// # async fn example(shop: Mirror) -> Result<(), Box<dyn std::error::Error>> {
/// let carts = query!(shop, u64, "SELECT cart FROM items WHERE name = ?", "tea").all().await?;
/// let count = query!(shop, u64, "SELECT count(*) FROM items WHERE cart = :cart", cart = 7).one().await?;
/// # Ok(()) }
/// ```
#[macro_export]
macro_rules! query {
    (@declare $mirror:expr, $row:ty, $sql:expr, $(($name:expr, $value:expr))*) => {{
        static QUERY: $crate::__private::DeclaredQuery = $crate::__private::DeclaredQuery {
            sql: $sql,
            parameters: &[$($name),*],
            row_type: $crate::__private::RowType::of::<$row>(),
            place: (file!(), line!()),
        };
        $crate::__private::inventory::submit!($crate::__private::Declaration(&QUERY));
        $mirror.query_declared::<$row>(&QUERY, [$($crate::__private::Argument::of(&$value)),*])
    }};
    ($mirror:expr, $row:ty, $sql:expr $(, $name:ident = $value:expr)+ $(,)?) => {
        $crate::query!(@declare $mirror, $row, $sql, $((stringify!($name), $value))+)
    };
    ($mirror:expr, $row:ty, $sql:expr $(, $value:expr)* $(,)?) => {
        $crate::query!(@declare $mirror, $row, $sql, $(("", $value))*)
    };
}
