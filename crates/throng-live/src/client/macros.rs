//! The macro `client!`, with the supported versions and the paths of their files.

/// The JavaScript [`Client`](crate::Client), from the `node_modules` beside the calling crate's `Cargo.toml`.
///
/// ```sh
/// npm install --prefix . --save-exact phoenix@1.8.16 phoenix_live_view@1.2.12
/// ```
///
/// A release build embeds the client, so the program needs no `node_modules` where it runs. If a package is
/// missing or has another version, the build fails with the command to run.
///
/// A test or a build with debug assertions reads the client at run time, and compiles without it. The log and
/// each page then show the command. Tests with `throng_test::live` need no client.
///
/// ```
/// if let Err(error) = throng_live::client!().check() {
///     eprintln!("{error}");
/// }
/// ```
#[macro_export]
macro_rules! client {
    () => {
        $crate::__client!(load
            "node_modules/phoenix/package.json"
            "node_modules/phoenix/priv/static/phoenix.min.js"
            "node_modules/phoenix_live_view/package.json"
            "node_modules/phoenix_live_view/priv/static/phoenix_live_view.min.js"
        )
    };
}

/// The parts of `client!`. The versions are macros, because a compile error can only be made of literals.
#[doc(hidden)]
#[macro_export]
macro_rules! __client {
    (version phoenix) => { "1.8.16" };
    (version phoenix_live_view) => { "1.2.12" };
    (load $($path:literal)*) => {{
        const MESSAGE: &str = ::core::concat!(
            "the JavaScript client of live views is missing or has another version; ",
            "run `npm install --prefix '", ::core::env!("CARGO_MANIFEST_DIR"), "' --save-exact",
            " phoenix@", $crate::__client!(version phoenix),
            " phoenix_live_view@", $crate::__client!(version phoenix_live_view),
            "`, and start again",
        );
        #[cfg(any(debug_assertions, test))]
        let files = [$(&*$crate::Client::__read(::core::env!("CARGO_MANIFEST_DIR"), $path)),*];
        #[cfg(not(any(debug_assertions, test)))]
        let files = {
            const FILES: [&str; 4] = [$($crate::__include_or_empty!($path)),*];
            const _: () = ::core::assert!($crate::Client::__is_supported(FILES), "{}", MESSAGE);
            FILES
        };
        $crate::Client::__new(files, MESSAGE)
    }};
}
