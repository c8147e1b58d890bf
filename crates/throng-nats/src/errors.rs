//! Tells the errors of JetStream that concern a message from those of a stream or a server (pure, B12).

use std::error::Error;

use async_nats::jetstream::{self, ErrorCode, context::PublishError};

/// The answer with which JetStream has refused a message.
pub(crate) fn answer_of(error: &PublishError) -> Option<&jetstream::Error> {
    error.source()?.downcast_ref()
}

/// Whether a refusal is caused by the message, so that waiting cannot help. JetStream's status codes are
/// those of HTTP, with these exceptions.
pub(crate) fn is_caused_by_message(answer: &jetstream::Error) -> bool {
    match answer.error_code() {
        ErrorCode::STREAM_ROLLUP_FAILED | ErrorCode::STREAM_SEQUENCE_NOT_MATCH => true,
        // A limit per subject is a way to refuse duplicates. The server writes "message to large".
        ErrorCode::STREAM_STORE_FAILED => {
            let text = answer.to_string();
            text.contains("per subject") || text.contains(" large")
        }
        ErrorCode::ACCOUNT_RESOURCES_EXCEEDED
        | ErrorCode::NO_LIMITS
        | ErrorCode::STREAM_DUPLICATE_MESSAGE_CONFLICT
        | ErrorCode::STREAM_SEALED
        | ErrorCode::STREAM_TOO_MANY_REQUESTS => false,
        _ => answer.code() < 500,
    }
}

/// Whether the answer to a lookup means that a leader or a majority is missing.
pub(crate) fn is_outage(answer: &jetstream::Error) -> bool {
    let disabled = [ErrorCode::JETSTREAM_NOT_ENABLED, ErrorCode::JETSTREAM_NOT_ENABLED_FOR_ACCOUNT];
    answer.code() >= 500 && !disabled.contains(&answer.error_code())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn b12_an_answer_fails_a_message_only_if_the_message_is_its_cause() {
        for (code, err_code, description, expected) in [
            (400, 10054, "message size exceeds maximum allowed", true),
            (400, 10071, "wrong last sequence: 3", true),
            (500, 10111, "rollup not permitted", true),
            (503, 10077, "maximum messages per subject exceeded", true),
            (503, 10077, "maximum bytes exceeded", false),
            (503, 10077, "no space left on device", false),
            (503, 0, "raft: not leader", false),
            (400, 10109, "invalid operation on sealed stream", false),
        ] {
            let json = serde_json::json!({ "code": code, "err_code": err_code, "description": description });
            assert_eq!(
                is_caused_by_message(&serde_json::from_value(json).unwrap()),
                expected,
                "{description}"
            );
        }
    }
}
