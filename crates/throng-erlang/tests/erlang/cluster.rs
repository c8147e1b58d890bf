//! An EPMD with Elixir nodes and Throng nodes.

use std::{
    env, fs,
    path::PathBuf,
    process::{self, Command, Stdio},
    time::Duration,
};

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, SanType};
use throng::{
    erlang::{Erlang, ErlangOptions, TlsFiles},
    prelude::*,
    status,
};
use throng_test_support::{
    free_port,
    program::{Lines, Program},
    signal, soon, until, variable,
};
use tokio::{net::TcpStream, time::sleep};

use crate::stock::{STOCK, Stock};

pub(crate) const COOKIE: &str = "gingerbread";
pub(crate) const SHOP: &str = "shop@127.0.0.1";
const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/erlang");

pub(crate) struct Cluster {
    pub(crate) epmd_port: u16,
    pub(crate) has_tls: bool,
    epmd: Program,
    folder: PathBuf,
}

/// An Elixir node. Its variable `throng` is the name of the Throng node `throng`, and `stock` is its server.
pub(crate) struct Elixir {
    program: Program,
    output: Lines,
}

/// A Throng node that serves `Shop.Stock`.
pub(crate) struct Throng {
    pub(crate) node: Node,
    pub(crate) erlang: Erlang,
    pub(crate) tree: Pid<Supervisor>,
}

/// Starts the Elixir node `shop` and the Throng node `throng`, and connects them.
pub(crate) async fn pair() -> (Cluster, Elixir, Throng) {
    let cluster = Cluster::start().await;
    let elixir = cluster.elixir("shop", "").await;
    let throng = cluster.throng("throng").await;
    (cluster, elixir, throng)
}

impl Cluster {
    pub(crate) async fn start() -> Cluster {
        let epmd_port = free_port();
        let folder = env::temp_dir().join(format!("throng-erlang-{}-{epmd_port}", process::id()));
        fs::create_dir_all(&folder).unwrap();
        let cluster = Cluster {
            epmd_port,
            has_tls: variable("THRONG_ERLANG_TLS").is_some(),
            epmd: epmd(epmd_port).await,
            folder,
        };
        cluster.write_certificates("127.0.0.1");
        cluster
    }

    pub(crate) async fn restart_epmd(&mut self) {
        self.epmd.kill();
        self.epmd = epmd(self.epmd_port).await;
    }

    /// Writes a new authority, and one certificate for all nodes.
    pub(crate) fn write_certificates(&self, host: &str) {
        let mut authority = CertificateParams::default();
        authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        authority.distinguished_name.push(DnType::CommonName, "test authority");
        let authority = CertifiedIssuer::self_signed(authority, KeyPair::generate().unwrap()).unwrap();
        let key = KeyPair::generate().unwrap();
        let mut certificate = CertificateParams::new([host.to_owned()]).unwrap();
        // Erlang takes the host of a node for a DNS name, also if it is an address.
        certificate.subject_alt_names.push(SanType::DnsName(host.try_into().unwrap()));
        let certificate = certificate.signed_by(&key, &authority).unwrap();
        let files = self.tls_files();
        let both = format!(
            "{{cacertfile, {:?}}}, {{certfile, {:?}}}, {{keyfile, {:?}}}, {{verify, verify_peer}}",
            files.authorities, files.certificate, files.key
        );
        let options =
            format!("[{{server, [{both}, {{fail_if_no_peer_cert, true}}]}}, {{client, [{both}]}}].");
        fs::write(self.folder.join("tls.conf"), options).unwrap();
        fs::write(files.authorities, authority.pem()).unwrap();
        fs::write(files.certificate, certificate.pem()).unwrap();
        fs::write(files.key, key.serialize_pem()).unwrap();
    }

    pub(crate) fn tls_files(&self) -> TlsFiles {
        let [authorities, certificate, key] =
            ["ca.pem", "node.pem", "node.key"].map(|name| self.folder.join(name));
        TlsFiles { authorities, certificate, key }
    }

    pub(crate) fn options(&self, name: &str) -> ErlangOptions {
        ErlangOptions::new(format!("{name}@127.0.0.1"), COOKIE).with(|options| {
            options.epmd_port = Some(self.epmd_port);
            options.listen = Some(([127, 0, 0, 1], 0).into());
            options.tls = self.has_tls.then(|| self.tls_files());
        })
    }

