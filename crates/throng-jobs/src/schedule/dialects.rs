//! Finds cron expressions that other schedulers read differently (H28). Pure.

/// By their numbers here and in Debian's cron. Those of Quartz are one higher.
const WEEKDAYS: [&str; 8] = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT", "SUN"];

/// Says how another scheduler reads a valid expression, and how to write each meaning unambiguously.
pub(super) fn ambiguity(expression: &str) -> Option<String> {
    let (start, weekday) = expression.rsplit_once(' ')?;
    let day = start.split(' ').nth(2)?;
    let is_restricted = |field| field != "*" && field != "?";
    if is_restricted(day) && is_restricted(weekday) && !weekday.starts_with('+') {
        let has_star = day.starts_with('*') || weekday.starts_with('*');
        let others = if has_star { "Oban and Debian's cron need" } else { "Oban needs" };
        return Some(format!(
            "the day or the weekday has to match, but {others} both; write `{start} +{weekday}` for both, \
             or two schedules for either"
        ));
    }
    // Quartz refuses an expression without `?`, but people replace that and keep its `#` or `L`.
    if day != "?" && !weekday.contains(['#', 'L', 'l']) {
        return None;
    }
    let here = with_names(weekday, 0)?;
    let in_quartz = with_names(weekday, 1)?;
    (here != in_quartz).then(|| {
        format!(
            "1 is Monday, but Sunday in Quartz and AWS; write `{start} {here}` to keep these days, or \
             `{start} {in_quartz}` for theirs"
        )
    })
}

/// Replaces the numbers of weekdays by names. Returns `None` if a number is below that of Sunday.
fn with_names(field: &str, sunday: usize) -> Option<String> {
    let mut items = Vec::new();
    for item in field.split(',') {
        let (range, suffix) = item.split_at(item.find(['/', '#', 'L', 'l']).unwrap_or(item.len()));
        let mut names = Vec::new();
        for weekday in range.split('-') {
            names.push(match weekday.parse::<usize>() {
                Ok(number) => WEEKDAYS.get(number.checked_sub(sunday)?)?,
                Err(_) => weekday,
            });
        }
        items.push(names.join("-") + suffix);
    }
    Some(items.join(","))
}
