//! Edits of existing files, in a form that people can follow too (pure).
//!
//! ```text
//! src/lib.rs
//!   below `mod data;`
//!       pub mod cart;
//! ```
//!
//! A place is `above`, `below`, `replace` or `remove`, and the beginning of a line.

use std::iter;

/// The indentation of the lines that a step adds.
const ADDED: &str = "      ";

/// The edited text. `None` unless each place is exactly one line.
pub(super) fn apply(source: &str, steps: &str) -> Option<String> {
    let mut lines = Vec::from_iter(source.lines().map(str::to_owned));
    let mut steps = steps.lines().peekable();
    while let Some(place) = steps.next() {
        let added = iter::from_fn(|| steps.next_if(|line| line.starts_with(ADDED)));
        apply_step(&mut lines, place, &Vec::from_iter(added.map(str::trim_start)))?;
    }
    let line_end = if source.contains("\r\n") { "\r\n" } else { "\n" };
    Some(lines.join(line_end) + line_end)
}

fn apply_step(lines: &mut Vec<String>, place: &str, added: &[&str]) -> Option<()> {
    let (verb, beginning) = place.trim().trim_end_matches('`').split_once(" `")?;
    let found = Vec::from_iter((0..lines.len()).filter(|at| lines[*at].trim_start().starts_with(beginning)));
    let [at] = found[..] else { return None };
    // A module was removed without its lines, and is generated again.
    if !added.is_empty() && added.iter().all(|new| lines.iter().any(|line| line.trim() == *new)) {
        return Some(());
    }
    let start = match (verb, added.first().and_then(|line| module_of(line))) {
        ("below", Some(module)) => sorted_position(lines, at, module),
        ("below", None) => at + 1,
        _ => at,
    };
    let end = if matches!(verb, "replace" | "remove") { at + 1 } else { start };
    // The first and the last line of a block have the indentation of their neighbour in it.
    let neighbour = match verb {
        "below" => at + 1,
        "above" => at.saturating_sub(1),
        _ => at,
    };
    let indentation =
        |at: usize| lines.get(at).map_or("", |line| &line[..line.len() - line.trim_start().len()]);
    let indentation = indentation(at).max(indentation(neighbour)).to_owned();
    lines.splice(start..end, added.iter().map(|line| format!("{indentation}{line}")));
    Some(())
}

/// Where rustfmt would put a module among those around the line `at`.
fn sorted_position(lines: &[String], at: usize, module: &str) -> usize {
    let mut position = at + 1;
    while lines.get(position).and_then(|line| module_of(line)).is_some_and(|other| other < module) {
        position += 1;
    }
    while position > 0 && module_of(&lines[position - 1]).is_some_and(|other| other > module) {
        // An attribute or a comment stays with its module.
        if position > 1 && lines[position - 2].starts_with(['#', '/']) {
            break;
        }
        position -= 1;
    }
    position
}

fn module_of(line: &str) -> Option<&str> {
    line.trim_start_matches("pub ").strip_prefix("mod ")?.strip_suffix(';')
}

#[cfg(test)]
mod tests {
    use super::apply;

    const STEP: &str = "  below `mod data;`\n      mod cart;";

    #[test]
    fn a_module_is_sorted_in_and_line_ends_stay() {
        assert_eq!(apply("mod a;\r\nmod data;\r\n", STEP).unwrap(), "mod a;\r\nmod cart;\r\nmod data;\r\n");
        assert_eq!(apply("#[cfg(x)]\nmod data;", STEP).unwrap(), "#[cfg(x)]\nmod data;\nmod cart;\n");
    }

    #[test]
    fn a_missing_or_repeated_place_is_not_guessed() {
        assert_eq!(apply("mod other;\n", STEP), None);
        assert_eq!(apply("mod data;\n    mod data;\n", STEP), None);
    }
}
