//! Lists of URLs, one for each server of a broker's cluster.

use std::fmt::Display;

use super::BrokerError;

/// Splits a list of URLs, and removes spaces and quotes around them. A comma in a password does not split.
pub fn split_urls(list: &str) -> Vec<String> {
    let is_padding = |letter: char| letter.is_whitespace() || matches!(letter, '"' | '\'' | '\u{feff}');
    let mut urls: Vec<String> = Vec::new();
    for part in list.split(',') {
        match urls.last_mut() {
            Some(url) if !part.contains("://") => url.extend([",", part]),
            _ => urls.push(part.to_owned()),
        }
    }
    let trim = |url: &String| url.trim_matches(|letter| is_padding(letter) || letter == ',').to_owned();
    urls.iter().map(trim).collect()
}

/// Makes the error for a URL. It does not quote the URL, because the password in an invalid one has no
/// certain place.
pub fn invalid_url(reason: impl Display, example: &str) -> BrokerError {
    BrokerError::Invalid(format!(
        "the URL of the broker is invalid: {reason}; write it like `{example}`, with characters such as `/`, `?` and `#` \
         of the password percent-encoded"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_are_split_as_people_type_them() {
        assert_eq!(split_urls(" \"amqp://a, amqp://b,\"\r\n"), ["amqp://a", "amqp://b"]);
        assert_eq!(split_urls("amqp://ada:x,y@a"), ["amqp://ada:x,y@a"]);
    }
}
