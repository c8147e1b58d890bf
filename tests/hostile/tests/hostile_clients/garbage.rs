//! Random and corrupted input, from a seed.

use std::{
    io::Write,
    net::{Shutdown, SocketAddr},
    thread,
};

use serde_json::json;

use crate::support::{HealthyClients, MIB, RawClient, Rng, Server, TEXT, masked, sized};

/// Valid frames, including large ones, fragments and control frames.
fn valid_frames(rng: &mut Rng) -> Vec<u8> {
    let texts: [&[u8]; 7] = [
        br#"["1","1","room:1","phx_join",{}]"#,
        br#"["1","2","room:1","echo",{"words":"gr\u00fc\u00df"}]"#,
        br#"[null,"3","phoenix","heartbeat",{}]"#,
        br#"{"topic":"room:1","event":"echo","payload":{},"ref":"4"}"#,
        br#"["1","5","room:1","phx_leave",{}]"#,
        b"\xce\xba\xe1\xbd\xb9\xcf\x83",
        b"",
    ];
    let text = texts[rng.below(texts.len())];
    match rng.below(9) {
        0 => masked(0x89, &rng.bytes(100)),
        1 => masked(
            0x82,
            &[0, 1, 1, 6, 4, b'1', b'2', b'r', b'o', b'o', b'm', b':', b'1', b'e', b'c', b'h', b'o'],
        ),
        2 => {
            let cut = rng.below(text.len() + 1);
            [masked(0x01, &text[..cut]), masked(0x89, b"between"), masked(0x80, &text[cut..])].concat()
        }
        3 => [masked(0x01, b""), masked(0x00, b"").repeat(rng.below(500)), masked(0x80, text)].concat(),
        4 => {
            let length = rng.below(70_000);
            masked(TEXT, &rng.bytes(length))
        }
        5 => masked(0x88, &[0x03, 0xe8, b'b', b'y', b'e']),
        _ => masked(TEXT, text),
    }
}

/// Corrupts bytes, or appends invalid frames.
fn corrupt(frames: &mut Vec<u8>, rng: &mut Rng) {
    match rng.below(8) {
        // Flips bits in headers and payloads.
        0..=2 => {
            for _ in 0..=rng.below(4) {
                let at = rng.below(frames.len());
                frames[at] ^= 1 << rng.below(8);
            }
        }
        // A missing mask, a control frame that is too long or fragmented, a continuation without a start.
        3 => {
            let kinds: [&[u8]; 5] = [
                b"\x81\x02{}",
                b"\x89\xfe\xff\xff",
                b"\x09\x80\x00\x00\x00\x00",
                b"\x80\x80\x00\x00\x00\x00",
                b"\x83\x80\x00\x00\x00\x00",
            ];
            frames.extend(kinds[rng.below(kinds.len())]);
        }
        // An enormous length, for which the server must not allocate memory.
        4 => frames.extend([0x81, 0xff, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1, 2, 3, 4]),
        5 => {
            let length = rng.below(2_000);
            frames.extend(rng.bytes(length));
        }
        6 => frames.truncate(rng.below(frames.len()) + 1),
        _ => {}
    }
}

fn send_garbage(addr: SocketAddr, rng: &mut Rng) {
    let mut client = RawClient::connect(addr);
    let mut bytes: Vec<u8> = (0..=rng.below(12)).flat_map(|_| valid_frames(rng)).collect();
    corrupt(&mut bytes, rng);
    let piece = [1, 7, 125, 4_096, bytes.len()][rng.below(5)].max(bytes.len() / 50).max(1);
    for piece in bytes.chunks(piece) {
        if client.stream.write_all(piece).is_err() {
            break;
        }
    }
    match rng.below(3) {
        // Closes the connection, or waits for the server to do so.
        0 => {}
        _ => {
            let _ = client.stream.shutdown(Shutdown::Write);
            client.wait_for_end();
        }
    }
}

/// The requirement: fragments, wrong masks, invalid UTF-8 and large control frames harm no other client, and
/// the memory does not grow. Run: 4,000 connections, after 500 that let the server allocate its buffers.
#[test]
#[ignore = "needs `--test-threads 1`, because it measures memory and delays"]
fn c7_6_garbage_ends_its_own_connection_alone() {
    let (server, mut rng) = (Server::start(json!({})), Rng::new("garbage"));
    let healthy_clients = HealthyClients::start(server.addr);
    (0..sized(500)).for_each(|_| send_garbage(server.addr, &mut rng));
    let before = server.memory();
    (0..sized(4_000)).for_each(|_| send_garbage(server.addr, &mut rng));
    let grown = server.memory().saturating_sub(before);
    healthy_clients.assert_served("garbage");
    println!("{} KiB more", grown >> 10);
    server.wait_until_left(0, 0);
    assert!(grown < 16 * MIB, "{grown} bytes");
    assert!(!server.log().contains("panicked") && !server.log().contains("crashed"), "{}", server.log());
}

/// Messages that never end: 200 connections, 20 at a time, each with 60 KiB of a message and then fragments
/// until the server closes it.
#[test]
#[ignore = "needs `--test-threads 1`, because it measures memory and delays"]
fn c8_continuations_without_end_are_closed() {
    let server = Server::start(json!({}));
    let healthy_clients = HealthyClients::start(server.addr);
    let before = server.memory();
    let attackers: Vec<_> = (0..20)
        .map(|n| {
            let addr = server.addr;
            thread::spawn(move || (0..sized(10)).for_each(|_| continue_without_end(addr, n % 2 == 0)))
        })
        .collect();
    for attacker in attackers {
        attacker.join().unwrap();
    }
    healthy_clients.assert_served("messages without end");
    server.wait_until_left(0, 0);
    let grown = server.memory_peak().saturating_sub(before);
    println!("{} MiB more", grown / MIB);
    assert!(grown < 32 * MIB, "{grown} bytes");
}

fn continue_without_end(addr: SocketAddr, is_empty: bool) {
    let mut client = RawClient::connect(addr);
    let _ = client.stream.write_all(&masked(0x01, &[b' '; 60 << 10]));
    let fragments = masked(0x00, if is_empty { b"" } else { b"x" }).repeat(1_000);
    while client.stream.write_all(&fragments).is_ok() {}
}
