//! `cargo +nightly fuzz run erlang_frame`
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| _ = throng_erlang::fuzzing::frame(bytes));
