//! Parses a date in lower case into its possible meanings (pure).

use jiff::civil::Date;

use super::{DateOrder, RecordTimeError};

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
/// The endings of ordinals, and the `T` before a time.
const NUMBER_ENDINGS: [&str; 5] = ["st", "nd", "rd", "th", "t"];
const SEPARATORS: [char; 7] = ['-', '/', '.', ',', '年', '月', '日'];
/// As in POSIX, this year of two digits is the first that belongs to the 20th century.
const CENTURY_PIVOT: i16 = 69;

/// What a date means in each order.
#[derive(Clone, Copy, Debug)]
pub(super) struct Readings {
    without_order: Option<Date>,
    day_first: Option<Date>,
    month_first: Option<Date>,
}

impl Readings {
    pub(super) fn only(date: Date) -> Readings {
        Readings { without_order: Some(date), day_first: Some(date), month_first: Some(date) }
    }

    pub(super) fn choose(self, order: Option<DateOrder>) -> Result<Date, RecordTimeError> {
        match order {
            None => self.without_order.ok_or(RecordTimeError::Ambiguous),
            Some(DateOrder::DayFirst) => self.day_first.ok_or(RecordTimeError::WrongOrder),
            Some(DateOrder::MonthFirst) => self.month_first.ok_or(RecordTimeError::WrongOrder),
        }
    }
}

pub(super) fn parse(text: &str) -> Result<Readings, RecordTimeError> {
    let words = text.split(|letter: char| letter.is_whitespace() || SEPARATORS.contains(&letter));
    let words = words.filter(|word| !["", "at", "of"].contains(word) && position(&WEEKDAYS, word).is_none());
    let [first, second, third] = Vec::from_iter(words.map(without_ending))[..] else {
        return Err(RecordTimeError::Unreadable);
    };
    if position(&MONTHS, first).is_some() {
        return date(third, first, second).map(Readings::only);
    }
    if first.len() == 4 {
        return date(first, second, third).map(Readings::only);
    }
    let day_first = date(third, second, first);
    if position(&MONTHS, second).is_some() {
        return day_first.map(Readings::only);
    }
    let month_first = date(third, first, second);
    let any = day_first.or(month_first)?;
    let year_first = date(first, second, third);
    let without_order = if text.contains('.') {
        day_first.ok()
    } else {
        [month_first, year_first].into_iter().flatten().all(|other| other == any).then_some(any)
    };
    Ok(Readings { without_order, day_first: day_first.ok(), month_first: month_first.ok() })
}

fn date(year: &str, month: &str, day: &str) -> Result<Date, RecordTimeError> {
    let year = match (year.len(), year.parse::<i16>()) {
        (4, Ok(year)) => year,
        (2, Ok(year)) if year < CENTURY_PIVOT => 2000 + year,
        (2, Ok(year)) => 1900 + year,
        _ => return Err(RecordTimeError::Unreadable),
    };
    let month = position(&MONTHS, month).or(month.parse().ok()).ok_or(RecordTimeError::Unreadable)?;
    let day = day.parse().map_err(|_| RecordTimeError::Unreadable)?;
    Date::new(year, month, day).map_err(|_| RecordTimeError::OutOfRange)
}

/// The number, from 1, of the name that the word spells or abbreviates.
fn position(names: &[&str], word: &str) -> Option<i8> {
    let index = names.iter().position(|name| word.len() >= 3 && name.starts_with(word))?;
    Some(index as i8 + 1)
}

fn without_ending(word: &str) -> &str {
    let ending = word.trim_start_matches(|letter: char| letter.is_ascii_digit());
    if NUMBER_ENDINGS.contains(&ending) { &word[..word.len() - ending.len()] } else { word }
}
