//! Lets Prometheus itself read the metrics, and its checker `promtool` check them (O18).

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    net::{SocketAddr, TcpListener},
    process::{Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use serde_json::Value;
use throng_metrics::{Metric, Prometheus, of_throng};
use throng_runtime::{
    GenServer, Node,
    breaker::{Breaker, TripPolicy},
    telemetry::{Event, Measurements, Poller},
};
use throng_test_support::{free_port, http::Request, in_own_program, program::Program};

static ORDER_PAID: Event<1, 1> = Event::new("shop.order.paid", &["cents"], &["currency"]);
/// Longer than any step takes.
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Prometheus"]
async fn o18_prometheus_reads_the_metrics_without_a_complaint() {
    if !in_own_program() {
        return;
    }
    let node = Node::new("shop");
    let mut metrics = of_throng();
    metrics
        .push(Metric::counter("shop_orders_total", "Orders that were paid.", &ORDER_PAID).by(&["currency"]));
    let prometheus = Prometheus::install(metrics).unwrap();
    node.start(Poller::child(Measurements::of_node())).await.unwrap();
    for currency in ["EUR", "a \"quoted\" one", "two\nlines \\ and a slash"] {
        ORDER_PAID.emit([1_250.0], [&currency]);
    }
    let bank = Breaker::builder("a \"bank\"\n\\", TripPolicy::Consecutive(1)).build().unwrap();
    bank.disable();
    let crashed = node.spawn(async |_| throng_runtime::Exit::other("told to"));
    node.wait(crashed).await;

    assert_eq!(promtool_output(&prometheus.render()), "");
    let shop = serve(prometheus);
    tokio::task::spawn_blocking(move || is_read_by_prometheus(shop)).await.unwrap();
}

/// The output of `promtool`.
fn promtool_output(text: &str) -> String {
    let mut checker = Program::start(Command::new("promtool").args(["check", "metrics"]));
    checker.take_stdin().write_all(text.as_bytes()).unwrap();
    checker.wait_blocking();
    checker.stdout() + &checker.stderr()
}

/// Answers every request with the metrics.
fn serve(prometheus: Prometheus) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let addr = listener.local_addr().unwrap();
    thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            let lines = BufReader::new(stream.try_clone().unwrap()).lines();
            lines.map_while(Result::ok).take_while(|line| !line.is_empty()).for_each(drop);
            let (head, text) =
                ("HTTP/1.1 200 OK\r\ncontent-type: text/plain; charset=utf-8", prometheus.render());
            let length = text.len();
            let _ = write!(stream, "{head}\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{text}");
        }
    });
    addr
}

fn is_read_by_prometheus(shop: SocketAddr) {
    let folder = std::env::temp_dir().join(format!("throng-prometheus-{}", std::process::id()));
    fs::create_dir_all(&folder).unwrap();
    let (config, log) = (folder.join("prometheus.yml"), folder.join("log"));
    let job = format!("scrape_configs: [{{job_name: shop, static_configs: [{{targets: ['{shop}']}}]}}]");
    fs::write(&config, format!("global: {{scrape_interval: 200ms, scrape_timeout: 200ms}}\n{job}\n"))
        .unwrap();
    let port = SocketAddr::from(([127, 0, 0, 1], free_port()));
    let mut command = Command::new("prometheus");
    command
        .arg(format!("--config.file={}", config.display()))
        .arg(format!("--storage.tsdb.path={}", folder.join("data").display()))
        .args([&format!("--web.listen-address={port}"), "--log.level=warn"])
        .stdout(Stdio::null())
        .stderr(fs::File::create(&log).unwrap());
    let running = Program::spawn(&mut command);

    let deadline = Instant::now() + WAIT_TIMEOUT;
    let orders = loop {
        let orders = ask(port, "/api/v1/query?query=shop_orders_total").unwrap_or_default();
        if orders["data"]["result"].as_array().is_some_and(|series| series.len() == 3) {
            break orders;
        }
        assert!(Instant::now() < deadline, "{orders} {}", fs::read_to_string(&log).unwrap());
        thread::sleep(Duration::from_millis(100));
    };
    let currencies =
        orders["data"]["result"].as_array().unwrap().iter().map(|series| &series["metric"]["currency"]);
    assert!(currencies.into_iter().any(|currency| currency == "two\nlines \\ and a slash"), "{orders}");
    let warnings = ask(port, "/api/v1/query?query=throng_status_breaker_warning").unwrap();
    let labels = &warnings["data"]["result"][0]["metric"];
    assert_eq!((&labels["breaker"], &labels["warning"]), (&"a \"bank\"\n\\".into(), &"not closed".into()));
    let targets = ask(port, "/api/v1/targets").unwrap();
    let target = &targets["data"]["activeTargets"][0];
    assert_eq!((&target["health"], &target["lastError"]), (&"up".into(), &"".into()));
    drop(running);
    assert_eq!(fs::read_to_string(&log).unwrap(), "", "it warned of something");
    fs::remove_dir_all(&folder).unwrap();
}

/// The response of Prometheus, or `None` while it is not listening.
fn ask(addr: SocketAddr, path: &str) -> Option<Value> {
    let response = Request::get(addr, path).try_send_blocking().ok()?;
    serde_json::from_str(&response.body).ok()
}
