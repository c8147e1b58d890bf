//! Decodes one cell, in the form that its type expects (U114). Pure.

use std::any::type_name;

use jiff::civil::DateTime;
use serde::{
    Deserializer,
    de::{Error as _, IntoDeserializer, Visitor},
    forward_to_deserialize_any,
};
use serde_json::{Error, Value, json};

use crate::{
    cell::Cell,
    column::ColumnKind,
    datum::{Class, EPOCH},
    decimal::Decimal,
    query::reader::ResultColumn,
    time::{Suffix, Time},
};

/// serde decodes it as a `Duration`, so only the name of its struct tells the type.
pub(super) const SYSTEM_TIME: &str = "SystemTime";

#[derive(Clone, Copy)]
pub(super) struct Field<'a> {
    pub(super) column: &'a ResultColumn,
    pub(super) cell: &'a Cell,
    pub(super) guess: Guess,
}

/// For a flattened field, serde does not tell the type. A row that fails is tried with the other guesses.
#[derive(Clone, Copy, Default)]
pub(super) struct Guess {
    has_booleans: bool,
    has_local_times: bool,
}

/// What a type has asked for.
#[derive(Clone, Copy)]
struct Wanted {
    form: Form,
    rust_type: &'static str,
    visitor: &'static str,
}

#[derive(Clone, Copy, PartialEq)]
enum Form {
    Any,
    Text,
    Nanoseconds,
    SystemTime,
    Tuple(usize),
    /// A list, a map, a struct or an enum.
    Compound,
}

impl Guess {
    pub(super) const OTHERS: [Guess; 3] = [
        Guess { has_booleans: true, has_local_times: false },
        Guess { has_booleans: false, has_local_times: true },
        Guess { has_booleans: true, has_local_times: true },
    ];
}

impl Field<'_> {
    /// Its error names the column and both types, but no stored value.
    fn decode<'de, V: Visitor<'de>>(
        self,
        form: Form,
        decode: impl FnOnce(Value) -> Result<V::Value, Error>,
    ) -> Result<V::Value, Error> {
        let wanted = Wanted { form, rust_type: type_name::<V::Value>(), visitor: type_name::<V>() };
        decode(self.to_json(wanted)).map_err(|_| self.misfit(wanted.rust_type))
    }

    fn misfit(self, rust_type: &str) -> Error {
        let advice = if *self.cell == Cell::Null { "; use an `Option`, or `coalesce`" } else { "" };
        let (stored, column) = (self.cell.type_name(), &self.column.name);
        Error::custom(format_args!(
            "the {stored} in the column `{column}` does not fit `{rust_type}`{advice}"
        ))
    }

    fn to_json(self, wanted: Wanted) -> Value {
        let class =
            if wanted.form == Form::SystemTime { Some(Class::Instant) } else { Class::of(wanted.rust_type) };
        let special = match (self.cell, &self.column.kind) {
            (Cell::Real(number), ColumnKind::Decimal { scale, .. })
                if class.is_some() || wanted.form == Form::Text =>
            {
                Some(decimal_text(*number, *scale).into())
            }
            (Cell::Real(number), _) if class == Some(Class::Decimal) => Some(number.to_string().into()),
            (Cell::Integer(flag @ (0 | 1)), ColumnKind::Boolean)
                if self.guess.has_booleans && wanted.is_buffer() =>
            {
                Some((*flag == 1).into())
            }
            (Cell::Text(text), ColumnKind::Json) => serde_json::from_str(text)
                .ok()
                .filter(|json: &Value| wanted.form != Form::Text || json.is_string()),
            (Cell::Text(text), _) if class.is_some() && !text.starts_with(['[', '{']) => {
                class.zip(Time::parse(text)).and_then(|(class, time)| wanted.time(class, time))
            }
            (Cell::Text(text), ColumnKind::Timestamp) if wanted.form == Form::Any => {
                Some((text.replace(' ', "T") + if self.guess.has_local_times { "" } else { "Z" }).into())
            }
            (Cell::Text(text), _) if wanted.is_compound() && text.starts_with(['[', '{']) => {
                serde_json::from_str(text).ok()
            }
            _ => None,
        };
        special.unwrap_or_else(|| self.cell.clone().into_json())
    }
}

impl Wanted {
    fn is_compound(self) -> bool {
        matches!(self.form, Form::Tuple(_) | Form::Compound)
    }

