//! `cargo +nightly fuzz run erlang_handshake`
#![no_main]

use std::sync::LazyLock;

use throng_runtime::Node;
use tokio::runtime::{Builder, Runtime};

static RUNTIME: LazyLock<Runtime> =
    LazyLock::new(|| Builder::new_current_thread().enable_all().build().unwrap());
static NODE: LazyLock<Node> = LazyLock::new(|| RUNTIME.block_on(async { Node::new("fuzz") }));

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| RUNTIME.block_on(throng_erlang::fuzzing::handshake(&NODE, bytes)));
