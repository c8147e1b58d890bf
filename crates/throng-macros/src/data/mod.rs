//! Expands the derives that describe data: `Record`, `Item`, `Table` and `Column` (pure).

mod column;
mod field;
mod item;
mod record;
mod record_options;
mod table;
mod types;

pub(crate) use self::{
    column::expand as expand_column, item::expand as expand_item, record::expand as expand_record,
    table::expand as expand_table,
};
