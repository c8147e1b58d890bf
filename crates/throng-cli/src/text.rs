//! Formats replies as text for a terminal (pure). They have been [sanitized](crate::sanitize).

use std::{
    fmt::{self, Write},
    time::Duration,
};

use ratatui::text::Span;
use throng_console::{
    BranchInfo, BreakerInfo, EventInfo, FoundNode, LogFilterInfo, Peers, ProcessDetails, ProcessSummary,
    ProfileInfo, Reply, StatusRowInfo, StatusTableInfo, TreeInfo, WorkInfo,
};
use throng_observer::{
    format::{bytes, count, heading, time},
    isolate_bidi, short_type, truncate, type_suffix,
};

use crate::{sanitize, stacks};

/// Terminal columns of a table cell; longer text is shortened. `--json` has all of it.
const CELL_MAX: usize = 60;
/// Terminal columns of a line of text.
pub(crate) const LINE_MAX: usize = 1_000;

pub(crate) fn nodes(nodes: &[FoundNode]) -> String {
    if nodes.is_empty() {
        return "no running node with a console was found for this user\n".to_owned();
    }
    let rows = nodes.iter().map(|node| [node.program.to_string(), sanitize::name(node)]);
    table(["PROGRAM", "NODE"], rows, &[])
}

/// The last line of a trace: says why it ended, unless it reached its limits.
pub(crate) fn trace_end(is_alive: bool, events: usize) -> &'static str {
    match (is_alive, events) {
        (false, _) => "the process has exited\n",
        (true, 0) => "the process handled no messages during the trace\n",
        (true, _) => "",
    }
}

/// Below a shortened list.
pub(crate) const MORE_HINT: &str = "more processes were found; raise --max to list them\n";

/// For a server without an `inspect` of its own.
const NO_STATE_HINT: &str = "this server does not show its state; implement `GenServer::inspect`";

/// The answer to `throng drain`.
pub(crate) const DRAIN_STARTED: &str =
    "graceful shutdown started; if it hangs, send SIGTERM twice, at least 1 s apart, to stop waiting\n";

pub(crate) fn reply(reply: &Reply) -> String {
    match reply {
        Reply::Processes(processes) if processes.is_empty() => "none\n".to_owned(),
        Reply::Processes(processes) => table(COLUMNS, processes.iter().map(row), &NUMBERS),
        Reply::Tree(tree) => self::tree(tree),
        Reply::Process(details) => self::details(details),
        Reply::Profile(profile) => match &profile.functions {
            Some(Ok(functions)) => format!("{}\n{}", self::profile(profile), stacks::functions(functions)),
            Some(Err(why)) => format!("{}\n{}\n", self::profile(profile), fit(LINE_MAX, why)),
            None => self::profile(profile),
        },
        Reply::Functions(functions) => stacks::functions(functions),
        Reply::Stack(chain) => stacks::chain(chain),
        Reply::Memory(report) => stacks::memory(report),
        Reply::State(state) => {
            let server = state.server.as_deref().unwrap_or("not a server, so there is no state to show");
            let is_suspended = if state.is_suspended { " (suspended)" } else { "" };
            let shown =
                if state.server.as_ref() == Some(&state.state) { NO_STATE_HINT } else { &state.state };
            format!("{}{is_suspended}\n{shown}\n", fit(LINE_MAX, server))
        }
        Reply::Event(event) => self::event(event),
        Reply::Breakers(breakers) => self::breakers(breakers),
        Reply::StatusTables(all) if all.is_empty() => "no status table has rows\n".to_owned(),
        Reply::StatusTables(all) => all.iter().map(status_table).collect::<Vec<_>>().join("\n"),
        Reply::LogFilter(logs) => log_filter(logs),
        Reply::Done => String::new(),
        other => format!("{other:?}\n"),
    }
}

pub(crate) const COLUMNS: [&str; 7] = ["PROCESS", "CALLED", "BUSY", "QUEUE", "GROWS", "STATUS", "RUNS"];
const NUMBERS: [usize; 3] = [2, 3, 4];

/// A process in its [`COLUMNS`].
pub(crate) fn row(info: &ProcessSummary) -> [String; 7] {
    let if_any = |number: Option<usize>, unit: &str| match number {
        None | Some(0) => String::new(),
        Some(number) => format!("{}{unit}", count(number)),
    };
    [
        info.id.clone(),
        display_name(info).to_owned(),
        if_any(info.busy_percent.map(|percent| percent as usize), " %"),
        count(info.queue),
        if_any(info.growth_per_second, "/s"),
        info.status.clone(),
        info.runs.clone(),
    ]
}

