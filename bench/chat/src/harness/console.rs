//! Asks the console of a node about its store, as `throng store` does.

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    os::unix::net::UnixStream,
};

use serde_json::{Value, json};
use throng_test_support::HANG;

use crate::{Result, node::Node};

/// Returns when the new voters have copied the store.
pub(crate) fn set_voters(node: &Node, names: &[String]) -> Result<()> {
    ask(node, json!({ "set_voters": { "names": names } }), "voters_changed").map(drop)
}

pub(crate) fn leader(node: &Node) -> Result<String> {
    let status = ask(node, json!("status"), "store_status")?;
    Ok(status["replication"]["leader"].as_str().ok_or("the store has no leader")?.to_owned())
}

/// Skips the reports of progress before the expected reply.
fn ask(node: &Node, request: Value, expected: &str) -> Result<Value> {
    let mut sockets = fs::read_dir(node.folder.path().join("throng"))?;
    let mut stream = UnixStream::connect(sockets.next().ok_or("the node has no console")??.path())?;
    stream.set_read_timeout(Some(HANG))?;
    writeln!(stream, "{}", json!({ "store": { "request": request } }))?;
    for line in BufReader::new(stream).lines() {
        let reply: Value = serde_json::from_str(&line?)?;
        if let Some(answer) = reply.get(expected) {
            return Ok(answer.clone());
        }
        if reply == "done" || reply.get("refused").is_some() {
            return Err(format!("the console has answered {request} with {reply}").into());
        }
    }
    Err("the node has closed its console".into())
}
