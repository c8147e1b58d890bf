//! Servers that write their own bytes, after they have accepted a join.

use std::{
    io::{self, Read, Write},
    net::{Shutdown, TcpListener, TcpStream},
    thread,
};

use serde_json::{Value, json};

use crate::load_command::support::{Site, texts};

const UPGRADE: &[u8] = b"HTTP/1.1 101 Yes\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n";
const JOINED: &[u8] = br#"["1","1","room:1","phx_reply",{"status":"ok","response":{}}]"#;

/// Runs one client that only listens, and returns the figures. `serve` gets the frame of the join's reply.
fn run(seconds: u32, exit_code: i32, serve: fn(TcpStream, Vec<u8>) -> io::Result<()>) -> Value {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("ws://{}", listener.local_addr().unwrap());
    let accept = move |mut stream: TcpStream| {
        if stream.read(&mut [0; 1_024])? > 0 {
            stream.write_all(UPGRADE)?;
            stream.read_exact(&mut [0])?;
            serve(stream, [&[0x81, JOINED.len() as u8], JOINED].concat())?;
        }
        io::Result::Ok(())
    };
    // The first connection only checks that the server listens.
    thread::spawn(move || listener.incoming().take(2).flatten().for_each(|stream| drop(accept(stream))));
    let stages = format!(r#"stages = [{{ clients = 1, over = "{seconds}s" }}]"#);
    let site = Site::new(&format!("{stages}\nheartbeat = \"1s\"\n[[client]]\njoin.topic = \"room:1\""));
    serde_json::from_str(&texts(&site.command(&["--json", "--url", &url]).output().unwrap(), exit_code).0)
        .unwrap()
}

fn read_all(mut stream: TcpStream) -> io::Result<()> {
    io::copy(&mut stream, &mut io::sink()).map(drop)
}

#[test]
fn an_end_that_arrives_with_the_last_message_is_noticed() {
    let figures = run(3, 1, |mut stream, joined| {
        stream.write_all(&joined)?;
        stream.shutdown(Shutdown::Write)?;
        read_all(stream)
    });
    assert_eq!(figures["error_reasons"]["connection lost: closed by the server"], 1, "{figures}");
}

#[test]
fn j28_a_heartbeat_without_a_reply_ends_the_connection_and_binary_fragments_do_not() {
    let figures = run(16, 1, |mut stream, joined| {
        stream.write_all(&[&joined[..], &[0x02, 1, 7, 0x80, 1, 7]].concat())?;
        read_all(stream)
    });
    assert_eq!(figures["error_reasons"]["connection lost: no reply to a heartbeat"], 1, "{figures}");
}

#[test]
fn j34_a_run_ends_and_its_memory_is_bounded_while_a_server_floods_it_with_pings() {
    let figures = run(3, 0, |mut stream, joined| {
        let pings = [&[0x89, 125][..], &[0; 125]].concat().repeat(8_192);
        stream.write_all(&joined)?;
        loop {
            stream.write_all(&pings)?;
        }
    });
    assert_eq!(figures["error_reasons"], json!({}));
    assert!(figures["generator"]["peak_bytes"].as_u64().is_none_or(|bytes| bytes < 100 << 20), "{figures}");
}

/// The sizes of the chunks were taken for a part of the body.
#[test]
fn j28_a_login_may_answer_in_chunks_and_keep_its_connection_open() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("ws://{}", listener.local_addr().unwrap());
    let serve = |mut stream: TcpStream| {
        let mut request = [0; 1_024];
        let length = stream.read(&mut request)?;
        let request = String::from_utf8_lossy(&request[..length]);
        if request.starts_with("POST") {
            stream.write_all(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")?;
            stream.write_all(b"8\r\n{\"name\":\r\n6\r\n\"ada\"}\r\n0\r\n\r\n")?;
        } else if request.contains("name=ada") {
            stream.write_all(UPGRADE)?;
            stream.read_exact(&mut [0])?;
            stream.write_all(&[&[0x81, JOINED.len() as u8], JOINED].concat())?;
        }
        read_all(stream)
    };
    thread::spawn(move || Vec::from_iter(listener.incoming().take(3).flatten().map(serve)));
    let site = Site::new(
        "stages = [{ clients = 1, over = '1s' }]\n[[client]]\nlogin.path = '/session'\n\
         params.name = '{login.name}'\njoin.topic = 'room:1'",
    );
    let (figures, _) = texts(&site.command(&["--json", "--url", &url]).output().unwrap(), 0);
    assert_eq!(serde_json::from_str::<Value>(&figures).unwrap()["clients"]["joined_max"], 1, "{figures}");
}
