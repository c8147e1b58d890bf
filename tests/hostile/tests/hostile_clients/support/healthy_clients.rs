//! Healthy clients, which send requests at a constant rate during an attack and check every reply.
//!
//! Requests do not wait for replies, and latencies count from the due time of a request. The latencies are
//! printed, but not asserted. As the attackers use the same machine, a soak also sends requests to a second
//! server that is not attacked: the difference is the effect on the server.

use std::{
    io::Write,
    net::{SocketAddr, TcpStream},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use serde_json::{Value, json};

use super::{RawClient, Server, TEXT, masked, soak};

const TOPIC: &str = "room:witness";
const CLIENTS: usize = 10;
/// Requests before the attack, for comparison, and the minimum number during the attack.
const REQUESTS_MIN: usize = 200;

/// Time between two requests: in a long run each client sends 100 a second, which is within its quota.
fn interval() -> Duration {
    Duration::from_millis(if soak().is_some() { 1 } else { 5 })
}

/// The clients of the attacked server.
pub(crate) struct HealthyClients {
    here: Requests,
    baseline: Option<Baseline>,
}

/// The latencies without an attack: before it, and at a second server.
struct Baseline {
    p99_alone: Duration,
    elsewhere: Requests,
    _elsewhere: Server,
}

/// A thread that sends the requests of one server's clients until it is stopped.
struct Requests {
    is_over: Arc<AtomicBool>,
    answers: JoinHandle<Vec<Duration>>,
}

impl HealthyClients {
    /// Begins to send requests.
    pub(crate) fn start(addr: SocketAddr) -> HealthyClients {
        let mut clients = join(addr);
        let baseline = soak().map(|_| Baseline::start(&mut clients));
        HealthyClients { here: Requests::begin(clients), baseline }
    }

    /// Stops the requests, checks that all were answered, and prints the latencies.
    pub(crate) fn assert_served(self, beside: &str) {
        let latencies = self.here.end();
        let count = latencies.len();
        println!(
            "healthy clients: all {count} requests answered beside {beside}, p99 {} ms",
            milliseconds(p99(latencies))
        );
        if let Some(baseline) = self.baseline {
            let [alone, elsewhere] = [baseline.p99_alone, p99(baseline.elsewhere.end())].map(milliseconds);
            println!("p99 {alone} ms before, {elsewhere} ms at another server meanwhile");
        }
    }
}

impl Baseline {
    fn start(clients: &mut [RawClient]) -> Baseline {
        let server = Server::start(json!({}));
        let p99_alone = p99(ask(clients, |sent| sent == REQUESTS_MIN));
        Baseline { p99_alone, elsewhere: Requests::begin(join(server.addr)), _elsewhere: server }
    }
}

impl Requests {
    fn begin(mut clients: Vec<RawClient>) -> Requests {
        let is_over = Arc::new(AtomicBool::new(false));
        let over = is_over.clone();
        let answers = thread::spawn(move || {
            ask(&mut clients, |sent| sent >= REQUESTS_MIN && over.load(Ordering::Relaxed))
        });
        Requests { is_over, answers }
    }

    /// Stops the requests, and returns the latencies.
    fn end(self) -> Vec<Duration> {
        self.is_over.store(true, Ordering::Relaxed);
        self.answers.join().unwrap()
    }
}

fn join(addr: SocketAddr) -> Vec<RawClient> {
    let mut clients: Vec<RawClient> = (0..CLIENTS).map(|_| RawClient::connect(addr)).collect();
    for client in clients.iter_mut() {
        client.join(TOPIC);
    }
    clients
}

/// Sends requests until `is_over`, given their number, and returns the latencies.
fn ask(clients: &mut [RawClient], is_over: impl Fn(usize) -> bool) -> Vec<Duration> {
    let began = Instant::now();
    let mut streams: Vec<TcpStream> =
        clients.iter().map(|client| client.stream.try_clone().unwrap()).collect();
    thread::scope(|scope| {
        let listening: Vec<_> = clients
            .iter_mut()
            .zip(0..)
            .map(|(client, first)| scope.spawn(move || listen(client, first, began)))
            .collect();
        let mut sent = 0;
        while !is_over(sent) {
            thread::sleep(due(began, sent).saturating_duration_since(Instant::now()));
            streams[sent % CLIENTS].write_all(&request_frame(&json!(sent))).unwrap();
            sent += 1;
        }
        for stream in streams.iter_mut() {
            stream.write_all(&request_frame(&Value::Null)).unwrap();
        }
        let took: Vec<Duration> =
            listening.into_iter().flat_map(|listener| listener.join().unwrap()).collect();
        assert_eq!(took.len(), sent, "answers to all questions");
        took
    })
}

/// Reads all replies to one client, and checks their order.
fn listen(client: &mut RawClient, first: usize, began: Instant) -> Vec<Duration> {
    let mut took = Vec::new();
    for n in (first..).step_by(CLIENTS) {
        let answer = client.message();
        if answer[4]["response"].is_null() {
            break;
        }
        took.push(due(began, n).elapsed());
        assert_eq!(answer, json!([TOPIC, "ask", TOPIC, "phx_reply", { "status": "ok", "response": n }]));
    }
    took
}

fn due(began: Instant, question: usize) -> Instant {
    began + interval() * question as u32
}

fn request_frame(words: &Value) -> Vec<u8> {
    masked(TEXT, json!([TOPIC, "ask", TOPIC, "echo", words]).to_string().as_bytes())
}

fn p99(mut took: Vec<Duration>) -> Duration {
    took.sort_unstable();
    took[took.len() * 99 / 100]
}

fn milliseconds(time: Duration) -> String {
    format!("{:.1}", time.as_secs_f64() * 1_000.0)
}
