//! Fresh pages and searches in random organisations, beside pgbench.

use std::{
    fs::File,
    io::{BufWriter, Write},
};

use throng_mirror::Mirror;
use throng_runtime::Node;

use super::{
    super::pgbench,
    Server,
    tickets::{AGENTS, FIRST_KEY, Fields, INDEXES, ORGS, TABLES, agent_name, word_of_rank},
};
use crate::durable::{
    Failure,
    callers::{self, Caller},
    cli::Options,
    row::Row,
};

const CLIENTS: usize = 8;
pub(super) const PAGE: &str = "SELECT t.id, t.title FROM tickets t JOIN agents a ON a.id = t.agent \
    WHERE t.org = :org AND t.status = 'open' ORDER BY a.name, t.id LIMIT 50";
const SEARCH: &str = "SELECT t.id, t.title FROM words(search_words('WORD', :org)) w JOIN tickets t ON t.id = w.ticket \
    ORDER BY rank LIMIT 50";
const PEER_SEARCH: &str = "SELECT t.id, t.title FROM words w JOIN tickets t ON t.id = w.ticket \
    WHERE w.org = :org AND vector @@ 'WORD' ORDER BY ts_rank(vector, 'WORD') DESC LIMIT 50";
/// The words of these ranks are in 16 % and in 0.04 % of the comments.
const COMMON: u32 = 10;
const RARE: u32 = 5_000;

#[derive(Clone)]
pub(super) struct Reader(pub(super) Mirror, pub(super) String);

pub(super) async fn run(
    node: &Node,
    mirror: &Mirror,
    server: &Server,
    options: &Options,
) -> Result<(), Failure> {
    fill_peer(server, options.keys)?;
    for (label, word, goal, queries) in [
        ("a fresh page of 50, with a join and two filters", String::new(), 1.5, [PAGE, PAGE]),
        ("a ranked search for a common word", word_of_rank(COMMON), 2.0, [SEARCH, PEER_SEARCH]),
        ("a ranked search for a rare word", word_of_rank(RARE), 2.0, [SEARCH, PEER_SEARCH]),
    ] {
        let [sql, peer_sql] = queries.map(|sql| sql.replace("WORD", &word));
        let readers = vec![Reader(mirror.clone(), sql); CLIENTS];
        for org in 0..10 {
            if readers[0].count(org).await?
                != server.query(&peer_sql.replace(":org", &org.to_string()))?.lines().count()
            {
                return Err(format!("{label}: PostgreSQL has another number of rows").into());
            }
        }
        let script = format!("\\set org random(0, {ORGS} - 1)\n{peer_sql};\n");
        let mut rates = Vec::new();
        let mut peer_rates = Vec::new();
        for _ in 0..=options.rounds {
            rates.push(callers::run(node, &readers, options.time).await?.per_second);
            peer_rates.push(pgbench::rate(server, &script, CLIENTS, options.time)?);
        }
        // The first round only fills the caches.
        println!(
            "{}",
            Row::new((), label, (), "PostgreSQL").targets(0.7, goal).line(&rates[1..], &peer_rates[1..])
        );
    }
    Ok(())
}

impl Reader {
    async fn count(&self, org: u64) -> Result<usize, Failure> {
        Ok(self.0.query_unchecked::<(u64, String)>(&self.1, org).all().await?.len())
    }
}

impl Caller for Reader {
    async fn call(&self, _: u64) -> Result<(), Failure> {
        self.count(rand::random_range(..ORGS)).await.map(drop)
    }
}

fn fill_peer(server: &Server, keys: u64) -> Result<(), Failure> {
    eprintln!("Filling PostgreSQL");
    server.query(TABLES)?;
    server.query("CREATE TABLE words (ticket BIGINT, org BIGINT, vector TSVECTOR)")?;
    copy(server, "agents", AGENTS, |agent| format!("{agent}\t{}", agent_name(agent)))?;
    copy(server, "tickets", keys, |number| {
        let state = Fields::state(number);
        let (id, org, agent, status, priority, title) = state.row(FIRST_KEY + number);
        format!("{id}\t{org}\t{agent}\t{status}\t{priority}\t{title}")
    })?;
    copy(server, "words", keys, |number| {
        let comment = Fields::comment(number);
        let words = comment.text.split_whitespace().zip(1..).map(|(word, place)| format!("{word}:{place} "));
        format!("{}\t{}\t{}", FIRST_KEY + number, comment.row(0).1, String::from_iter(words))
    })?;
    for sql in [
        INDEXES,
        "CREATE INDEX ON words USING gin (vector)",
        "CREATE INDEX ON words (org)",
        "VACUUM ANALYZE",
        "CHECKPOINT",
    ] {
        server.query(sql)?;
    }
    Ok(())
}

fn copy(server: &Server, table: &str, rows: u64, line: impl Fn(u64) -> String) -> Result<(), Failure> {
    let path = server.folder().join("rows");
    let mut file = BufWriter::new(File::create(&path)?);
    for number in 0..rows {
        writeln!(file, "{}", line(number))?;
    }
    file.flush()?;
    server.query(&format!("\\copy {table} FROM rows"))?;
    Ok(std::fs::remove_file(path)?)
}
