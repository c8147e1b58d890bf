//! Answers the requests for one static file.

use std::{io::Read, ops::RangeInclusive, sync::OnceLock};

use axum::{
    http::{HeaderName, StatusCode, header, request::Parts},
    response::{IntoResponse, Response},
};
use bytes::Bytes;
use flate2::{Compression, read::GzEncoder};
use xxhash_rust::xxh3::xxh3_64;

/// Parts of the media types that have no compression of their own.
const COMPRESSIBLE: [&str; 8] = ["text/", "javascript", "json", "+xml", "wasm", "icon", "ttf", "sfnt"];

pub(crate) struct StaticFile {
    pub(super) digest: String,
    media_type: String,
    bytes: Bytes,
    compressed: OnceLock<Option<Bytes>>,
}

impl StaticFile {
    pub(crate) fn new(name: &str, bytes: Bytes) -> StaticFile {
        let mut media_type = mime_guess::from_path(name).first_or_octet_stream().to_string();
        if media_type.starts_with("text/") {
            media_type.push_str("; charset=utf-8");
        }
        StaticFile {
            digest: format!("{:016x}", xxh3_64(&bytes)),
            media_type,
            bytes,
            compressed: OnceLock::new(),
        }
    }

    pub(crate) fn serve(&self, request: &Parts) -> Response {
        let has_digest = request.uri.query().and_then(|query| query.strip_prefix("v=")) == Some(&self.digest);
        let caching = if has_digest { "public, max-age=31536000, immutable" } else { "no-cache" };
        // The tag is weak, because both encodings have it.
        let tag = format!("W/\"{}\"", self.digest);
        let headers = [
            (header::ACCEPT_RANGES, "bytes"),
            (header::CACHE_CONTROL, caching),
            (header::CONTENT_TYPE, &self.media_type),
            (header::ETAG, &tag),
            (header::VARY, "accept-encoding"),
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        ];
        (headers, self.content(request)).into_response()
    }

    fn content(&self, request: &Parts) -> Response {
        if text_of(request, header::IF_NONE_MATCH).contains(&self.digest) {
            return StatusCode::NOT_MODIFIED.into_response();
        }
        if let Some(range) = self.range(request) {
            let position = format!("bytes {}-{}/{}", range.start(), range.end(), self.bytes.len());
            return (
                StatusCode::PARTIAL_CONTENT,
                [(header::CONTENT_RANGE, position)],
                self.bytes.slice(range),
            )
                .into_response();
        }
        if accepts_gzip(request)
            && let Some(compressed) = self.compressed.get_or_init(|| self.compress())
        {
            return ([(header::CONTENT_ENCODING, "gzip")], compressed.clone()).into_response();
        }
        self.bytes.clone().into_response()
    }

    /// A request with several ranges, an invalid one or a condition gets the whole file (RFC 9110 §14.2).
    fn range(&self, request: &Parts) -> Option<RangeInclusive<usize>> {
        let ranges = http_range_header::parse_range_header(text_of(request, header::RANGE)).ok()?;
        let [range] = <[_; 1]>::try_from(ranges.validate(self.bytes.len() as u64).ok()?).ok()?;
        let range = *range.start() as usize..=*range.end() as usize;
        let is_valid =
            self.bytes.get(range.clone()).is_some() && !request.headers.contains_key(header::IF_RANGE);
        is_valid.then_some(range)
    }

    fn compress(&self) -> Option<Bytes> {
        if !COMPRESSIBLE.iter().any(|part| self.media_type.contains(part)) {
            return None;
        }
        let mut compressed = Vec::new();
        GzEncoder::new(&*self.bytes, Compression::default()).read_to_end(&mut compressed).ok()?;
        (compressed.len() < self.bytes.len()).then(|| compressed.into())
    }
}

fn accepts_gzip(request: &Parts) -> bool {
    text_of(request, header::ACCEPT_ENCODING).split(',').any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, ""));
        name.trim().eq_ignore_ascii_case("gzip") && weight.trim().trim_start_matches("q=").parse() != Ok(0.0)
    })
}

fn text_of(request: &Parts, name: HeaderName) -> &str {
    request.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}
