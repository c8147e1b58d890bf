//! The clients of `cargo xtask bench live`, which chooses the steps and reads the server's figures.

use std::{
    io,
    ops::Range,
    time::{Duration, Instant},
};

use crate::{
    net::{Ended, Message, Net, Phase},
    page::Page,
    process::Process,
    response::Response,
    target::Target,
};

/// The clients that connect at the same time.
const ARRIVALS_AT_ONCE: usize = 4;
const PHASE_TIMEOUT: Duration = Duration::from_secs(120);
/// The id of the element that clients click.
const BUTTON: &str = "button";
/// The brackets, commas and quotes around the fields of a reply.
const PUNCTUATION_BYTES: usize = 14;

/// Clients of a live view, or of a channel that gets the same pushes.
#[derive(Debug)]
pub struct ClickingClients {
    net: Net,
    target: Target,
    page: Option<String>,
    server: Process,
    clients: Vec<Client>,
}

#[derive(Debug)]
struct Client {
    topic: String,
    join: String,
    click: String,
    remaining_clicks: usize,
}

/// Runs until a number of replies have arrived.
struct Replies<'a> {
    clients: &'a mut [Client],
    page_url: String,
    awaited: usize,
    deadline: Instant,
    /// The size of the last reply, or a failure.
    outcome: Result<usize, String>,
}

#[expect(clippy::missing_errors_doc, reason = "any error ends the benchmark")]
impl ClickingClients {
    /// Without a page, each client joins a topic `echo:…`.
    pub fn new(socket_url: &str, page: Option<&str>, server_pid: u32) -> io::Result<ClickingClients> {
        let target = Target::parse(socket_url, None).map_err(io::Error::other)?;
        Ok(ClickingClients {
            net: Net::new(&target)?,
            target,
            page: page.map(str::to_owned),
            server: Process::of(&[server_pid]),
            clients: Vec::new(),
        })
    }

    /// Adds clients, and waits until they have joined.
    pub fn add(&mut self, count: usize) -> io::Result<()> {
        let end = self.clients.len() + count;
        for first in (self.clients.len()..end).step_by(ARRIVALS_AT_ONCE) {
            self.arrive(first..end.min(first + ARRIVALS_AT_ONCE))?;
        }
        Ok(())
    }

    /// Each client clicks `#button`, each time after its last reply. Returns the bytes of the last reply.
    pub fn click(&mut self, times: usize) -> io::Result<usize> {
        for (id, client) in self.clients.iter_mut().enumerate() {
            client.remaining_clicks = times;
            client.click_next(&mut self.net, id);
        }
        self.await_replies(times * self.clients.len())
    }

    /// The resident memory of the server.
    pub fn server_bytes(&self) -> io::Result<u64> {
        Ok(self.server.memory()?.resident)
    }

    /// The processor time of the server since its start.
    pub fn server_time(&self) -> io::Result<Duration> {
        self.server.cpu()
    }

    fn arrive(&mut self, ids: Range<usize>) -> io::Result<usize> {
        for id in ids.clone() {
            self.clients.push(Client {
                topic: format!(r#""echo:{id:018}""#),
                join: "{}".to_owned(),
                click: r#"{"event":"Click","type":"click","value":{"value":""}}"#.to_owned(),
                remaining_clicks: 0,
            });
            match &self.page {
                Some(page) => self.net.load(id, page, &[])?,
                None => self.net.connect(id)?,
            }
        }
        self.await_replies(ids.len())
    }

    fn await_replies(&mut self, awaited: usize) -> io::Result<usize> {
        let page_url = self.target.page_url(self.page.as_deref().unwrap_or("/")).into();
        let deadline = Instant::now() + PHASE_TIMEOUT;
        let mut replies = Replies { clients: &mut self.clients, page_url, awaited, deadline, outcome: Ok(0) };
        self.net.run(&mut replies)?;
        replies.outcome.map_err(io::Error::other)
    }
}

impl Client {
    fn click_next(&mut self, net: &mut Net, id: usize) {
        if self.remaining_clicks > 0 {
            self.remaining_clicks -= 1;
            net.send(id, &format!(r#"["1","2",{},"event",{}]"#, self.topic, self.click));
        }
    }
}

impl Replies<'_> {
    fn connect(&mut self, net: &mut Net, id: usize, response: &Response) -> io::Result<()> {
        let page = Page::read(response, [BUTTON]).map_err(io::Error::other)?;
        let client = &mut self.clients[id];
        client.topic = page.topic.clone();
        client.join = page.join_payload(&self.page_url);
        client.click = page.click_payload(BUTTON).to_owned();
        net.connect_with(id, &[page.socket_param()], None, &response.cookies)
    }
}

impl Phase for Replies<'_> {
    fn loaded(&mut self, net: &mut Net, id: usize, response: &Response, _: Instant) {
        if let Err(error) = self.connect(net, id, response) {
            self.outcome = Err(error.to_string());
        }
    }

    fn opened(&mut self, net: &mut Net, id: usize, _: Instant) {
        let Client { topic, join, .. } = &self.clients[id];
        net.send(id, &format!(r#"["1","1",{topic},"phx_join",{join}]"#));
    }

    fn message(&mut self, net: &mut Net, id: usize, message: &Message<'_>, _: Instant) {
        let Message { join_ref, reference, topic, event, payload } = *message;
        if topic == b"phoenix" || self.outcome.is_err() {
            return;
        }
        if !message.is_reply() || !message.is_ok() || message.is_refused_by_view() {
            self.outcome = Err(format!("unexpected message: {}", String::from_utf8_lossy(payload)));
            return;
        }
        let field_bytes: usize = [join_ref, reference, topic, event, payload].map(<[u8]>::len).iter().sum();
        self.outcome = Ok(field_bytes + PUNCTUATION_BYTES);
        self.awaited -= 1;
        self.clients[id].click_next(net, id);
    }

    fn ended(&mut self, _: &mut Net, _: usize, how: Ended, _: Instant) {
        self.outcome = Err(format!("a connection has ended: {how:?}"));
    }

    fn tick(&mut self, _: &mut Net, now: Instant) -> Option<Instant> {
        if now >= self.deadline {
            self.outcome = Err(format!("timed out waiting for {} replies", self.awaited));
        }
        (self.awaited > 0 && self.outcome.is_ok()).then_some(self.deadline)
    }
}
