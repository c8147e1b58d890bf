//! The stack, the profile and the heap on a process's page.

use maud::{Markup, html};
use serde_json::json;
use throng_observer::{
    format::{bytes, count, time},
    stacks::{CallChain, FunctionProfile, Heap, MemoryReport, NamedProcess, ProcessStack, StackFrame},
};

use super::{button, name};
use crate::{
    looks::{Look, Looks, PROFILE_TIME},
    page::Page,
};

pub(super) fn view(looks: &Looks) -> Markup {
    let sampling = format!("The functions that it runs within {}", time(PROFILE_TIME));
    html! {
        (section("Stack", ("Show stack", "stack"), "Where it waits or computes", &looks.stack, stack))
        (section("Functions", ("Profile", "profile"), &sampling, &looks.profile, profile))
        (section("Heap", ("Show heap", "memory"), "What it has allocated, and is not freed", &looks.memory, memory))
    }
}

fn section<T: Send + 'static>(
    heading: &str,
    (label, event): (&str, &str),
    about: &str,
    look: &Look<T>,
    result: fn(&T) -> Markup,
) -> Markup {
    html! {
        section.look data-key=(event) aria-label=(heading) {
            h2 { (heading) }
            p.actions {
                (button(label, event, &json!({}), ""))
                small role="status" { @if look.is_running() { "Working…" } @else { (about) } }
            }
            @if let Some(found) = &look.result { (result(found)) }
        }
    }
}

fn stack(chain: &Option<CallChain>) -> Markup {
    let Some(chain) = chain else {
        return html! { p.calm { "It has no stack here: it stands for a process of another node." } };
    };
    html! {
        @if let Some(first) = chain.cycle.first() {
            p.reason {
                "A cycle of calls: "
                @for process in &chain.cycle { (link(process)) " → " }
                (link(first))
            }
        }
        @for process in &chain.processes { (process_stack(process)) }
        (notes(&chain.notes))
    }
}

fn process_stack(stack: &ProcessStack) -> Markup {
    html! {
        p {
            (link(&stack.process)) " " (stack.activity)
            @if let Some(message) = &stack.message { ", handling " code { (message) } }
        }
        @for frames in &stack.stacks {
            ol.frames { @for frame in frames { li { (self::frame(frame)) } } }
        }
        @if let Some(note) = &stack.note { p.calm { (note) } }
        @for callee in &stack.callees { p { "Waits for the reply of " (name(callee)) } }
        @if stack.queue > 0 {
            p {
                "Messages waiting: " (count(stack.queue))
                @for (message, number) in &stack.messages { br; (count(*number)) " × " code { (message) } }
            }
        }
    }
}

fn profile(profile: &Result<FunctionProfile, String>) -> Markup {
    let profile = match profile {
        Ok(profile) if profile.functions.is_empty() => return html! { p.calm { "It ran at no sample." } },
        Ok(profile) => profile,
        Err(why) => return html! { p.calm { "No profile: " (why) "." } },
    };
    html! {
        table {
            thead {
                tr {
                    th { "Function" }
                    th.number title="The share of a core in the function, or in libraries that it calls" { "Own" }
                    th.number title="The share of a core with the program's functions that it calls" { "Total" }
                }
            }
            tbody {
                @for share in &profile.functions {
                    tr {
                        td { (frame(&share.frame)) }
                        td.number { (profile.share_text(share.own_samples)) }
                        td.number { (profile.share_text(share.samples)) }
                    }
                }
            }
        }
        (notes(&profile.notes))
    }
}

fn memory(report: &MemoryReport) -> Markup {
    html! {
        @if let Some(heap) = &report.heap {
            p { (heap.summary()) }
            @if !heap.functions.is_empty() {
                table {
                    thead { tr { th { "Allocated in" } th.number { "Size" } th.number { "Growth" } } }
                    tbody {
                        @for function in &heap.functions {
                            tr {
                                td { (frame(&function.user)) }
                                td.number { (bytes(function.bytes as f64)) }
                                td.number { (Heap::growth_text(function.growth)) }
                            }
                        }
                    }
                }
            }
        }
        (notes(&report.notes))
    }
}

/// A long name wraps between the parts of its path.
fn frame(frame: &StackFrame) -> Markup {
    html! {
        code.function { @for part in frame.function.split_inclusive("::") { (part) wbr; } }
        @if let Some(place) = &frame.place { " " small { (place) } }
    }
}

fn link(process: &NamedProcess) -> Markup {
    html! { a href=(Page::Process(process.id.clone())) { (name(&process.called)) } }
}

fn notes(notes: &[String]) -> Markup {
    html! { @for note in notes { p.calm { (note) } } }
}
