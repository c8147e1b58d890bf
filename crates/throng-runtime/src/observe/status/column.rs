//! The columns of figures in a status table (pure).

/// A column of figures. Its name has small letters, digits and `_`, and becomes part of a metric's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Column {
    /// Its name, without the unit: `idle`.
    pub name: &'static str,
    /// A sentence that explains its figures.
    pub help: &'static str,
    /// What its figures measure.
    pub unit: Unit,
}

/// What the figures of a [`Column`] measure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Unit {
    /// A number that rises and falls.
    Gauge,
    /// A number that only rises.
    Counter,
    /// A size in bytes.
    Bytes,
    /// A time in seconds.
    Seconds,
    /// A share, from 0 to 1.
    Ratio,
}

impl Column {
    /// A number that rises and falls, such as the length of a queue.
    pub const fn gauge(name: &'static str, help: &'static str) -> Column {
        Column { name, help, unit: Unit::Gauge }
    }

    /// A number that only rises, such as the items processed so far.
    pub const fn counter(name: &'static str, help: &'static str) -> Column {
        Column { name, help, unit: Unit::Counter }
    }

    /// A size in bytes.
    pub const fn bytes(name: &'static str, help: &'static str) -> Column {
        Column { name, help, unit: Unit::Bytes }
    }

    /// A time in seconds, such as the lag of a replica.
    pub const fn seconds(name: &'static str, help: &'static str) -> Column {
        Column { name, help, unit: Unit::Seconds }
    }

    /// A share from 0 to 1, such as the time spent working.
    pub const fn ratio(name: &'static str, help: &'static str) -> Column {
        Column { name, help, unit: Unit::Ratio }
    }
}

impl Unit {
    /// The figure of two rows with the same keys.
    pub(super) fn combine(self, one: f64, other: f64) -> f64 {
        match self {
            Unit::Gauge | Unit::Counter | Unit::Bytes => one + other,
            Unit::Seconds | Unit::Ratio => one.max(other),
        }
    }
}

/// Panics unless all names are valid in Prometheus and differ. `warning` is the name of a column that every table has.
pub(super) const fn check_names(table: &str, keys: &[&str], columns: &[Column]) {
    const fn name<'a>(index: usize, keys: &[&'a str], columns: &[Column]) -> &'a str {
        if index < keys.len() { keys[index] } else { columns[index - keys.len()].name }
    }
    assert!(
        is_name(table),
        "the name of a status table is a small letter, then small letters, digits and `_`"
    );
    let mut index = 0;
    while index < keys.len() + columns.len() {
        let this = name(index, keys, columns);
        assert!(
            is_name(this),
            "the name of a key or column is a small letter, then small letters, digits and `_`"
        );
        assert!(!this.eq_ignore_ascii_case("warning"), "the name `warning` is reserved for `Row::warn`");
        let mut earlier = 0;
        while earlier < index {
            assert!(
                !this.eq_ignore_ascii_case(name(earlier, keys, columns)),
                "two keys or columns have one name"
            );
            earlier += 1;
        }
        index += 1;
    }
}

const fn is_name(name: &str) -> bool {
    let [b'a'..=b'z', rest @ ..] = name.as_bytes() else { return false };
    let mut rest = rest;
    while let [b'a'..=b'z' | b'0'..=b'9' | b'_', others @ ..] = rest {
        rest = others;
    }
    rest.is_empty()
}

#[cfg(test)]
mod tests {
    use std::panic::catch_unwind;

    use super::*;

    #[test]
    fn names_that_prometheus_would_refuse_are_refused() {
        for (table, key, column, is_valid) in [
            ("pool_2", "pool", "idle", true),
            ("", "pool", "idle", false),
            ("2pools", "pool", "idle", false),
            ("pool", "Pool", "idle", false),
            ("pool", "pool", "in use", false),
            ("pool", "pool", "pool", false),
            ("pool", "warning", "idle", false),
        ] {
            let checked = catch_unwind(|| check_names(table, &[key], &[Column::gauge(column, "")]));
            assert_eq!(checked.is_ok(), is_valid, "{table:?}, {key:?}, {column:?}");
        }
    }
}
