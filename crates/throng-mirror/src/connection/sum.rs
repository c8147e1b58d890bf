//! `sum` and `total` that add decimals exactly (U114).
//!
//! A function does not learn the column of its argument. So each float that a `DECIMAL` column could have is
//! added as that decimal, and any other as a float.

use rusqlite::{
    Connection, Error, Result,
    functions::{Aggregate, Context, FunctionFlags, WindowAggregate},
    types::ValueRef,
};

use super::deterministic;
use crate::{
    cell::Cell,
    decimal::{DIGITS_MAX, Decimal},
};

struct Sum {
    scale: u32,
    /// `total` is always a float, also of no rows.
    is_total: bool,
}

#[derive(Default)]
struct Addends {
    count: i64,
    integers: i128,
    /// In units of the last digit of the scale.
    decimals: i128,
    decimal_count: i64,
    floats: f64,
    /// What the rounding of `floats` has lost.
    compensation: f64,
    float_count: i64,
}

pub(super) fn replace_sums(connection: &Connection, scale: u32) -> Result<()> {
    assert!(scale <= DIGITS_MAX, "an `i128` holds the units of a hundred million decimals");
    let flags = || deterministic() | FunctionFlags::SQLITE_INNOCUOUS;
    connection.create_window_function("sum", 1, flags(), Sum { scale, is_total: false })?;
    connection.create_window_function("total", 1, flags(), Sum { scale, is_total: true })
}

impl Sum {
    /// The sign is -1 for a value that leaves a window.
    fn add(&self, addends: &mut Addends, value: ValueRef<'_>, sign: i64) -> Result<()> {
        let text = value.as_str().unwrap_or_default().trim();
        let float = match (value, text.parse::<i64>()) {
            (ValueRef::Null, _) => return Ok(()),
            (ValueRef::Integer(integer), _) | (_, Ok(integer)) => {
                addends.count += sign;
                addends.integers += i128::from(integer) * i128::from(sign);
                return Ok(());
            }
            (ValueRef::Real(float), _) => float,
            _ => Decimal::parse(text).map_or(0.0, |decimal| decimal.nearest_float()),
        };
        addends.count += sign;
        match self.units(float) {
            Some(units) => {
                addends.decimal_count += sign;
                addends.decimals =
                    addends.decimals.checked_add(units * i128::from(sign)).ok_or_else(too_long)?;
            }
            None => addends.add_float(float * sign as f64, sign),
        }
        Ok(())
    }

    /// The quotient of two whole floats is the float nearest to it, as is that of a stored decimal.
    fn units(&self, float: f64) -> Option<i128> {
        (0..=self.scale).find_map(|scale| {
            let power = 10_u64.pow(scale) as f64;
            let whole = (float * power).round();
            let is_exact = whole.abs() < 10_u64.pow(DIGITS_MAX) as f64 && whole / power == float;
            is_exact.then(|| whole as i128 * 10_i128.pow(self.scale - scale))
        })
    }

    fn result(&self, addends: &Addends) -> Result<Cell> {
        if !self.is_total && addends.decimal_count + addends.float_count == 0 {
            let sum = i64::try_from(addends.integers).map_err(|_| failure("integer overflow"))?;
            return Ok(if addends.count == 0 { Cell::Null } else { Cell::Integer(sum) });
        }
        let units = addends.integers.checked_mul(10_i128.pow(self.scale));
        let units = units.and_then(|units| units.checked_add(addends.decimals)).ok_or_else(too_long)?;
        let exact = Decimal::parse(&format!("{units}e-{}", self.scale)).expect("it is a number");
        if addends.float_count > 0 {
            return Ok(Cell::Real(exact.nearest_float() + addends.compensation + addends.floats));
        }
        if addends.decimal_count > 0 && exact.significant_digits() > DIGITS_MAX as usize {
            return Err(too_long());
        }
        Ok(Cell::Real(exact.nearest_float()))
    }
}

impl Addends {
    /// Neumaier's summation, which SQLite uses too.
    fn add_float(&mut self, float: f64, sign: i64) {
        let sum = self.floats + float;
        let (large, small) =
            if self.floats.abs() >= float.abs() { (self.floats, float) } else { (float, self.floats) };
        if sum.is_finite() {
            self.compensation += (large - sum) + small;
        }
        self.floats = sum;
        self.float_count += sign;
    }
}

impl Aggregate<Addends, Cell> for Sum {
    fn init(&self, _: &mut Context<'_>) -> Result<Addends> {
        Ok(Addends::default())
    }

    fn step(&self, context: &mut Context<'_>, addends: &mut Addends) -> Result<()> {
        self.add(addends, context.get_raw(0), 1)
    }

    fn finalize(&self, _: &mut Context<'_>, addends: Option<Addends>) -> Result<Cell> {
        self.result(&addends.unwrap_or_default())
    }
}

impl WindowAggregate<Addends, Cell> for Sum {
    fn value(&self, addends: Option<&mut Addends>) -> Result<Cell> {
        self.result(addends.unwrap_or(&mut Addends::default()))
    }

    fn inverse(&self, context: &mut Context<'_>, addends: &mut Addends) -> Result<()> {
        self.add(addends, context.get_raw(0), -1)
    }
}

fn too_long() -> Error {
    failure(&format!("a sum of decimals has more than {DIGITS_MAX} digits, and would not be exact"))
}

fn failure(cause: &str) -> Error {
    Error::UserFunctionError(cause.into())
}
