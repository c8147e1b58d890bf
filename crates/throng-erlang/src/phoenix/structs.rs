//! Writes Elixir's dates, times and decimals as text (pure, E28).

use throng_etf::Term;

/// Returns `None` for any other term, and for another calendar than ISO.
pub(super) fn text_of(term: &Term) -> Option<String> {
    match (term.struct_name()?, term.field("calendar").and_then(Term::as_atom)) {
        ("Elixir.Decimal", _) => decimal(term),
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

/// Writes the scientific form, which is plain for usual amounts.
fn decimal(term: &Term) -> Option<String> {
    let sign = if number(term, "sign")? < 0 { "-" } else { "" };
    let digits = match term.field("coef")? {
        Term::Integer(coefficient) => coefficient.to_string(),
        special => {
            return Some(format!("{sign}{}", if special.as_atom()? == "inf" { "Infinity" } else { "NaN" }));
        }
    };
    let exponent = number(term, "exp")?;
    let magnitude = exponent + digits.len() as i64 - 1;
    if exponent > 0 || magnitude < -6 {
        let (first, others) = digits.split_at(1);
        return Some(format!(
            "{sign}{first}{}{others}E{magnitude:+}",
            if others.is_empty() { "" } else { "." }
        ));
    }
    if exponent == 0 {
        return Some(format!("{sign}{digits}"));
    }
    let places = exponent.unsigned_abs() as usize;
    let padded = format!("{digits:0>width$}", width = places + 1);
    let (whole, fraction) = padded.split_at(padded.len() - places);
    Some(format!("{sign}{whole}.{fraction}"))
}
