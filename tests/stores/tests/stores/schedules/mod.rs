//! The rules of schedules: on each back end, and their timing on a paused clock.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, reason = "tests")]

/// Makes a test for each back end of each function, which takes a [`site::Kind`].
macro_rules! on_each_back_end {
    ($($test:ident),+ $(,)?) => {$(
        mod $test {
            on_each_back_end!(@test $test memory Memory);
            on_each_back_end!(@test $test folder Folder);
            on_each_back_end!(@test $test voters Voters);
            on_each_back_end!(@test $test postgres Postgres #[ignore = "needs PostgreSQL"]);
        }
    )+};
    (@test $test:ident $name:ident $kind:ident $(#[$attribute:meta])?) => {
        #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
        $(#[$attribute])?
        async fn $name() {
            let test = Box::pin(super::$test(crate::site::Kind::$kind));
            throng_test_support::soon("the test ends", test).await;
        }
    };
}

mod back_ends;
mod clock_changes;
mod expressions;
#[path = "../stores/link.rs"]
#[allow(dead_code, reason = "the program `stores` uses the rest")]
mod link;
#[path = "../stores/site.rs"]
#[allow(dead_code, reason = "the program `stores` uses the rest")]
mod site;
mod support;
mod ticks;
