//! The rules of workflows on each back end. Timing and corner cases run on the paused clock.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, reason = "tests")]

use std::time::Duration;

/// Makes a test for each back end of each function, which takes an [`app::App`].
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
            let app = crate::app::App::on(crate::site::Kind::$kind).await;
            throng_test_support::soon("the test ends", Box::pin(super::$test(app))).await;
        }
    };
}

/// Makes the body of the tests' workflow from an asynchronous function of its context and the provider.
macro_rules! script {
    ($function:expr) => {
        |job, provider| Box::pin($function(job, provider))
    };
}

#[allow(dead_code, reason = "shared with the program `stores`")]
#[path = "../stores/account.rs"]
mod account;
mod app;
mod blocked;
mod children;
mod compensations;
mod crashes;
mod deploys;
mod disk;
mod messages;
mod plan;
mod provider;
mod races;
mod retries;
mod signals;
#[allow(dead_code, reason = "shared with the program `stores`")]
#[path = "../stores/site.rs"]
mod site;
mod sleeps;
mod steps;

const MILLISECOND: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(3_600);
const DAY: Duration = Duration::from_secs(86_400);
const YEAR: Duration = Duration::from_secs(365 * 86_400);
