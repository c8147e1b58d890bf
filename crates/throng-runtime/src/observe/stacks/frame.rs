//! A frame of a stack: its readable name, and whose code it is (pure).

use std::fmt;

/// The crates that run a program's code, and say nothing about the program.
const PLATFORM_CRATES: [&str; 14] = [
    "__rustc",
    "alloc",
    "backtrace",
    "core",
    "futures_core",
    "futures_util",
    "hashbrown",
    "lock_api",
    "mimalloc",
    "parking_lot",
    "parking_lot_core",
    "std",
    "throng_runtime",
    "tokio",
];
const PLATFORM_FOLDERS: [&str; 4] = ["/rustc/", "/rustlib/", "/throng-runtime/src/", "/tokio-1."];
/// Where cargo keeps dependencies.
const LIBRARY_FOLDERS: [&str; 2] = ["/registry/src/", "/git/checkouts/"];
/// The innermost frames of a longer chain are shown.
const SHOWN_MAX: usize = 30;

/// A function on a stack.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Frame {
    /// Its path, without closures.
    pub function: String,
    /// Its file, and the line, if the program has line tables for it.
    pub place: Option<(String, u32)>,
    /// Whose code it is.
    pub owner: Owner,
}

/// Whose code a function is. A reader cares most for the greatest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Owner {
    /// The standard library, tokio, Throng's runtime, or C.
    Platform,
    /// Another dependency.
    Library,
    /// The program.
    Program,
}

impl Frame {
    /// `symbol` is demangled, and `path` is that of the source file.
    pub(super) fn new(symbol: &str, path: Option<&str>, line: Option<u32>) -> Frame {
        let owner = owner(symbol, path);
        let place = match (path, line) {
            (Some(path), Some(line @ 1..)) => Some((short_path(path, owner).to_owned(), line)),
            _ => None,
        };
        Frame { function: short_name(symbol), place, owner }
    }

    /// Whether it only passes a call on, as `Pin::poll` does.
    fn is_adapter(&self) -> bool {
        let adapters = ["core::", "<Pin<", "<PollFn<", "<&", "<Waker "];
        adapters.iter().any(|start| self.function.starts_with(start))
    }
}

impl fmt::Display for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.place {
            Some((file, line)) => write!(f, "{} at {file}:{line}", self.function),
            None => f.write_str(&self.function),
        }
    }
}

/// The frame that a stack is known by: the innermost of the program, else of a library, else of a runtime.
pub fn place_in(stack: &[Frame]) -> Option<&Frame> {
    let owner = stack.iter().map(|frame| frame.owner).max()?;
    if owner != Owner::Platform {
        return stack.iter().find(|frame| frame.owner == owner);
    }
    let is_of_runtime =
        |frame: &&Frame| matches!(crate_of(&frame.function), Some("throng_runtime" | "tokio"));
    stack.iter().find(is_of_runtime).or(stack.first())
}

/// The frames that a reader needs, innermost first: those from the program's outermost function inwards, and
/// of the platform only the function that they call last.
pub fn relevant_frames(stack: &[Frame]) -> Vec<Frame> {
    let owner = place_in(stack).map_or(Owner::Platform, |place| place.owner);
    let outermost = stack.iter().rposition(|frame| frame.owner == owner).map_or(0, |index| index + 1);
    let innermost = stack.iter().position(|frame| frame.owner != Owner::Platform).unwrap_or(0);
    let called = stack[..innermost].iter().rfind(|frame| !frame.is_adapter());

    let mut frames = Vec::from_iter(called.cloned());
    for frame in &stack[innermost..outermost] {
        let is_needed = frame.owner != Owner::Platform || owner == Owner::Platform;
        if is_needed && frames.last() != Some(frame) {
            frames.push(frame.clone());
        }
    }
    frames.truncate(SHOWN_MAX);
    frames
}

/// Removes the frames that have captured a stack, and those of the code that runs a tokio task.
pub(super) fn trim(stack: &mut Vec<Frame>) {
    const CAPTURING: [&str; 2] =
        ["throng_runtime::observe::stacks::raw::clone", "throng_runtime::observe::stacks::heap::"];
    let task = stack.iter().position(|frame| frame.function.starts_with("tokio::runtime::task::raw::poll"));
    stack.truncate(task.unwrap_or(stack.len()));
    let is_capturing = |frame: &Frame| CAPTURING.iter().any(|start| frame.function.starts_with(start));
    if let Some(outermost) = stack.iter().rposition(is_capturing) {
        stack.drain(..=outermost);
    }
}

/// Where the program has line tables, a function without them belongs to a dependency.
pub(super) fn correct_owners(stack: &mut [Frame]) {
    let own_crates: Vec<String> = stack
        .iter()
        .filter(|frame| frame.owner == Owner::Program && frame.place.is_some())
        .filter_map(|frame| crate_of(&frame.function).map(str::to_owned))
        .collect();
    if own_crates.is_empty() {
        return;
    }
    for frame in stack.iter_mut().filter(|frame| frame.owner == Owner::Program && frame.place.is_none()) {
        // The optimiser drops the line of code that it has merged.
        if !crate_of(&frame.function).is_some_and(|name| own_crates.iter().any(|own| own == name)) {
            frame.owner = Owner::Library;
        }
    }
}