/// The name of a process, or its type if sanitizing left nothing of the name.
fn display_name(info: &ProcessSummary) -> &str {
    if info.called.is_empty() { short_type(&info.runs) } else { &info.called }
}

/// A table with a header. Its columns are as wide as their longest cell; those in `right` are aligned to the
/// right.
pub(crate) fn table<const N: usize>(
    header: [&str; N],
    rows: impl Iterator<Item = [String; N]>,
    right: &[usize],
) -> String {
    columns(header.map(str::to_owned).into(), rows.map(Vec::from), right)
}

/// As [`table`], for any number of columns. Cells beyond the header are left out.
pub(crate) fn columns(
    header: Vec<String>,
    rows: impl Iterator<Item = Vec<String>>,
    right: &[usize],
) -> String {
    let rows = [header].into_iter().chain(rows);
    let rows: Vec<Vec<_>> = rows.map(|row| row.iter().map(|text| cell(text)).collect()).collect();
    let widest =
        |column| rows.iter().filter_map(|row| row.get(column)).map(|text: &String| width(text)).max();
    let widths: Vec<_> = (0..rows[0].len()).filter_map(widest).collect();
    let line = |row: &Vec<String>| {
        let cells = row.iter().zip(&widths).enumerate().map(|(column, (cell, widest))| {
            let space = " ".repeat(widest.saturating_sub(width(cell)));
            if right.contains(&column) { space + cell } else { cell.clone() + &space }
        });
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned() + "\n"
    };
    rows.iter().map(line).collect()
}

/// Width in terminal columns.
pub(crate) fn width(text: &str) -> usize {
    Span::raw(text).width()
}

/// Shortens text to this many terminal columns.
pub(crate) fn fit(columns: usize, text: &str) -> String {
    // Combining characters have no width.
    let mut shown = truncate(text, 2 * columns).into_owned();
    if width(&shown) > columns {
        while width(&shown) >= columns {
            shown.pop();
        }
        shown.push('…');
    }
    shown
}

/// Text for a cell of a table, which must not reorder the cells beside it.
pub(crate) fn cell(text: &str) -> String {
    isolate_bidi(&fit(CELL_MAX, text)).into_owned()
}

/// A process given as `name <id>` or `<id> name`, with its name shortened and isolated.
fn with_isolated_name(text: &str) -> String {
    let id_first = text.split_once(' ').filter(|(id, _)| id.starts_with('<'));
    match (id_first, text.rsplit_once(' ')) {
        (Some((id, name)), _) => format!("{id} {}", cell(name)),
        (None, Some((name, id))) => format!("{} {id}", cell(name)),
        (None, None) => text.to_owned(),
    }
}

fn tree(tree: &TreeInfo) -> String {
    let mut lines = String::new();
    // Writing to a string cannot fail.
    let _ = write_tree(&mut lines, tree);
    lines
}

fn write_tree(lines: &mut String, TreeInfo { roots, others, is_cut, .. }: &TreeInfo) -> fmt::Result {
    for root in roots {
        write_branch(lines, root, "", "")?;
    }
    if *others > 0 {
        writeln!(lines, "and {} more", count(*others))?;
    }
    if *is_cut {
        writeln!(lines, "(The tree is incomplete: the node has too many processes to read them all.)")?;
    }
    Ok(())
}

/// Writes a process behind `first`, and its children behind `rest`.
fn write_branch(lines: &mut String, branch: &BranchInfo, first: &str, rest: &str) -> fmt::Result {
    let runs = type_suffix(&branch.called, &branch.runs).filter(|runs| !runs.is_empty());
    let runs = runs.map_or_else(String::new, |runs| format!(", runs {}", cell(runs)));
    let (called, id, status) = (cell(&branch.called), cell(&branch.id), cell(&branch.status));
    writeln!(lines, "{first}{called} {id} {status}{runs}")?;
    for (number, child) in branch.children.iter().enumerate() {
        let is_last = number + 1 == branch.children.len() && branch.others == 0;
        let (arm, below) = if is_last { ("└─ ", "   ") } else { ("├─ ", "│  ") };
        write_branch(lines, child, &format!("{rest}{arm}"), &format!("{rest}{below}"))?;
    }
    if branch.others > 0 {
        writeln!(lines, "{rest}└─ and {} more", count(branch.others))?;
    }
    Ok(())
}

