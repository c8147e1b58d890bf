//! Typed access to a TOML document (pure). A mistake has its place, and never a value, which may be secret.

use std::{ops::RangeInclusive, time::Duration};

use toml::de::DeValue;

use crate::text;

#[derive(Debug)]
pub(super) struct Mistake {
    /// The place in the file, in bytes.
    pub(super) offset: usize,
    pub(super) message: String,
}

/// A value with its key.
#[derive(Clone, Copy)]
pub(super) struct Field<'a> {
    pub(super) key: &'a str,
    pub(super) value: &'a DeValue<'a>,
    pub(super) offset: usize,
}

/// A table that has only known keys.
pub(super) struct Table<'a> {
    pub(super) own: Field<'a>,
    entries: Vec<Field<'a>>,
}

impl<'a> Field<'a> {
    /// The message continues a sentence whose subject is the key.
    pub(super) fn mistake(&self, message: impl AsRef<str>) -> Mistake {
        Mistake { offset: self.offset, message: format!("`{}` {}", self.key, message.as_ref()) }
    }

    pub(super) fn text(&self) -> Result<&'a str, Mistake> {
        self.value.as_str().ok_or_else(|| self.mistake("has to be text in quotes"))
    }

    pub(super) fn flag(&self) -> Result<bool, Mistake> {
        self.value.as_bool().ok_or_else(|| self.mistake("has to be true or false, without quotes"))
    }

    pub(super) fn number(&self, range: RangeInclusive<u64>) -> Result<u64, Mistake> {
        let number = self
            .value
            .as_integer()
            .and_then(|number| u64::from_str_radix(number.as_str(), number.radix()).ok());
        number.filter(|number| range.contains(number)).ok_or_else(|| {
            self.mistake(format!(
                "has to be a whole number from {} to {}, without quotes",
                range.start(),
                text::count(*range.end())
            ))
        })
    }

    /// A number that may have a fraction.
    pub(super) fn factor(&self, max: f64) -> Result<f64, Mistake> {
        let number = match self.value {
            DeValue::Float(number) => number.as_str().parse().ok(),
            _ => self.number(0..=u64::MAX).ok().map(|number| number as f64),
        };
        number
            .filter(|number| (0.0..=max).contains(number))
            .ok_or_else(|| self.mistake(format!("has to be a number from 0 to {max}, without quotes")))
    }

    pub(super) fn duration(&self, range: RangeInclusive<Duration>) -> Result<Duration, Mistake> {
        match self.value.as_str().and_then(text::parse_duration) {
            None => Err(self.mistake(r#"has to be a time with a unit, in quotes: "500ms", "30s" or "5m""#)),
            Some(duration) if range.contains(&duration) => Ok(duration),
            Some(_) => Err(self.mistake(format!(
                "has to be from {} to {}",
                text::duration(*range.start()),
                text::duration(*range.end())
            ))),
        }
    }

    /// The items of a list. Any other value counts as a list of one.
    pub(super) fn items(&self) -> Vec<Field<'a>> {
        let Some(items) = self.value.as_array() else { return vec![*self] };
        items
            .iter()
            .map(|item| Field { key: self.key, value: item.get_ref(), offset: item.span().start })
            .collect()
    }

    /// The entries of a table, in the order of the file.
    pub(super) fn entries(&self) -> Result<Vec<Field<'a>>, Mistake> {
        let table =
            self.value.as_table().ok_or_else(|| self.mistake("has to be a table of keys and values"))?;
        let mut entries: Vec<_> = table
            .iter()
            .map(|(key, value)| Field {
                key: key.get_ref(),
                value: value.get_ref(),
                offset: key.span().start,
            })
            .collect();
        entries.sort_by_key(|entry| entry.offset);
        Ok(entries)
    }

    pub(super) fn table(&self, known: &[&str]) -> Result<Table<'a>, Mistake> {
        let entries = self.entries()?;
        match entries.iter().find(|entry| !known.contains(&entry.key)) {
            Some(unknown) => Err(unknown.mistake(format!(
                "is unknown; the keys of `{}` are {}",
                self.key,
                known.join(", ")
            ))),
            None => Ok(Table { own: *self, entries }),
        }
    }
}

impl<'a> Table<'a> {
    pub(super) fn get(&self, key: &str) -> Option<Field<'a>> {
        self.entries.iter().find(|entry| entry.key == key).copied()
    }

    /// The example is a line of TOML.
    pub(super) fn require(&self, key: &str, example: &str) -> Result<Field<'a>, Mistake> {
        self.get(key).ok_or_else(|| self.own.mistake(format!("needs `{key}`, as in: {example}")))
    }

    pub(super) fn optional<T>(
        &self,
        key: &str,
        parse: impl FnOnce(Field<'a>) -> Result<T, Mistake>,
    ) -> Result<Option<T>, Mistake> {
        self.get(key).map(parse).transpose()
    }

    pub(super) fn items(&self, key: &str) -> Vec<Field<'a>> {
        self.get(key).map(|field| field.items()).unwrap_or_default()
    }
}
