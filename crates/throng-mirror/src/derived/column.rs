//! `Column`: the SQL type of a Rust type.

use std::{
    any::type_name,
    collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque},
    marker::PhantomData,
    net::IpAddr,
    time::SystemTime,
};

use serde::{
    Deserializer,
    de::{DeserializeOwned, Error as _, Visitor, value::Error},
    forward_to_deserialize_any,
};
use throng_durable::records::Id;

use crate::datum::Class;

/// A type that has a column in a derived [`Table`](crate::Table). `#[derive(Column)]` implements it.
///
/// The derives also know the times of chrono and time, and the UUIDs of uuid.
#[diagnostic::on_unimplemented(
    message = "`{Self}` has no column in a table",
    note = "for a type of your own, add `#[derive(Column)]` to it; or `#[derive(Table)]`, and \
            `#[table(flatten)]` to the field",
    note = "otherwise give the field `#[table(column = \"TYPE\")]`, such as TEXT or JSON, or `#[table(skip)]`"
)]
pub trait Column {
    /// Whether a field of this type has an id.
    #[doc(hidden)]
    const HAS_IDS: bool = false;

    /// The type in `CREATE TABLE`, such as `TEXT` or `DECIMAL(12, 2)`.
    fn sql_type() -> String;
}

macro_rules! columns {
    ($sql:literal: $($type:ty),*) => {$(
        #[diagnostic::do_not_recommend]
        impl Column for $type {
            fn sql_type() -> String {
                $sql.to_owned()
            }
        }
    )*};
}

columns!("BOOLEAN": bool);
columns!("INTEGER": i8, i16, i32, i64, isize, u8, u16, u32, u64, usize);
columns!("REAL": f32, f64);
columns!("TEXT": String, char, IpAddr, jiff::civil::Time);
columns!("TIMESTAMP": SystemTime, jiff::Timestamp, jiff::ZonedDateTime, jiff::civil::DateTime);
columns!("DATE": jiff::civil::Date);
columns!("JSON": serde_json::Value);

#[diagnostic::do_not_recommend]
impl<T> Column for Id<T> {
    fn sql_type() -> String {
        "TEXT".to_owned()
    }
}

macro_rules! generic_columns {
    ($([$($parameters:tt)*] $type:ty => $sql:expr;)*) => {$(
        #[diagnostic::do_not_recommend]
        impl<$($parameters)* T: Column> Column for $type {
            const HAS_IDS: bool = T::HAS_IDS;

            fn sql_type() -> String {
                $sql.into()
            }
        }
    )*};
}

generic_columns! {
    [] Option<T> => T::sql_type();
    [] Box<T> => T::sql_type();
    [] Vec<T> => "JSON";
    [] VecDeque<T> => "JSON";
    [] BTreeSet<T> => "JSON";
    [] HashSet<T> => "JSON";
    [K,] BTreeMap<K, T> => "JSON";
    [K,] HashMap<K, T> => "JSON";
}

/// The key of a record or an item: a [`Column`], or a tuple of up to four.
#[diagnostic::on_unimplemented(
    message = "the key `{Self}` has no columns in a table",
    note = "add `#[derive(Column)]` to its type, or write this table by hand"
)]
pub trait KeyColumns {
    /// The SQL type of each part.
    fn sql_types() -> Vec<String>;
}

impl<T: Column> KeyColumns for T {
    fn sql_types() -> Vec<String> {
        vec![T::sql_type()]
    }
}

macro_rules! tuple_keys {
    ($(($($part:ident),*))*) => {$(
        impl<$($part: Column),*> KeyColumns for ($($part,)*) {
            fn sql_types() -> Vec<String> {
                vec![$($part::sql_type()),*]
            }
        }
    )*};
}

tuple_keys!((A, B)(A, B, C)(A, B, C, D));

/// A type with the name of another crate's time or UUID. The compiler prefers the inherent function.
#[derive(Debug)]
pub struct ColumnOf<T>(PhantomData<T>);

impl<T: Column> ColumnOf<T> {
    /// Its own column.
    pub fn sql_type() -> String {
        T::sql_type()
    }
}

/// The function of a [`ColumnOf`] whose type is no `Column`.
pub trait ForeignColumn {
    /// It is empty for an unknown type, which the mirror then refuses.
    fn sql_type() -> String;
}

impl<T> ForeignColumn for ColumnOf<T> {
    fn sql_type() -> String {
        let sql_type = match Class::of(type_name::<T>()) {
            Some(Class::Instant | Class::Local) => "TIMESTAMP",
            Some(Class::Date) => "DATE",
            _ if type_name::<T>().starts_with("uuid::") => "UUID",
            _ => "",
        };
        sql_type.to_owned()
    }
}

/// The `ENUM` of plain variants, by the names that serde gives them.
pub fn enum_type<T: DeserializeOwned>() -> String {
    let mut variants: &[&str] = &[];
    drop(T::deserialize(Variants(&mut variants)));
    if variants.is_empty() {
        return String::new();
    }
    let quoted = Vec::from_iter(variants.iter().map(|name| format!("'{}'", name.replace('\'', "''"))));
    format!("ENUM({})", quoted.join(", "))
}

/// Notes the variants that a type asks for.
struct Variants<'a>(&'a mut &'static [&'static str]);

impl<'de> Deserializer<'de> for Variants<'_> {
    type Error = Error;

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map struct identifier ignored_any
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(Error::custom("there is no value"))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        *self.0 = variants;
        self.deserialize_any(visitor)
    }
}
