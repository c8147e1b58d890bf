//! Looks at the stacks, the functions and the heap of a node all the time, while some of its processes panic.

use std::{panic, time::Duration};

use throng::prelude::*;
use throng_observer::{Observer, stacks::Selection};
use tokio::time::sleep;

/// With this variable, the nodes of a run look at themselves.
pub const LOOKS_VARIABLE: &str = "THRONG_LOOKS";
/// A node logs this after each [`LOOKS_PER_LINE`] stacks.
pub const LOOKS_LINE: &str = "a round of looks has ended";
/// See [`LOOKS_LINE`].
pub const LOOKS_PER_LINE: usize = 20;

const PAUSE: Duration = Duration::from_millis(50);

/// Starts the looks, which end with the program.
///
/// # Panics
///
/// The task of profiles panics if the program cannot be sampled.
pub fn look_forever(node: &Node) {
    let profiler = Observer::new(node);
    tokio::spawn(async move {
        loop {
            profiler.profile_functions(Selection::All, 100 * PAUSE).await.expect("threads can be sampled");
            profiler.memory(&Selection::All).await;
        }
    });
    tokio::spawn(look_at_stacks(node.clone()));
}

async fn look_at_stacks(node: Node) {
    let observer = Observer::new(&node);
    let mut turn = 0_usize;
    loop {
        let doomed = node.spawn(async |_| -> () {
            sleep(PAUSE).await;
            panic::resume_unwind(Box::new("a planned panic"));
        });
        observer.stack(doomed).await;
        let mut looks = 0;
        while looks < LOOKS_PER_LINE {
            sleep(PAUSE).await;
            // A prime stride reaches old and new processes alike.
            turn += 7_919;
            let processes = Vec::from_iter(node.processes());
            if let Some(index) = turn.checked_rem(processes.len()) {
                looks += usize::from(observer.stack(processes[index]).await.is_some());
            }
        }
        eprintln!("{LOOKS_LINE}");
    }
}
