//! Logs the clients in before the run, one after the other. It is not measured.

use std::{
    io::{self, ErrorKind, Read, Write},
    net::TcpStream,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    time::{Duration, Instant},
};

use serde_json::Value;

use crate::{
    response::{self, Response, ResponseError},
    run::TIMEOUT,
    scenario::{Login, Scenario},
    target::Target,
};

/// How often a wait for the response notices Ctrl-C.
const READ_SLICE: Duration = Duration::from_millis(100);
const RESPONSE_BYTES_MAX: usize = 64 << 10;

/// Gives a client the value of `{login}`, if it has a `login`.
pub(crate) fn log_in(scenario: &mut Scenario, id: usize, is_interrupted: &AtomicBool) -> Result<(), String> {
    let (kind, variables) = scenario.client(id);
    let Some(login) = &kind.login else { return Ok(()) };
    let path = login.path.split('?').next().unwrap_or_default();
    let failed = |cause: String| format!("the login of client {} at {path} {cause}", variables.client);
    let response = post(&scenario.target, login, &login.body.text(variables), is_interrupted);
    let Response { status, ref body } = response.map_err(|error| failed(format!("has failed: {error}")))?;
    if !(200..300).contains(&status) {
        return Err(failed(format!("got the status {status} {}", scenario.quote(id, body))));
    }
    let value =
        serde_json::from_str(body).ok().filter(|value: &Value| value.is_object() || value.is_string());
    let value = value.unwrap_or_else(|| body.trim().into());
    if let Some(field) = kind.templates().find_map(|template| template.missing_login(&value)) {
        return Err(failed(format!("got a response without the JSON field `{field}`")));
    }
    scenario.clients[id].variables.login = value;
    Ok(())
}

fn post(target: &Target, login: &Login, body: &str, is_interrupted: &AtomicBool) -> io::Result<Response> {
    let deadline = Instant::now() + TIMEOUT;
    let mut stream = TcpStream::connect_timeout(&target.addr, TIMEOUT)?;
    stream.set_write_timeout(Some(TIMEOUT))?;
    stream.set_read_timeout(Some(READ_SLICE))?;
    let content_type = if login.is_json { "application/json" } else { "text/plain; charset=utf-8" };
    let request = format!(
        "POST {} HTTP/1.1\r\nHost: {}\r\nConnection: close\r\nContent-Type: {content_type}\r\n\
         Content-Length: {}\r\n\r\n{body}",
        login.path,
        target.authority,
        body.len()
    );
    stream.write_all(request.as_bytes())?;
    let mut response = Vec::new();
    let mut buffer = [0; 4_096];
    while Instant::now() < deadline && !is_interrupted.load(Relaxed) {
        match stream.read(&mut buffer) {
            Ok(0) => return response::parse(&response, true).map_err(io::Error::other),
            Ok(_) if response.len() > RESPONSE_BYTES_MAX => {
                return Err(io::Error::other("the response exceeds the limit of 64 KiB"));
            }
            Ok(count) => response.extend_from_slice(&buffer[..count]),
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {}
            Err(error) => return Err(error),
        }
        match response::parse(&response, false) {
            Err(ResponseError::Incomplete) => {}
            parsed => return parsed.map_err(io::Error::other),
        }
    }
    Err(io::Error::other("the request timed out after 10 s"))
}
