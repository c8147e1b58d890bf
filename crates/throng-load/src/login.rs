//! Logs the clients in before the run, one after the other. It is not measured.

use std::{
    io::{self, ErrorKind, Read, Write},
    net::TcpStream,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    time::{Duration, Instant},
};

use serde_json::{Map, Value};

use crate::{
    response::{self, Response, ResponseError},
    run::TIMEOUT,
    scenario::{Login, LoginEncoding, Scenario},
    target::Target,
};

/// How often a wait for the response notices Ctrl-C.
const READ_SLICE: Duration = Duration::from_millis(100);
const RESPONSE_BYTES_MAX: usize = 64 << 10;

/// Gives a client its cookies and the value of `{login}`, if it has a `login`.
pub(crate) fn log_in(scenario: &mut Scenario, id: usize, is_interrupted: &AtomicBool) -> Result<(), String> {
    let (kind, variables) = scenario.client(id);
    let Some(login) = &kind.login else { return Ok(()) };
    let path = login.path.split('?').next().unwrap_or_default();
    let failed = |cause: String| format!("the login of client {} at {path} {cause}", variables.client);
    let response = post(&scenario.target, login, &login.body.text(variables), is_interrupted);
    let Response { status, ref body, cookies } =
        response.map_err(|error| failed(format!("has failed: {error}")))?;
    let is_redirected_form = login.encoding == LoginEncoding::Form && matches!(status, 302 | 303);
    if !(200..300).contains(&status) && !is_redirected_form {
        return Err(failed(format!("got the status {status} {}", scenario.quote(id, body))));
    }
    let value =
        serde_json::from_str(body).ok().filter(|value: &Value| value.is_object() || value.is_string());
    let value = value.unwrap_or_else(|| body.trim().into());
    if let Some(field) = kind.templates().find_map(|template| template.missing_login(&value)) {
        return Err(failed(format!("got a response without the JSON field `{field}`")));
    }
    scenario.clients[id].variables.login = value;
    scenario.clients[id].variables.cookies = cookies;
    Ok(())
}

/// Encodes the fields of a JSON object as a form.
fn form_of(json: &str) -> String {
    let mut form = url::form_urlencoded::Serializer::new(String::new());
    for (name, value) in serde_json::from_str::<Map<_, _>>(json).unwrap_or_default() {
        form.append_pair(&name, value.as_str().unwrap_or(&value.to_string()));
    }
    form.finish()
}

fn post(target: &Target, login: &Login, body: &str, is_interrupted: &AtomicBool) -> io::Result<Response> {
    let deadline = Instant::now() + TIMEOUT;
    let mut stream = TcpStream::connect_timeout(&target.addr, TIMEOUT)?;
    stream.set_write_timeout(Some(TIMEOUT))?;
    stream.set_read_timeout(Some(READ_SLICE))?;
    let (content_type, body) = match login.encoding {
        LoginEncoding::Text => ("text/plain; charset=utf-8", body.to_owned()),
        LoginEncoding::Json => ("application/json", body.to_owned()),
        LoginEncoding::Form => ("application/x-www-form-urlencoded", form_of(body)),
    };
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
