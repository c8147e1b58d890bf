//! Parses the HTTP response to a login or a page load (pure).

use httparse::{EMPTY_HEADER, Header, Status, parse_chunk_size};

const HEADERS_MAX: usize = 256;

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) body: String,
    /// The cookies that it sets, each as `name=value`.
    pub(crate) cookies: Vec<String>,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ResponseError {
    #[error("the connection was closed before the response was complete")]
    Incomplete,
    #[error("the response is not valid HTTP; check the host and port of the URL")]
    Malformed,
}

impl Response {
    /// Its own cookies, and the earlier ones that it does not replace.
    pub(crate) fn cookies_after(&self, earlier: &[String]) -> Vec<String> {
        let is_kept =
            |old: &&String| self.cookies.iter().all(|new| new.split('=').next() != old.split('=').next());
        earlier.iter().filter(is_kept).chain(&self.cookies).cloned().collect()
    }
}

/// A body without a length or chunks ends when the connection `is_closed`.
pub(crate) fn parse(mut bytes: &[u8], is_closed: bool) -> Result<Response, ResponseError> {
    loop {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Response::new(&mut headers);
        bytes = &bytes[complete(head.parse(bytes))?..];
        let header = |name: &str| {
            let found = head.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name))?;
            Some(String::from_utf8_lossy(found.value).trim().to_ascii_lowercase())
        };
        let status = head.code.unwrap_or_default();
        let body = match (status, header("transfer-encoding").as_deref(), header("content-length")) {
            (100..200, ..) => continue,
            (204 | 304, ..) => Vec::new(),
            (_, Some("chunked"), _) => join_chunks(bytes)?,
            (_, _, Some(length)) => {
                let length: usize = length.parse().map_err(|_| ResponseError::Malformed)?;
                bytes.get(..length).ok_or(ResponseError::Incomplete)?.to_vec()
            }
            _ if is_closed => bytes.to_vec(),
            _ => return Err(ResponseError::Incomplete),
        };
        let cookies = head.headers.iter().filter_map(cookie).collect();
        return Ok(Response { status, body: String::from_utf8_lossy(&body).into_owned(), cookies });
    }
}

fn cookie(header: &Header<'_>) -> Option<String> {
    let pair = str::from_utf8(header.value).ok()?.split(';').next()?;
    header.name.eq_ignore_ascii_case("set-cookie").then(|| pair.to_owned())
}

fn join_chunks(mut bytes: &[u8]) -> Result<Vec<u8>, ResponseError> {
    let mut body = Vec::new();
    loop {
        let (start, size) = complete(parse_chunk_size(bytes))?;
        if size == 0 {
            return Ok(body);
        }
        let size = usize::try_from(size).map_err(|_| ResponseError::Malformed)?;
        let (chunk, rest) = bytes[start..].split_at_checked(size).ok_or(ResponseError::Incomplete)?;
        body.extend(chunk);
        bytes = rest.get("\r\n".len()..).ok_or(ResponseError::Incomplete)?;
    }
}

fn complete<T, E>(parsed: Result<Status<T>, E>) -> Result<T, ResponseError> {
    match parsed {
        Ok(Status::Complete(value)) => Ok(value),
        Ok(Status::Partial) => Err(ResponseError::Incomplete),
        Err(_) => Err(ResponseError::Malformed),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_is_incomplete_until_its_last_byte() {
        for text in [
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: Chunked\r\n\r\n2;a=b\r\nto\r\n3\r\nken\r\n0\r\n",
            "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\ntoken",
        ] {
            assert_eq!(
                parse(text.as_bytes(), false),
                Ok(Response { status: 200, body: "token".into(), cookies: Vec::new() })
            );
            for length in 0..text.len() {
                assert_eq!(parse(&text.as_bytes()[..length], true), Err(ResponseError::Incomplete));
            }
        }
        assert_eq!(parse(b"HTTP/1.0 200 OK\r\n\r\ntoken", true).unwrap().body, "token");
        assert_eq!(parse(b"SSH-2.0\r\n", false), Err(ResponseError::Malformed));
    }
}
