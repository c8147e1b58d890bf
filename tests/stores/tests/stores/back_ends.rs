//! Runs a test on several back ends. The name of each test ends in its back end.

use futures_util::{FutureExt, future::LocalBoxFuture};
use throng_test_support::HANG;
use tokio::{runtime::Builder, time::timeout};

use crate::site::Kind;

/// Makes a test for each plain back end of each function. `shared` leaves the folder out.
macro_rules! on_each_back_end {
    (shared: $($test:ident),+ $(,)?) => {
        on_back_ends!([memory, one_voter, voters, postgres]: $($test),+);
    };
    ($($test:ident),+ $(,)?) => {
        on_back_ends!([memory, folder, one_voter, voters, postgres]: $($test),+);
    };
}

/// Makes a test for each listed back end of each function, which takes a [`Fixture`].
macro_rules! on_back_ends {
    ($back_ends:tt: $($test:ident),+ $(,)?) => {
        $(on_back_ends!(@module $test $back_ends);)+
    };
    (@module $test:ident [$($back_end:ident),+]) => {
        mod $test {
            fn run(kind: crate::site::Kind) {
                crate::back_ends::run(kind, |fixture| Box::pin(super::$test(fixture)));
            }

            $(on_back_ends!(@$back_end);)+
        }
    };
    (@memory) => { on_back_ends!(@test memory Memory); };
    (@folder) => { on_back_ends!(@test again_in_folder Folder); };
    (@one_voter) => { on_back_ends!(@test one_voter OneVoter); };
    (@voters) => { on_back_ends!(@test again_on_voters Voters); };
    (@postgres) => { on_back_ends!(@test postgres Postgres #[ignore = "needs PostgreSQL"]); };
    (@memory_shards) => { on_back_ends!(@test memory_shards MemoryShards); };
    (@server_shards) => { on_back_ends!(@test server_shards ServerShards #[ignore = "needs PostgreSQL"]); };
    (@test $name:ident $kind:ident $(#[$attribute:meta])?) => {
        #[test]
        $(#[$attribute])?
        fn $name() {
            run(crate::site::Kind::$kind);
        }
    };
}

/// The argument of a test that runs on several back ends.
pub(crate) trait Fixture: Sized {
    fn create(kind: Kind) -> LocalBoxFuture<'static, Self>;
}

impl Fixture for Kind {
    fn create(kind: Kind) -> LocalBoxFuture<'static, Kind> {
        async move { kind }.boxed_local()
    }
}

/// Runs a test on the real clock. A wait inside the test times out first, and names its place.
pub(crate) fn run<F: Fixture>(kind: Kind, test: fn(F) -> LocalBoxFuture<'static, ()>) {
    let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let limit = HANG * (crate::scale() + 1);
    let test = async { test(F::create(kind).await).await };
    runtime.block_on(async { timeout(limit, test).await.expect("the test ends") });
}
