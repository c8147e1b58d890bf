//! Fuzzes each decoder of untrusted bytes with mutated valid input.
//!
//! `THRONG_FUZZ_MEGABYTES` or `THRONG_FUZZ_MINUTES` set how long each decoder is fuzzed; the default is
//! short. `THRONG_SEED` repeats a run. Fuzzers with coverage run the same functions in `fuzz/`.

use std::{
    panic::{self, AssertUnwindSafe},
    time::{Duration, Instant},
};

use throng_test_support::{Rng, variable};
use throng_web::fuzzing::{TARGETS, Target};

/// The longest input.
const INPUT_BYTES_MAX: usize = 16 << 10;
/// The default.
const BYTES: u64 = 2 << 20;

#[test]
fn c7_5_fuzzed_frames_do_not_crash_the_decoder() {
    fuzz("websocket");
}

#[test]
fn c1_10_fuzzed_compressed_messages_do_not_crash_the_decoder() {
    fuzz("inflate");
    fuzz("extensions");
}

#[test]
fn c7_6_fuzzed_messages_do_not_crash_the_decoder() {
    fuzz("protocol_text");
    fuzz("protocol_binary");
}

#[test]
fn c1_3_fuzzed_queries_do_not_crash_the_decoder() {
    fuzz("params");
}

fn fuzz(name: &str) {
    let target = TARGETS.iter().find(|target| target.name == name).expect("a target of that name");
    let began = Instant::now();
    let time = variable("THRONG_FUZZ_MINUTES").map(|minutes| Duration::from_secs(60 * minutes));
    let bytes_max = variable("THRONG_FUZZ_MEGABYTES").map_or(BYTES, |megabytes| megabytes << 20);
    let (mut rng, mut inputs, mut bytes) = (Rng::new(name), 0_u64, 0_u64);
    while time.map_or(bytes < bytes_max, |time| began.elapsed() < time) {
        let input = random_input(&mut rng, target);
        let run = panic::catch_unwind(AssertUnwindSafe(|| (target.run)(&input)));
        if let Err(broken) = run {
            println!("{name}: broken by {}", input.escape_ascii());
            panic::resume_unwind(broken);
        }
        inputs += 1;
        bytes += input.len() as u64;
    }
    println!("{name}: {inputs} inputs, {bytes} bytes, {:.1} s", began.elapsed().as_secs_f64());
}

/// Some seeds with a few mutations, or random bytes.
fn random_input(rng: &mut Rng, target: &Target) -> Vec<u8> {
    let mut input = Vec::new();
    if rng.below(50) == 0 {
        let length = rng.below(INPUT_BYTES_MAX);
        return rng.bytes(length);
    }
    for _ in 0..=rng.below(6) {
        // The first byte of some seeds says how it is taken; behind another it is a byte like others.
        input.extend_from_slice(target.seeds[rng.below(target.seeds.len())]);
    }
    for _ in 0..rng.below(8) {
        change(rng, &mut input);
    }
    input.truncate(INPUT_BYTES_MAX);
    input
}

fn change(rng: &mut Rng, input: &mut Vec<u8>) {
    let at = rng.below(input.len() + 1);
    let end = (at + rng.below(24)).min(input.len());
    match rng.below(6) {
        0 if at < input.len() => input[at] ^= 1 << rng.below(8),
        1 if at < input.len() => input[at] = rng.byte(),
        2 => input.insert(at, rng.byte()),
        3 => drop(input.drain(at..end)),
        4 => {
            let copy = input[at..end].to_vec();
            let to = rng.below(input.len() + 1);
            input.splice(to..to, copy);
        }
        // Long runs reach the limits.
        5 if rng.below(20) == 0 => {
            let (byte, length) = (rng.byte(), rng.below(6_000));
            input.splice(at..at, std::iter::repeat_n(byte, length));
        }
        _ => {}
    }
}
