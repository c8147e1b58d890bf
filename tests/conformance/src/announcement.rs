//! Prints the server's address. It is the last child of the tree, so that the server listens by then.

use std::io::{self, Write};

use throng::prelude::*;

/// A child that prints one line and is ignored.
#[derive(Debug)]
pub(crate) struct Announcement;

impl GenServer for Announcement {
    type Args = Endpoint;

    async fn init(endpoint: Endpoint, _: &mut Ctx<Self>) -> Init<Self> {
        if let Some(addr) = endpoint.local_addr() {
            // The server also runs if its output is closed.
            let _ = writeln!(io::stdout(), "conformance is listening on http://{addr}");
        }
        Err(InitError::Ignore)
    }
}
