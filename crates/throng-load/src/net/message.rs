//! Splits a server's message into its fields without a JSON parser (pure).

use serde_json::Value;

/// `[join_ref, ref, topic, event, payload]`: strings without quotes, `null` as an empty field, and the
/// payload as raw JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Message<'a> {
    pub(crate) join_ref: &'a [u8],
    pub(crate) reference: &'a [u8],
    pub(crate) topic: &'a [u8],
    pub(crate) event: &'a [u8],
    pub(crate) payload: &'a [u8],
}

impl<'a> Message<'a> {
    /// Splits a message; `None` if it is malformed. Escape sequences are not decoded.
    pub(crate) fn scan(text: &'a [u8]) -> Option<Message<'a>> {
        let mut rest = text.trim_ascii().strip_prefix(b"[")?.strip_suffix(b"]")?;
        let mut field = || element(&mut rest);
        let (join_ref, reference, topic, event) = (field()?, field()?, field()?, field()?);
        Some(Message { join_ref, reference, topic, event, payload: rest })
    }

    pub(crate) fn is_reply(&self) -> bool {
        self.event == b"phx_reply"
    }

    /// Whether a live view has refused the event, which it says in an `ok` reply.
    pub(crate) fn is_refused_by_view(&self) -> bool {
        let is_refusal = |reply: Value| reply["response"].get("refused").is_some();
        memchr::memmem::find(self.payload, br#""refused""#).is_some()
            && serde_json::from_slice(self.payload).is_ok_and(is_refusal)
    }

    /// Whether a reply has the status `ok`.
    pub(crate) fn is_ok(&self) -> bool {
        // Throng writes the status first, and Phoenix first or last. The response may have a status of its
        // own.
        self.payload.starts_with(br#"{"status":"ok""#)
            || self.payload.ends_with(br#","status":"ok"}"#)
            || serde_json::from_slice::<Value>(self.payload).is_ok_and(|reply| reply["status"] == "ok")
    }
}

/// Removes the first scalar and the comma behind it, and returns the scalar.
fn element<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    *rest = rest.trim_ascii_start();
    let (element, after) = match rest.strip_prefix(b"\"") {
        Some(string) => {
            let end = string_end(string)?;
            (&string[..end], &string[end + 1..])
        }
        None => {
            let (scalar, after) = rest.split_at(memchr::memchr(b',', rest)?);
            (if scalar == b"null" { &[] } else { scalar }, after)
        }
    };
    *rest = after.strip_prefix(b",")?;
    Some(element)
}

/// The index of the quote that ends a string, if `rest` starts within the string.
pub(crate) fn string_end(rest: &[u8]) -> Option<usize> {
    let mut from = 0;
    loop {
        let at = from + memchr::memchr2(b'"', b'\\', &rest[from..])?;
        if rest[at] == b'"' {
            return Some(at);
        }
        // Skips the escaped byte, which may be a quote. The digits of `\u` need no skipping.
        from = at + 2;
        if from > rest.len() {
            return None;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_split_into_five_fields() {
        let message =
            Message::scan(br#"["1","2","room:\"a\"","phx_reply",{"status":"ok","response":{}}]"#).unwrap();
        assert_eq!((message.join_ref, message.reference), (&b"1"[..], &b"2"[..]));
        assert_eq!(message.topic, br#"room:\"a\""#);
        assert_eq!(message.payload, br#"{"status":"ok","response":{}}"#);
        assert!(message.is_reply() && message.is_ok());
    }

    #[test]
    fn the_status_of_a_response_is_not_that_of_its_reply() {
        let is_ok = |payload: &str| {
            Message::scan(format!(r#"["1", "2", "a", "phx_reply", {payload}]"#).as_bytes()).unwrap().is_ok()
        };
        assert!(is_ok(r#"{"response": {}, "status": "ok"}"#));
        assert!(!is_ok(r#"{"response":{"id":1,"status":"ok"},"status":"error"}"#));
    }

    #[test]
    fn nulls_and_numbers_are_scalars_too() {
        let message = Message::scan(br#"[null,7,"a","b",[1,2]]"#).unwrap();
        assert_eq!(
            (message.join_ref, message.reference, message.payload),
            (&b""[..], &b"7"[..], &b"[1,2]"[..])
        );
    }

    #[test]
    fn malformed_messages_are_none() {
        for text in ["", "{}", "[", "[]", r#"["1","2","a"]"#, r#"["1","2","a","b]"#, r#"["\"#] {
            assert_eq!(Message::scan(text.as_bytes()), None, "{text}");
        }
    }
}
