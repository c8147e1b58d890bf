//! Errors of an endpoint's options do not show the password of a URL.

use std::error::Error;

use throng_runtime::Node;
use throng_web::{CheckOrigin, Endpoint, EndpointBuilder, PubSub};

use crate::sockets::support::sockets;

fn refused(change: impl FnOnce(EndpointBuilder) -> EndpointBuilder) -> Box<dyn Error> {
    change(Endpoint::builder(&Node::new("test"), &PubSub::new())).build().unwrap_err().into()
}

#[tokio::test]
async fn no_error_shows_the_password_of_a_url() {
    for url in [
        "https://ann:hunter2@example.com",
        "http://:hun#ter2@10.0.0.1:3128",
        "//ann:hunter2@example.com",
        "ann:hunter2@example.com",
        "example.com/?token=hunter2",
    ] {
        let errors = [
            CheckOrigin::list([url]).unwrap_err().into(),
            refused(|endpoint| endpoint.url(url)),
            refused(|endpoint| endpoint.trusted_proxies([url])),
            refused(|endpoint| endpoint.socket(&*format!("ws:{url}"), sockets().0)),
        ];
        for error in errors {
            let shown = format!("{error} {error:?}");
            assert!(!shown.contains("hun") && !shown.contains("ter2") && shown.contains('…'), "{shown}");
        }
    }
}
