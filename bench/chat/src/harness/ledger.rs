//! Compares the messages that a room has acknowledged with its history (pure).

use std::collections::HashSet;

use crate::client::Message;

/// `history` has all messages after the number `start`, with the oldest first. Each has a text of its own.
pub(crate) fn audit(acknowledged: &[Message], history: &[Message], start: u64) -> Result<(), String> {
    let mut texts = HashSet::new();
    for (number, message) in (start + 1..).zip(history) {
        if message.number != number {
            return Err(format!("the history has number {} in the place of {number}", message.number));
        }
        if !texts.insert(&message.text) {
            return Err(format!("the history has {:?} twice", message.text));
        }
    }
    match acknowledged.iter().find(|message| !history.contains(message)) {
        Some(message) => Err(format!("the history lacks the acknowledged {message:?}")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn messages(messages: &[(u64, &str)]) -> Vec<Message> {
        messages.iter().map(|(number, text)| Message { number: *number, text: (*text).to_owned() }).collect()
    }

    #[test]
    fn an_audit_finds_a_loss_a_duplicate_a_new_number_and_a_gap() {
        let acknowledged = messages(&[(8, "a"), (9, "b")]);
        assert_eq!(audit(&acknowledged, &messages(&[(8, "a"), (9, "b"), (10, "other")]), 7), Ok(()));
        for (history, complaint) in [
            (messages(&[(8, "a")]), "lacks"),
            (messages(&[(8, "a"), (9, "b"), (10, "b")]), "twice"),
            (messages(&[(8, "b"), (9, "a")]), "lacks"),
            (messages(&[(8, "a"), (9, "b"), (11, "other")]), "in the place of 10"),
        ] {
            assert!(audit(&acknowledged, &history, 7).unwrap_err().contains(complaint), "{history:?}");
        }
    }
}
