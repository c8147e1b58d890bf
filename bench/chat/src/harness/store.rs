//! Fills the stores with their first messages.

use std::{
    env,
    fs::{self, File},
    net::SocketAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use futures_util::{StreamExt, stream};
use sqlx::query;
use tempfile::tempdir;
use throng_test_support::{Postgres, free_port};

use crate::{
    Result,
    bench::Bench,
    client::Client,
    node::{self, Node},
    options::{ROOMS, Side},
};

/// It is as long as a message of the scenario.
const TEXT: &str = "stamp123456x1800000000000000x Shall we meet at the station at half past six?";
/// The rooms that are filled at the same time.
const CONCURRENT_ROOMS: usize = 500;
/// After 24 hours, a server would spend a run on deleting the idempotency keys of these messages.
const AGE_MAX: Duration = Duration::from_secs(20 * 3_600);

const ADD_ROOMS: &str = "INSERT INTO rooms SELECT room, room::text, $2 FROM generate_series(1, $1) room";
/// The rooms take turns, as they do in use.
const ADD_MESSAGES: &str = "
    INSERT INTO messages SELECT room, number, number, 'harness', $3, 1800000000
    FROM generate_series(1, $2) number, generate_series(1, $1) room ORDER BY number, room";

/// Copies the filled store of a side into the folder of a node. Each build fills its own, in its own format.
pub(crate) fn copy_filled(bench: &Bench, side: Side, node_folder: &Path) -> Result<()> {
    let program = bench.program(side)?;
    let folder = cache_folder(side, bench.options.messages)?;
    let (store, marker) = (folder.join("store"), folder.join("filled-by"));
    let build = format!("{} {:?}", program.display(), program.metadata()?.modified()?);
    let is_recent = marker.exists() && marker.metadata()?.modified()?.elapsed()? < AGE_MAX;
    if !is_recent || !bench.options.reuse_stores && fs::read_to_string(&marker)? != build {
        eprintln!("{side}: filling {}", store.display());
        drop(fs::remove_dir_all(&folder));
        let node = fill(bench, &program)?;
        copy(&node.folder.path().join("store"), &store)?;
        fs::write(marker, build)?;
    }
    copy(&store, &node_folder.join("store"))
}

/// Two statements take seconds, so each run has a new server.
pub(crate) async fn filled_postgres(messages_per_room: usize) -> Result<Postgres> {
    let (rooms, messages) = (i32::try_from(ROOMS)?, i32::try_from(messages_per_room)?);
    let postgres = Postgres::start_with_defaults().await;
    postgres.execute(include_str!("../peer/schema.sql")).await;
    let mut connection = postgres.connect().await;
    query(ADD_ROOMS).bind(rooms).bind(messages).execute(&mut connection).await?;
    query(ADD_MESSAGES).bind(rooms).bind(messages).bind(TEXT).execute(&mut connection).await?;
    // The run must not pay for the filling.
    postgres.execute("VACUUM (FREEZE, ANALYZE)").await;
    postgres.execute("CHECKPOINT").await;
    Ok(postgres)
}

fn cache_folder(side: Side, messages: usize) -> Result<PathBuf> {
    Ok(env::current_exe()?.with_file_name("chat-stores").join(format!("{side}-{messages}")))
}

/// Returns the node after it has stopped.
fn fill(bench: &Bench, program: &Path) -> Result<Node> {
    let mut command = node::rooms_command(program, 0, &[free_port()]);
    command.env("ROOMS__WEB__LIMITS__MESSAGE_RATE__PER_SECOND", "100000");
    let mut node = Node::start(command, tempdir()?)?;
    node.wait_until_ready()?;
    bench.runtime.block_on(fill_rooms(node.address, bench.options.messages_per_room()))?;
    node.program.stop_blocking();
    Ok(node)
}

async fn fill_rooms(node: SocketAddr, messages_per_room: usize) -> Result<()> {
    let fill_room = async |room| {
        let mut client = Client::new(&[node], room);
        for id in 1..=messages_per_room {
            client.say(id as u64, TEXT).await?;
        }
        Result::Ok(())
    };
    let mut rooms =
        stream::iter(1..=ROOMS).map(fill_room).buffer_unordered(CONCURRENT_ROOMS).zip(stream::iter(1..));
    while let Some((result, count)) = rooms.next().await {
        result?;
        if count % CONCURRENT_ROOMS == 0 {
            eprintln!("  {count} of {ROOMS} rooms");
        }
    }
    Ok(())
}

/// Syncs each file, so that the run does not share the disk with the copy.
fn copy(from: &Path, to: &Path) -> Result<()> {
    if !from.is_dir() {
        fs::copy(from, to)?;
        return Ok(File::open(to)?.sync_all()?);
    }
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name();
        copy(&from.join(&name), &to.join(&name))?;
    }
    Ok(())
}