/// The details of a process, without empty ones.
pub(crate) fn details(details: &ProcessDetails) -> String {
    let info = &details.seen;
    let with_ids = |processes: &[String], between: &str| {
        processes.iter().map(|process| with_isolated_name(process)).collect::<Vec<_>>().join(between)
    };
    let peers = |peers: &Peers| {
        let others = peers.total - peers.first.len().min(peers.total);
        match (with_ids(&peers.first, ", "), others) {
            (first, 0) => first,
            (first, _) if first.is_empty() => format!("{} without a process", count(others)),
            (first, _) => format!("{first} and {} more", count(others)),
        }
    };
    let if_any = |number: u64| if number > 0 { number.to_string() } else { String::new() };
    let lines = [
        ("Process", format!("{} {}", cell(display_name(info)), cell(&info.id))),
        ("Status", info.status.clone()),
        ("Runs", info.runs.clone()),
        ("Label", details.label.clone().unwrap_or_default()),
        ("Started by", with_ids(&details.started_by, " ← ")),
        ("Restarts", if_any(details.restarts.unwrap_or_default().into())),
        ("Works for", with_ids(&details.works_for, ", ")),
        ("Messages waiting", count(info.queue)),
        ("Messages dropped", if_any(details.dropped)),
        (
            "Memory",
            format!("{}, excluding heap allocations of its state", bytes(details.memory_bytes as f64)),
        ),
        ("Traps exits", if details.traps_exits { "yes".to_owned() } else { String::new() }),
        ("Links", peers(&details.links)),
        ("Monitors", peers(&details.monitors)),
        ("Monitored by", peers(&details.monitored_by)),
    ];
    let present = lines.iter().filter(|(_, value)| !value.is_empty());
    present.map(|(name, value)| format!("{name:<17} {}\n", fit(LINE_MAX, value))).collect()
}

/// Rows of a profile; the folded form has everything.
const WORK_MAX: usize = 25;
const SHARE_MIN: f64 = 0.001;
/// Length of the bar for a share of 100 %.
const BAR_CHARS: usize = 30;

fn profile(profile: &ProfileInfo) -> String {
    if profile.work.is_empty() {
        return "no process was busy during the profile\n".to_owned();
    }
    let share = |work: &WorkInfo| work.samples as f64 / profile.samples.max(1) as f64;
    let shown = profile.work.iter().take(WORK_MAX).take_while(|work| share(work) >= SHARE_MIN);
    let rows = shown.map(|work| {
        let called = work
            .label
            .clone()
            .filter(|label| !label.is_empty())
            .unwrap_or_else(|| short_type(&work.runs).to_owned());
        let bar = "█".repeat((share(work) * BAR_CHARS as f64).round() as usize);
        let message = work.message.as_deref().map(short_type).unwrap_or_default().to_owned();
        [format!("{:.1} %", 100.0 * share(work)), called, message, bar]
    });
    table(["OF A CORE", "PROCESS", "HANDLES", ""], rows, &[0])
}

fn breakers(breakers: &[BreakerInfo]) -> String {
    if breakers.is_empty() {
        return "the program has no circuit breakers\n".to_owned();
    }
    let state = |info: &BreakerInfo| match info.milliseconds_left {
        Some(left) => {
            format!("{} for another {}", info.state, time(Duration::from_secs(left.div_ceil(1_000))))
        }
        None => info.state.clone(),
    };
    let row = |info: &BreakerInfo| [info.name.clone(), state(info), count(info.refused as usize)];
    table(["BREAKER", "STATE", "REFUSED"], breakers.iter().map(row), &[2])
}

fn status_table(table: &StatusTableInfo) -> String {
    // The warning comes before the values, so that a narrow terminal shows it.
    let has_warnings = table.rows.iter().any(|row| row.warning.is_some());
    let texts: Vec<_> =
        table.labels.iter().map(String::as_str).chain(has_warnings.then_some("warning")).collect();
    let values: Vec<_> = (texts.len()..).take(table.columns.len()).collect();
    let header = texts.into_iter().chain(table.columns.iter().map(String::as_str));
    let header = header.map(|name| heading(name).to_uppercase());
    let row = |row: &StatusRowInfo| {
        let warning = has_warnings.then(|| row.warning.clone().unwrap_or_default());
        row.labels.iter().chain(&warning).chain(&row.formatted).cloned().collect()
    };
    let rows = columns(header.collect(), table.rows.iter().map(row), &values);
    let others =
        if table.omitted > 0 { format!("and {} more\n", count(table.omitted)) } else { String::new() };
    format!("{}\n{rows}{others}", cell(&table.title))
}