    /// Starts a Throng node, and waits until it is connected to its seed `shop`.
    pub(crate) async fn throng(&self, name: &str) -> Throng {
        let throng =
            Throng::start(self.options(name).with(|options| options.seeds = vec![SHOP.to_owned()])).await;
        soon("the seed is connected", throng.erlang.wait_for(SHOP)).await;
        throng
    }

    pub(crate) async fn elixir(&self, name: &str, flags: &str) -> Elixir {
        let tls =
            format!("-proto_dist inet_tls -ssl_dist_optfile {}", self.folder.join("tls.conf").display());
        let tls = if self.has_tls { &*tls } else { "" };
        let mut command = Command::new("elixir");
        command
            .args(["--name", &format!("{name}@127.0.0.1"), "--cookie", COOKIE, "shell.exs"])
            .env(
                "ERL_FLAGS",
                format!(
                    "+sbwt none -start_epmd false -kernel inet_dist_use_interface {{127,0,0,1}} {tls} {flags}"
                ),
            )
            .env("ERL_EPMD_PORT", self.epmd_port.to_string())
            .env("ERL_CRASH_DUMP_SECONDS", "0")
            .env("LC_ALL", "C.UTF-8")
            .current_dir(SCRIPTS);
        let program = Program::start(&mut command);
        let mut elixir = Elixir { output: program.lines(), program };
        elixir.run(r#"throng = :"throng@127.0.0.1"; stock = {Shop.Stock, throng}; next = fn -> receive do: (any -> any) end"#).await;
        elixir
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.folder);
    }
}

async fn epmd(port: u16) -> Program {
    let mut command = Command::new("epmd");
    command.args(["-address", "127.0.0.1", "-port", &port.to_string()]);
    let epmd = Program::spawn(command.stderr(Stdio::null()));
    until("EPMD listens", async || TcpStream::connect(("127.0.0.1", port)).await.is_ok()).await;
    epmd
}

impl Elixir {
    /// Returns the inspected result of some code, or `{kind, reason}` of its exception.
    pub(crate) async fn eval(&mut self, code: &str) -> String {
        self.program.send_line(&code.replace('\n', " "));
        loop {
            let line = soon(code, self.output.next()).await.expect("the Elixir node runs");
            match line.strip_prefix("=> ") {
                Some(result) => return result.to_owned(),
                None if line.is_empty() => {}
                None => println!("elixir: {line}"),
            }
        }
    }

    pub(crate) async fn gives(&mut self, code: &str, expected: &str) {
        assert_eq!(self.eval(code).await, expected, "{code}");
    }

    /// Runs code that must not raise.
    pub(crate) async fn run(&mut self, code: &str) {
        self.gives(&format!("{code}; :done"), ":done").await;
    }

    /// Repeats code until it has the expected result.
    pub(crate) async fn until(&mut self, code: &str, expected: &str) {
        soon(&format!("{code} gives {expected}"), async {
            while self.eval(code).await != expected {
                sleep(Duration::from_millis(20)).await;
            }
        })
        .await;
    }

    pub(crate) fn signal(&self, name: &str) {
        signal(name, self.program.id());
    }

    pub(crate) fn kill(mut self) {
        self.program.kill();
    }
}

impl Throng {
    pub(crate) async fn start(options: ErlangOptions) -> Throng {
        let node = Node::new("test");
        let erlang = Erlang::new(&node, options).unwrap();
        erlang.serve("Elixir.Shop.Stock", STOCK);
        let tree =
            Supervisor::one_for_one("test").child(Stock::child(erlang.clone()).name(STOCK)).child(&erlang);
        Throng { tree: node.start(tree).await.unwrap(), node, erlang }
    }

    pub(crate) async fn stop(&self) {
        self.node.stop(self.tree, Exit::Shutdown, None).await.unwrap();
    }

    /// Returns the row of a peer in the status table. No other test may have a node of this name.
    pub(crate) fn status(&self, peer: &str) -> Option<status::RowSnapshot> {
        let table = status::read().into_iter().find(|table| table.name == "erlang_peer")?;
        table.rows.into_iter().find(|row| row.labels == [self.erlang.name(), peer])
    }
}

#[track_caller]
pub(crate) fn assert_has(text: impl ToString, part: &str) {
    assert!(text.to_string().contains(part), "{part:?} is not in {:?}", text.to_string());
}
