//! Raw WebSocket clients, which can send any bytes: [`Raw`] on tokio, and [`RawClient`] on a blocking socket.

mod asynchronous;
mod blocking;

use std::fmt::Display;

pub use self::{
    asynchronous::Raw,
    blocking::{ConnectionEnd, Frame, RawClient, tcp, tcp_from},
};

/// The first byte of a text frame.
pub const TEXT: u8 = 0x81;
/// The first byte of a binary frame.
pub const BINARY: u8 = 0x82;
/// The first byte of a close frame.
pub const CLOSE: u8 = 0x88;

/// The usual path, with a user's name for sockets that ask for one.
pub const PATH: &str = "/socket/websocket?user=raw&vsn=2.0.0";

/// The request for a WebSocket. `headers` are additional lines, with their ends.
pub fn upgrade(host: impl Display, path: &str, headers: &str) -> String {
    format!(
        "GET {path} HTTP/1.1\r\nHost: {host}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
         Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n{headers}\r\n"
    )
}

/// A frame as clients send it, masked.
pub fn masked(first: u8, payload: &[u8]) -> Vec<u8> {
    const MASK: [u8; 4] = [0x12, 0x34, 0x56, 0x78];
    let mut frame = vec![first];
    match payload.len() {
        short @ ..=125 => frame.push(0x80 | u8::try_from(short).unwrap()),
        medium @ ..=0xffff => {
            frame.push(0x80 | 126);
            frame.extend(u16::try_from(medium).unwrap().to_be_bytes());
        }
        long => {
            frame.push(0x80 | 127);
            frame.extend((long as u64).to_be_bytes());
        }
    }
    frame.extend(MASK);
    frame.extend(payload.iter().zip(MASK.iter().cycle()).map(|(byte, mask)| byte ^ mask));
    frame
}