    /// serde keeps the values of flattened fields in this type.
    fn is_buffer(self) -> bool {
        self.rust_type.starts_with("serde") && self.rust_type.contains("::Content")
    }

    /// It is `None` where the text is right as it is.
    fn time(self, class: Class, Time { utc, spelling }: Time) -> Option<Value> {
        let has_offset = spelling.is_some_and(|spelling| spelling.suffix != Suffix::None);
        let is_of_time_crate = self.rust_type.starts_with("time::") && !self.visitor.contains("well_known");
        let since_epoch = utc.duration_since(EPOCH);
        match (class, self.form) {
            (Class::Decimal | Class::Incomparable, _) => None,
            (_, Form::Tuple(length)) => Some(parts_of(utc).get(..length)?.into()),
            (_, Form::Nanoseconds) => Some(i64::try_from(since_epoch.as_nanos()).ok()?.into()),
            (_, Form::SystemTime) => Some(
                json!({ "secs_since_epoch": since_epoch.as_secs(), "nanos_since_epoch": since_epoch.subsec_nanos() }),
            ),
            (Class::Date, _) => None,
            _ if is_of_time_crate => {
                let offset = if self.rust_type.ends_with("OffsetDateTime") { " +00:00:00" } else { "" };
                Some(format!("{} {:.9}{offset}", utc.date(), utc.time()).into())
            }
            _ if has_offset && !self.rust_type.starts_with("time::") => None,
            (Class::Instant, _) => Some(format!("{utc}Z").into()),
            (Class::Local, _) => Some(utc.to_string().into()),
        }
    }
}

/// With the zeros of its column's scale.
fn decimal_text(number: f64, scale: u32) -> String {
    let fits = Decimal::of_float(number).is_some_and(|decimal| decimal.scale() <= scale.into());
    if fits { format!("{number:.0$}", scale as usize) } else { number.to_string() }
}

/// As the crate `time` serializes them. The last three are the offset.
fn parts_of(time: DateTime) -> [i32; 9] {
    let [hour, minute, second] = [time.hour(), time.minute(), time.second()].map(i32::from);
    [time.year().into(), time.day_of_year().into(), hour, minute, second, time.subsec_nanosecond(), 0, 0, 0]
}

macro_rules! decode_as {
    ($($method:ident($($argument:ident: $type:ty),*) = $form:expr, $target:ident($($passed:ident),*);)*) => {$(
        fn $method<V: Visitor<'de>>(self, $($argument: $type,)* visitor: V) -> Result<V::Value, Error> {
            self.decode::<V>($form, |json| json.$target($($passed,)* visitor))
        }
    )*};
}

impl<'de> Deserializer<'de> for Field<'_> {
    type Error = Error;

    forward_to_deserialize_any!(i8 i16 i32 i64 u8 u16 u32 u64 u128 f32 f64 char unit unit_struct identifier ignored_any);
    decode_as! {
        deserialize_str() = Form::Text, deserialize_any();
        deserialize_string() = Form::Text, deserialize_any();
        deserialize_i128() = Form::Nanoseconds, deserialize_i128();
        deserialize_seq() = Form::Compound, deserialize_seq();
        deserialize_map() = Form::Compound, deserialize_map();
        deserialize_bytes() = Form::Compound, deserialize_bytes();
        deserialize_byte_buf() = Form::Compound, deserialize_byte_buf();
        deserialize_tuple(length: usize) = Form::Tuple(length), deserialize_tuple(length);
        deserialize_tuple_struct(name: &'static str, length: usize) =
            Form::Compound, deserialize_tuple_struct(name, length);
        deserialize_struct(name: &'static str, fields: &'static [&'static str]) =
            if name == SYSTEM_TIME { Form::SystemTime } else { Form::Compound }, deserialize_struct(name, fields);
        deserialize_enum(name: &'static str, variants: &'static [&'static str]) =
            Form::Compound, deserialize_enum(name, variants);
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.cell {
            Cell::Real(infinity) if infinity.is_infinite() => visitor.visit_f64(*infinity),
            _ => self.decode::<V>(Form::Any, |json| json.deserialize_any(visitor)),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.cell {
            Cell::Integer(flag @ (0 | 1)) => visitor.visit_bool(*flag == 1),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if *self.cell == Cell::Null { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }
}

impl IntoDeserializer<'_, Error> for Field<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}
