//! Which origins may open an endpoint's sockets, from its URL and its settings.

use std::sync::Arc;

use throng_runtime::__private::without_passwords;

use super::EndpointError;
use crate::origin::{CheckOrigin, Origin};

/// The endpoint's own origin, and the default origin check.
pub(super) struct Origins {
    url: Option<Origin>,
    default: CheckOrigin,
}

impl Origins {
    pub(super) fn new(url: Option<String>, rule: Option<CheckOrigin>) -> Result<Origins, EndpointError> {
        let url = url.map(|url| match Origin::parse(&url) {
            origin if origin.host.is_empty() || origin.scheme.is_empty() => {
                Err(EndpointError::Url(without_passwords(&url)))
            }
            origin => Ok(origin),
        });
        let url = url.transpose()?;
        let default = rule.unwrap_or(if url.is_some() { CheckOrigin::Url } else { CheckOrigin::SameOrigin });
        Ok(Origins { url, default })
    }

    pub(super) fn are_secure(&self) -> bool {
        self.url.as_ref().is_some_and(|url| url.page_scheme() == "https")
    }

    /// A browser would apply this to all programs on `localhost`.
    pub(super) fn requires_https(&self) -> bool {
        self.are_secure() && self.url.as_ref().is_some_and(|url| url.host != "localhost")
    }

    pub(super) fn exact_rule(&self) -> CheckOrigin {
        let Some(url) = self.url.clone() else { return CheckOrigin::SameOrigin };
        CheckOrigin::Function(Arc::new(move |origin| origin.is_same(&url)))
    }

    /// The origin check of one mount, with [`CheckOrigin::Url`] resolved to the endpoint's host.
    pub(super) fn rule(&self, own: Option<CheckOrigin>, path: &str) -> Result<CheckOrigin, EndpointError> {
        match (own.unwrap_or_else(|| self.default.clone()), &self.url) {
            (CheckOrigin::Url, Some(url)) => Ok(CheckOrigin::Host(url.host.clone())),
            (CheckOrigin::Url, None) => Err(EndpointError::NoUrl { path: path.to_owned() }),
            (rule, _) => Ok(rule),
        }
    }
}