fn log_filter(LogFilterInfo { filter, seconds_left, usual, .. }: &LogFilterInfo) -> String {
    let has_level = filter.split(|letter: char| !letter.is_alphanumeric()).any(is_level);
    let (filter, usual) = (cell(filter), cell(usual));
    let hint = if has_level { "" } else { NO_LEVEL_HINT };
    match seconds_left {
        Some(seconds) => {
            format!("{filter}, for another {}; then {usual}\n{hint}", time(Duration::from_secs(*seconds)))
        }
        None => format!("{filter}\n{hint}"),
    }
}

/// Warns of a mistyped level, which most filters read as the name of a module.
const NO_LEVEL_HINT: &str = "warning: the filter has no level (error, warn, info, debug, trace); most \
    programs read it as a module name and log only that module\n";

fn is_level(word: &str) -> bool {
    ["off", "error", "warn", "info", "debug", "trace"].iter().any(|level| word.eq_ignore_ascii_case(level))
}

/// A trace event with its time of day in UTC.
fn event(event: &EventInfo) -> String {
    let (seconds, millis) = (event.at / 1_000, event.at % 1_000);
    let (hours, minutes, seconds) = (seconds / 3_600 % 24, seconds / 60 % 60, seconds % 60);
    let (did, message) = (cell(&event.did), fit(LINE_MAX, &event.message));
    format!("{hours:02}:{minutes:02}:{seconds:02}.{millis:03} {did:<13} {message}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(json: &str) -> String {
        reply(&serde_json::from_str(json).unwrap())
    }

    #[test]
    fn columns_are_aligned() {
        let reply = r#"{"processes":[
            {"id":"<1.1>","called":"a","runs":"x::A","status":"waiting","queue":12345,"growth_per_second":0,"busy_percent":7},
            {"id":"<22.1>","called":"long name","runs":"x::B","status":"running","queue":0,"growth_per_second":9,"busy_percent":100}]}"#;
        assert_eq!(
            answer(reply),
            "PROCESS  CALLED      BUSY   QUEUE  GROWS  STATUS   RUNS\n\
             <1.1>    a            7 %  12,345         waiting  x::A\n\
             <22.1>   long name  100 %       0    9/s  running  x::B\n"
        );
    }

    #[test]
    fn a_tree_is_drawn() {
        let leaf = |name: &str| {
            format!(r#"{{"id":"<1.1>","called":"{name}","status":"waiting","children":[],"others":0}}"#)
        };
        let middle = leaf("b").replace("[]", &format!("[{}]", leaf("c")));
        let last =
            leaf("7").replace(r#""status""#, r#""runs":"throng_runtime::Machine<shop::Door>","status""#);
        let root = leaf("a").replace("[]", &format!("[{middle},{last}]"));
        let tree = answer(&format!(r#"{{"tree":{{"roots":[{root}],"others":1200,"is_cut":false}}}}"#));
        assert_eq!(
            tree,
            "a <1.1> waiting\n├─ b <1.1> waiting\n│  └─ c <1.1> waiting\n└─ 7 <1.1> waiting, runs Door\nand 1,200 more\n"
        );
    }

    #[test]
    fn text_is_shortened_to_its_columns() {
        for (text, shown) in [
            ("orders", "orders"),
            ("orders of today", "orders o…"),
            ("店店店店", "店店店店"),
            ("店店店店店", "店店店店…"),
            ("a店店店店店", "a店店店…"),
        ] {
            assert_eq!(fit(9, text), shown);
        }
        let long = ["x", "店", "x\u{301}", "שלום "].map(|text| cell(&text.repeat(70_000)));
        assert!(long.iter().all(|cell| (CELL_MAX - 1..=CELL_MAX).contains(&width(cell))), "{long:?}");
    }

    #[test]
    fn a_name_is_isolated_from_the_id_beside_it() {
        assert_eq!(with_isolated_name("שלום <1.2>"), "\u{2068}שלום\u{2069} <1.2>");
        assert_eq!(with_isolated_name("<1.2> \"שלום\""), "<1.2> \u{2068}\"שלום\"\u{2069}");
        assert_eq!(
            [with_isolated_name("the shop <1.2>"), with_isolated_name("<1.2>")],
            ["the shop <1.2>", "<1.2>"]
        );
    }

    #[test]
    fn an_event_has_its_time_of_the_day() {
        let event = answer(r#"{"event":{"at":86405007,"did":"handles","message":"shop::Buy"}}"#);
        assert_eq!(event, "00:00:05.007 handles       shop::Buy\n");
    }
}
