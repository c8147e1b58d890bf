//! Writes Elixir's dates, times and decimals as text (pure, E16, E28).

use crate::Term;

/// A decimal with a larger exponent is always scientific, so that a few bytes cannot fill the memory.
const PLAIN_EXPONENT_MAX: i64 = 1_000;

/// How a very large or very small decimal is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecimalForm {
    /// `100`, as Jason writes a value.
    Plain,
    /// `1E+2`, as `to_string` writes it, and so Jason a key.
    Scientific,
}

/// Writes a date, a time or a decimal. Returns `None` for any other term, and for another calendar than ISO.
pub fn struct_text(term: &Term, form: DecimalForm) -> Option<String> {
    match (term.struct_name()?, term.field("calendar").and_then(Term::as_atom)) {
        ("Elixir.Decimal", _) => decimal(term, form),
        (_, calendar) if calendar != Some("Elixir.Calendar.ISO") => None,
        ("Elixir.Date", _) => date(term),
        ("Elixir.Time", _) => time(term),
        ("Elixir.NaiveDateTime", _) => Some(format!("{}T{}", date(term)?, time(term)?)),
        ("Elixir.DateTime", _) => Some(format!("{}T{}{}", date(term)?, time(term)?, offset(term)?)),
        _ => None,
    }
}

fn number(term: &Term, field: &str) -> Option<i64> {
    term.field(field)?.as_integer::<i32>().map(i64::from)
}

fn date(term: &Term) -> Option<String> {
    let year = number(term, "year")?;
    let sign = if year < 0 { "-" } else { "" };
    Some(format!("{sign}{:04}-{:02}-{:02}", year.abs(), number(term, "month")?, number(term, "day")?))
}

fn time(term: &Term) -> Option<String> {
    let [microseconds, precision] = term.field("microsecond")?.as_tuple()? else { return None };
    let fraction = format!(".{:06}", microseconds.as_integer::<u32>()?);
    let fraction = fraction.get(..=precision.as_integer()?)?.trim_end_matches('.');
    Some(format!(
        "{:02}:{:02}:{:02}{fraction}",
        number(term, "hour")?,
        number(term, "minute")?,
        number(term, "second")?
    ))
}

fn offset(term: &Term) -> Option<String> {
    let minutes = (number(term, "utc_offset")? + number(term, "std_offset")?) / 60;
    if minutes == 0 && term.field("time_zone")?.as_str() == Some("Etc/UTC") {
        return Some("Z".to_owned());
    }
    Some(format!(
        "{}{:02}:{:02}",
        if minutes < 0 { '-' } else { '+' },
        minutes.abs() / 60,
        minutes.abs() % 60
    ))
}

fn decimal(term: &Term, form: DecimalForm) -> Option<String> {
    let sign = if number(term, "sign")? < 0 { "-" } else { "" };
    let digits = match term.field("coef")? {
        Term::Integer(coefficient) => coefficient.to_string(),
        special => {
            return Some(format!("{sign}{}", if special.as_atom()? == "inf" { "Infinity" } else { "NaN" }));
        }
    };
    let exponent = number(term, "exp")?;
    let magnitude = exponent + digits.len() as i64 - 1;
    let is_plain = form == DecimalForm::Plain && exponent.abs() <= PLAIN_EXPONENT_MAX;
    if !is_plain && (exponent > 0 || magnitude < -6) {
        let (first, others) = digits.split_at(1);
        return Some(format!(
            "{sign}{first}{}{others}E{magnitude:+}",
            if others.is_empty() { "" } else { "." }
        ));
    }
    let places = exponent.unsigned_abs() as usize;
    if exponent >= 0 {
        return Some(format!("{sign}{digits}{}", "0".repeat(places)));
    }
    let padded = format!("{digits:0>width$}", width = places + 1);
    let (whole, fraction) = padded.split_at(padded.len() - places);
    Some(format!("{sign}{whole}.{fraction}"))
}
