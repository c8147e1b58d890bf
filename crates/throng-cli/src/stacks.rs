//! Formats the replies to `throng stack`, `flame` and `memory` (pure). They have been sanitized.

use throng_observer::{
    format::{bytes, count},
    stacks::{
        Cache, CallChain, FunctionProfile, Heap, HeapUser, MemoryReport, NamedProcess, ProcessStack,
        StackFrame,
    },
};

use crate::text::{LINE_MAX, cell, fit, table};

pub(crate) fn chain(chain: &CallChain) -> String {
    let mut paragraphs = Vec::from_iter(chain.processes.iter().map(process));
    if let Some(first) = chain.cycle.first() {
        let names = Vec::from_iter(chain.cycle.iter().chain([first]).map(name));
        paragraphs.push(format!("A cycle of calls: {}\n", names.join(" → ")));
    }
    with_notes(paragraphs, &chain.notes)
}

fn process(stack: &ProcessStack) -> String {
    let handling = stack.message.as_ref().map(|message| format!(", handling {message}")).unwrap_or_default();
    let mut lines = vec![format!("{} {}{handling}", name(&stack.process), stack.activity)];
    for (number, frames) in stack.stacks.iter().enumerate() {
        if number > 0 {
            lines.push("  and".to_owned());
        }
        lines.extend(frames.iter().map(|frame| format!("    {}", frame_text(frame))));
    }
    lines.extend(stack.note.iter().map(|note| format!("  {note}")));
    lines.extend(stack.callees.iter().map(|callee| format!("  Waits for the reply of {callee}")));
    if stack.queue > 0 {
        lines.push(format!("  Messages waiting: {}", count(stack.queue)));
    }
    lines.extend(stack.messages.iter().map(|(name, number)| format!("    {} × {name}", count(*number))));
    lines.iter().map(|line| fit(LINE_MAX, line) + "\n").collect()
}

pub(crate) fn functions(profile: &FunctionProfile) -> String {
    if profile.functions.is_empty() {
        return "no function was running at any sample\n".to_owned();
    }
    let rows = profile.functions.iter().map(|share| {
        ([profile.share_text(share.own_samples), profile.share_text(share.samples)], frame_text(&share.frame))
    });
    with_notes(vec![numbers_and_text(["OWN", "TOTAL"], "FUNCTION", rows.collect())], &profile.notes)
}

pub(crate) fn memory(report: &MemoryReport) -> String {
    let mut paragraphs = Vec::new();
    if let Some(heap) = &report.heap {
        paragraphs.push(heap.summary() + "\n");
        paragraphs.extend(heap_users("KIND OF PROCESS", &heap.kinds, String::clone));
        paragraphs.extend(heap_users("PROCESS", &heap.processes, name));
        paragraphs.extend(heap_users("ALLOCATED IN", &heap.functions, frame_text));
    }
    if !report.caches.is_empty() {
        paragraphs.push(table(
            ["SIZE", "LIMIT", "CACHE OR BUFFER", "OF"],
            report.caches.iter().map(cache),
            &[0, 1],
        ));
    }
    if !report.mailboxes.is_empty() {
        let rows = report.mailboxes.iter().map(|mailbox| [count(mailbox.messages), name(&mailbox.process)]);
        paragraphs.push(table(["MESSAGES", "MAILBOX"], rows, &[0]));
    }
    with_notes(paragraphs, &report.notes)
}

fn heap_users<T>(heading: &str, users: &[HeapUser<T>], text: impl Fn(&T) -> String) -> Option<String> {
    let row =
        |user: &HeapUser<T>| ([bytes(user.bytes as f64), Heap::growth_text(user.growth)], text(&user.user));
    (!users.is_empty())
        .then(|| numbers_and_text(["SIZE", "GROWTH"], heading, users.iter().map(row).collect()))
}

fn cache(cache: &Cache) -> [String; 4] {
    let size = |size: Option<u64>| size.map_or_else(|| "–".to_owned(), |size| bytes(size as f64));
    [size(cache.bytes), size(cache.bytes_max), cache.kind.clone(), cache.name.clone()]
}

/// A table whose last column is not shortened, because a function's name ends with what matters.
fn numbers_and_text(numbers: [&str; 2], heading: &str, rows: Vec<([String; 2], String)>) -> String {
    let header = (numbers.map(str::to_owned), heading.to_owned());
    let line = |([first, second], text): ([String; 2], String)| {
        format!("{first:>7}  {second:>7}  {}\n", fit(LINE_MAX, &text))
    };
    [header].into_iter().chain(rows).map(line).collect()
}

fn with_notes(mut paragraphs: Vec<String>, notes: &[String]) -> String {
    paragraphs.extend(notes.iter().map(|note| fit(LINE_MAX, note) + "\n"));
    paragraphs.join("\n")
}

fn name(process: &NamedProcess) -> String {
    format!("{} {}", cell(&process.called), cell(&process.id))
}

fn frame_text(frame: &StackFrame) -> String {
    match &frame.place {
        Some(place) => format!("{} at {place}", frame.function),
        None => frame.function.clone(),
    }
}