fn owner(symbol: &str, path: Option<&str>) -> Owner {
    let is_in =
        |folders: &[&str]| path.is_some_and(|path| folders.iter().any(|folder| path.contains(folder)));
    let is_rust = path.is_some_and(|path| path.ends_with(".rs"));
    match crate_of(symbol) {
        _ if is_in(&PLATFORM_FOLDERS) => Owner::Platform,
        Some(name) if PLATFORM_CRATES.contains(&name) => Owner::Platform,
        Some(name) if name == "throng" || name.starts_with("throng_") => Owner::Library,
        None if !is_rust => Owner::Platform,
        _ if is_in(&LIBRARY_FOLDERS) => Owner::Library,
        _ => Owner::Program,
    }
}

/// The crate of the first path in a symbol. A function of C has none.
fn crate_of(symbol: &str) -> Option<&str> {
    let (start, _) = symbol.split_once("::")?;
    start.rsplit(|letter| !is_in_name(letter)).next().filter(|name| !name.is_empty())
}

/// Removes closures, and the modules of types within angle brackets.
fn short_name(symbol: &str) -> String {
    let mut short = String::new();
    let mut depth = 0_usize;
    let mut rest = symbol;
    while let Some(letter) = rest.chars().next() {
        if rest.starts_with("::{") {
            let end = rest.find('}').unwrap_or(rest.len());
            rest = rest[end..].trim_start_matches('}');
        } else if depth > 0 && rest.starts_with("::") && short.ends_with(is_in_name) {
            short.truncate(short.trim_end_matches(is_in_name).len());
            rest = &rest[2..];
        } else {
            match letter {
                '<' => depth += 1,
                '>' if !short.ends_with('-') => depth = depth.saturating_sub(1),
                _ => {}
            }
            short.push(letter);
            rest = &rest[letter.len_utf8()..];
        }
    }
    short
}

fn is_in_name(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

/// The path within the program's package, or from the folder of another package on.
fn short_path(path: &str, owner: Owner) -> &str {
    let folders = ["/src/", "/tests/", "/examples/", "/benches/"];
    let package_end = folders.iter().filter_map(|folder| path.rfind(folder)).max();
    let slash = match package_end {
        Some(end) if owner == Owner::Program => Some(end),
        Some(end) => path[..end].rfind('/'),
        None => path.rfind('/'),
    };
    slash.map_or(path, |slash| &path[slash + 1..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_lose_their_closures_and_the_modules_of_types() {
        for (symbol, name) in [
            ("shop::orders::pay::{{closure}}::{{closure}}", "shop::orders::pay"),
            ("shop::pay::{closure#0}::inner", "shop::pay::inner"),
            (
                "<shop::Cart as throng::Handler<shop::cart::Add>>::handle::{{closure}}",
                "<Cart as Handler<Add>>::handle",
            ),
            ("tokio::sync::mutex::Mutex<T>::lock", "tokio::sync::mutex::Mutex<T>::lock"),
            ("<fn() -> shop::Cart as shop::Make>::make", "<fn() -> Cart as Make>::make"),
            ("läden::größe::{", "läden::größe"),
        ] {
            assert_eq!(short_name(symbol), name);
        }
    }

    #[test]
    fn a_frame_belongs_to_the_program_unless_its_crate_or_its_file_says_otherwise() {
        for (symbol, path, expected) in [
            ("shop::pay", Some("/build/shop/src/pay.rs"), Owner::Program),
            ("<shop::Cart as throng_runtime::Handler<shop::Add>>::handle", None, Owner::Program),
            ("{async_fn#0}", Some("/build/shop/src/pay.rs"), Owner::Program),
            ("sqlx::pool::acquire", Some("/cargo/registry/src/index/sqlx-0.9.0/src/pool.rs"), Owner::Library),
            ("throng_durable::server::handle", None, Owner::Library),
            ("<&mut F as core::future::Future>::poll", None, Owner::Platform),
            ("poll<F>", Some("/rustc/59807616/library/core/src/future/future.rs"), Owner::Platform),
            ("clock_nanosleep", Some("sysdeps/unix/clock_nanosleep.c"), Owner::Platform),
        ] {
            assert_eq!(owner(symbol, path), expected, "{symbol}");
        }
    }

    #[test]
    fn a_reader_gets_the_frames_of_the_program_and_what_they_call() {
        let own = |symbol, line| Frame::new(symbol, Some("/build/shop/src/pay.rs"), Some(line));
        let other = |symbol| Frame::new(symbol, None, None);
        let mut stack = [
            other("tokio::sync::batch_semaphore::poll_acquire"),
            other("tokio::sync::mutex::Mutex<T>::lock::{{closure}}"),
            other("<core::pin::Pin<P> as core::future::Future>::poll"),
            other("sqlx::pool::acquire"),
            own("shop::pay::{{closure}}::{{closure}}", 7),
            other("<core::future::PollFn<F> as core::future::Future>::poll"),
            own("shop::pay::{{closure}}", 7),
            own("shop::order::{{closure}}", 3),
            other("throng_durable::server::handle"),
            other("throng_runtime::scheduler::poll"),
        ];
        correct_owners(&mut stack);
        assert_eq!(place_in(&stack).unwrap().to_string(), "shop::pay at src/pay.rs:7");
        assert_eq!(
            Vec::from_iter(relevant_frames(&stack).iter().map(Frame::to_string)),
            [
                "tokio::sync::mutex::Mutex<T>::lock",
                "sqlx::pool::acquire",
                "shop::pay at src/pay.rs:7",
                "shop::order at src/pay.rs:3"
            ]
        );
        assert_eq!(relevant_frames(&stack[..2]), stack[..2]);
        assert_eq!(relevant_frames(&[]), []);
    }
}
