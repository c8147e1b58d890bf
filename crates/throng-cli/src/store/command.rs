//! The command line of `throng store`.

use std::path::PathBuf;

use clap::{Args, Subcommand, builder::NonEmptyStringValueParser};

use super::{
    export::ExportArgs,
    file_buckets::FilesArgs,
    forget::ForgetArgs,
    layout::{ReplaceAfter, parse_replace_after},
    query::QueryArgs,
    rebalance::MoveArgs,
    restore::RestoreArgs,
    source::PointArgs,
    undo::UndoArgs,
};

/// A console takes requests of up to 64 KiB.
pub(crate) const ARGUMENTS_BYTES_MAX: usize = 60_000;

pub(crate) const EXAMPLES: &str = "Examples:
  throng store status                                whether the store is available, and its voters
  throng store status --check                        fail unless one node can stop, before a deploy
  throng store backup monday.backup                  back up the store of the running program
  throng store backup - | gzip > monday.backup.gz    the same, to standard output
  throng store restore last.backup --folder data/a   create a new store, in the folder that node a opens
  throng store restore last.backup --database        the same in PostgreSQL, at DATABASE_URL
  throng store create --folder data/a                begin an empty store, although a node waits for data
  throng store points s3://bucket/shop               the times that continuous backups can restore
  throng store restore s3://bucket/shop --key backup.key --at 14:05 --folder data/a
  throng store forget s3://bucket/shop --store 4f2a  delete the backups of an earlier store
  throng store undo carts --since 14:05 --until 14:20 --key backup.key
  throng store export today                          all data as JSON Lines, in a new folder
  throng store list                                  the names of the `Durable`s
  throng store list carts                            the keys of one of them
  throng store show carts alice                      the state and the timers of a key
  throng store show seats '[14, \"c\"]'                a key that is not a string, as JSON
  throng store query carts by_item --eq tea          the keys that have a value in an index
  throng store table stock                           the entries of a shared table
  throng store send carts bob add '{\"item\": \"tea\"}'  call a method of a key
  throng store erase carts bob                       remove all data of a key
  throng store failing --folder data                 failing messages, while the program is stopped
  throng store projections                           the progress of projections and event handlers
  throng store skip balances 4711                    continue a stopped projection without its event
  throng store grow                                  put data on the nodes that have joined
  throng store decommission shop-4                   take all data off a node, so that it can leave
  throng store auto-replace 10m                      let a spare replace a voter that is dead that long
  throng store replace shop-3 shop-4                 replace a voter with another node
  throng store voters shop-1 shop-2 shop-3           set all voters
  throng store shards                                the slots, sizes and rates of a sharded store
  throng store rebalance --dry-run                   which slots would move to a new shard
  throng store rebalance --rate 5MB                  move them, and copy at most 5 MB a second
  throng store retire two                            move all slots off the shard two
  throng store recover last.backup --folder data/a   save a survivor's data, when the majority is lost";

#[derive(Debug, Args)]
pub(crate) struct StoreArgs {
    /// The folder of a store that no program has open. Without it, the command asks the running program.
    #[arg(long, global = true, value_name = "DIR")]
    pub(super) folder: Option<PathBuf>,
    /// The PostgreSQL database that `restore` or `create` fills: postgres://user:password@host/database.
    ///
    /// Without a URL, the command reads DATABASE_URL, which keeps the password out of the process list.
    #[arg(long, global = true, value_name = "URL")]
    #[allow(clippy::option_option, reason = "clap's type of an option whose value is optional")]
    pub(super) database: Option<Option<String>>,
    /// The store, if the running program or the backups have several: its folder or its id.
    #[arg(long, global = true, value_name = "STORE")]
    pub(super) store: Option<String>,
    #[command(subcommand)]
    pub(super) command: StoreCommand,
}

#[derive(Debug, Subcommand)]
pub(super) enum StoreCommand {
    /// Shows whether the store is available, and the leader and the voters of a replicated store.
    ///
    /// The exit code is 0 if the store answers a read, 3 if it does not, and 1 if the command could not ask.
    /// A store that has lost a voter but keeps its majority is available, with a warning.
    ///
    /// A leader orders the commits, and a follower stores them. A learner copies the data, and does not vote
    /// yet. A node is waiting until the store is created or makes it a voter. A failed node cannot use its
    /// folder, and a missing one does not answer. The lag is the number of log entries, each a batch of
    /// commits, that a voter has not applied.
    ///
    /// A sharded store is available, and passes the check, only if its home and each joined shard do.
    Status {
        /// Exits with 1 unless the store would go on serving if any one node stopped. Run it before you stop
        /// a node.
        #[arg(long)]
        check: bool,
        /// Shows and checks only this shard of a sharded store. The first shard is called home.
        #[arg(long, value_name = "NAME")]
        shard: Option<String>,
    },
    /// Gives the unused space in the store's files back to the file system, and removes erased data from
    /// them.
    ///
    /// A store in a folder answers nothing meanwhile. The voters of a replicated store take turns, so it
    /// keeps serving while all of them run. PostgreSQL needs no command.
    Compact {
        /// The shard of a sharded store. Default: the home.
        #[arg(long, value_name = "NAME")]
        shard: Option<String>,
    },
    /// Gives a store of an earlier release the current format of its log, which makes commits cheaper.
    ///
    /// It copies no data, and the store keeps serving. After a crash, earlier releases refuse a folder until
    /// this release has opened and closed it. PostgreSQL needs no upgrade.
    Upgrade {
        /// The shard of a sharded store. Default: the home.
        #[arg(long, value_name = "NAME")]
        shard: Option<String>,
    },
    /// Writes a consistent snapshot of the store to a new file. The program keeps running.
    ///
    /// The file gets its name when it is complete and synced, and overwrites nothing. Only its owner can read
    /// it.
    Backup {
        /// The new file, or - for standard output.
        file: PathBuf,
    },
    /// Creates a store from a backup, in a missing or empty --folder, or in a --database whose store is
    /// empty.
    ///
    /// Stop the program, move its old folder away, restore as the user that runs the program, and start it
    /// again. The store appears only when the whole backup has been checked, so a restore also tests a
    /// backup.
    ///
    /// For a replicated store, stop all nodes, move the folders of all voters away, and restore into the
    /// folder that exactly one voter opens, such as data/shop-1. The store gets a new id, so remove
    /// `expect_id` from the settings before you start the nodes.
    ///
    /// For PostgreSQL, restore before any program has used the database as its store. The restore creates the
    /// store's tables, fills them in one SQL transaction, and leaves other tables alone.
    ///
    /// The backup of a sharded store fits any number of shards. --folder or --database becomes the home, and
    /// gets all data unless --shard names further shards.
    ///
    /// If the original still runs and writes continuous backups, the new store is held: see `promote`.
    ///
    /// The exit code is 4 if the store is restored, but lacks stored files or has keys that were erased
    /// later.
    Restore(RestoreArgs),
    /// Lets a held store run jobs, write backups and delete stored files. Stop its original first.
    ///
    /// A store is held if it was restored while its original ran. It serves, but leaves alone what it shares
    /// with the original.
    Promote,
    /// Begins an empty store in a --folder or --database, although there are signs of an earlier store.
    ///
    /// A first start needs no command. But a node without data waits if its folder, another node or the
    /// backups remember a store, or if a seed is silent: its disk may only not be mounted. Run this command,
    /// as the user of the program, if the earlier store is not wanted. The node may keep running.
    ///
    /// It counts once, and deletes nothing.
    Create,
    /// Makes the keys for continuous backups: writes the private key to a new file, and prints the public
    /// key.
    Keygen {
        /// The new file.
        file: PathBuf,
    },
    /// Lists the times that continuous backups can restore, and fails if an object is missing.
    ///
    /// The keys of a bucket come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
    Points {
        /// The folder or the URL of the backups, as in the setting `backup.url`.
        backups: String,
        /// Lists each point, instead of one line for each base.
        #[arg(long)]
        all: bool,
    },
    /// Downloads, decrypts and checks all continuous backups, or with --at those of one point.
    ///
    /// It also reads the stored files of the newest point, or of that point, from their bucket. It fails if
    /// points are lost, or if a restore of a store would fail or ask.
    Verify {
        /// The folder or the URL of the backups, as in the setting `backup.url`.
        backups: String,
        #[command(flatten)]
        point: PointArgs,
        #[command(flatten)]
        files: FilesArgs,
    },
    /// Deletes continuous backups that no retention reaches: those of an earlier store, or of a clone.
    ///
    /// With --store, all backups of that store go. With --at, the one of two histories goes that has this
    /// point. The command shows what goes, and asks.
    Forget(ForgetArgs),
    /// Gives keys their earlier states and items back, from continuous backups. The store keeps serving.
    ///
    /// It takes the keys that changed between --since and --until, shows their differences, and asks. Keys
    /// that were created in that time are deleted. After Ctrl-C, run it again for the rest.
    ///
    /// The exit code is 1 if a key has failed, and 4 if keys were skipped, or timers or files were left.
    Undo(UndoArgs),
    /// Writes all states, items, tables, events, messages and jobs as JSON Lines, as they are at one moment.
    Export(ExportArgs),
    /// Lists the names of the `Durable`s, or the keys of one of them, one on each line.
    List {
        /// Lists the keys of this `Durable` that have state or timers.
        name: Option<String>,
    },
    /// Shows the state, timers, collections and messages of a key. It does not start the process.
    Show {
        /// The name of the `Durable`, as in `Durable::new`.
        name: String,
        /// A string as it is (alice), and any other key as JSON (42, '[14, "c"]').
        #[arg(allow_negative_numbers = true)]
        key: String,
        /// Lists 100 items of this collection instead, the highest key first.
        #[arg(long)]
        collection: Option<String>,
        /// Continues after the page that has printed this cursor.
        #[arg(long, requires = "collection", value_name = "CURSOR")]
        after: Option<String>,
    },
    /// Lists or counts the entries of an index, or lists the indexes of a `Durable`.
    ///
    /// Type a PART as the command prints it, as JSON: 42, true, null. A string or a variant needs its quotes
    /// only if it would be other JSON without them: tea, Offered, '"42"'.
    Query(Box<QueryArgs>),
    /// Lists the shared tables of the running program, or 100 entries of one of them.
    Table {
        /// The name of the table.
        name: Option<String>,
        /// Continues after the page that has printed this cursor.
        #[arg(long, requires = "name", value_name = "CURSOR")]
        after: Option<String>,
    },
    /// Sends a call or a cast to a key, waits until its changes are saved, and prints the reply.
    Send {
        /// The name of the `Durable`.
        name: String,
        /// The key, as for `show`.
        #[arg(allow_negative_numbers = true)]
        key: String,
        /// The name of the method (add), or of its message (shop.cart.add).
        message: String,
        /// A JSON object with a field for each argument. An aggregate takes '{"command": …}'.
        arguments: Option<String>,
        /// How long to wait. After a timeout, the message may have taken effect.
        #[arg(long, value_name = "SECONDS", default_value_t = 30)]
        #[arg(value_parser = clap::value_parser!(u64).range(1..=86_400))]
        timeout: u64,
    },
    /// Recomputes the indexes of a `Durable` while it serves, and waits for the result.
    ///
    /// The exit code is 1 if keys were skipped or an index is not ready, for example because of duplicates.
    /// After Ctrl-C the repair continues, and `throng store query NAME` shows its progress.
    Reindex {
        /// The name of the `Durable`.
        name: String,
        /// First removes the indexes that no running node declares.
        #[arg(long)]
        prune: bool,
    },
    /// Saves the states of older versions with the current `VERSION`, while the `Durable` serves.
    ///
    /// Run it when the deploy is complete, and you will not roll back. After Ctrl-C, run it again for the
    /// rest.
    Migrate {
        /// The name of the `Durable`.
        name: String,
    },
    /// Permanently removes the state, index entries, items, timers, messages and events of a key.
    ///
    /// It ends the process, and needs no readable state. It does not reach backups and logs. On a terminal,
    /// the command asks first.
    Erase {
        /// The name of the `Durable`.
        name: String,
        /// The key, as for `show`.
        #[arg(allow_negative_numbers = true)]
        key: String,
        /// Does not wait for the projectors of an aggregate, and also erases a key that `show` does not find.
        #[arg(long)]
        force: bool,
        /// Does not ask.
        #[arg(long, short)]
        yes: bool,
    },
    /// Lists the timers and posted messages whose handlers fail.
    ///
    /// They are delivered again, with pauses of up to five minutes, until they succeed or are dropped.
    Failing {
        /// Lists only those of this `Durable`.
        name: Option<String>,
    },
    /// Lists the timers and posted messages that have not failed, the earliest of each name first.
    ///
    /// A message that was due long ago has a handler that hangs or aborts the program, or its `Durable` does
    /// not run.
    Waiting {
        /// Lists only those of this `Durable`.
        name: Option<String>,
    },
    /// Delivers a waiting or failing message now. A timer fires early, and not again.
    ///
    /// The command does not wait for the handler: `throng store show` has the result.
    Retry {
        /// The id of the message, from `throng store failing`, `waiting` or `show`.
        id: String,
    },
    /// Permanently removes a waiting or failing message and its timer. Its handler does not run again.
    ///
    /// To have the message handled instead, correct the cause and use `throng store retry`.
    Drop {
        /// The id of the message, from `throng store failing`, `waiting` or `show`.
        id: String,
    },
    /// Lists the projections and event handlers: their progress, and why any have stopped.
    Projections,
    /// Lets a stopped projection or event handler try its event again. Correct the cause first.
    Resume {
        /// The name of the projector.
        name: String,
    },
    /// Lets a stopped projection or event handler continue without the event that has stopped it.
    ///
    /// The event stays in the store, and other projectors still get it. A rebuild does too.
    Skip {
        /// The name of the projector.
        name: String,
        /// The position of the event, from `throng store projections`.
        position: u64,
    },
    /// Empties the tables of a projection, and fills them again from the first event.
    ///
    /// Readers find incomplete tables meanwhile. The command returns at once, and `throng store projections`
    /// shows the progress. An event handler cannot be rebuilt.
    Rebuild {
        /// The name of the projector.
        name: String,
    },
    /// Puts data on the nodes that have joined. The store keeps serving, and no node restarts.
    ///
    /// First start each new node with its own name, the secret and a seed. A store with one voter gets three
    /// voters. After that, each three nodes become a further shard, which takes a share of the sharded
    /// `Durable`s. The voters of a shard are put into different zones, where nodes name theirs.
    ///
    /// It fails, with the cause, if it can do nothing although the store has one voter, or nodes have no
    /// data.
    ///
    /// The command prints its plan, and asks on a terminal. The nodes do the work, and continue after Ctrl-C
    /// or a crash: run the command again to watch them.
    Grow {
        /// Leaves this many nodes without data, for `throng store auto-replace`.
        #[arg(long, value_name = "NODES", default_value_t = 0)]
        spares: usize,
        #[command(flatten)]
        moves: MoveArgs,
        /// Ends the running change. Its finished steps stay.
        #[arg(long, conflicts_with_all = ["rate", "dry_run"])]
        cancel: bool,
    },
    /// Takes all data off nodes, so that they can stop for good. The store keeps serving.
    ///
    /// Other nodes take their places as voters. If too few nodes stay, shards are retired. The command
    /// refuses if the other disks lack the room. A node may be dead already, if its shards still have a
    /// majority.
    ///
    /// The command prints its plan, and asks on a terminal. The nodes do the work, and continue after Ctrl-C
    /// or a crash: run the command again to watch them.
    Decommission {
        /// All nodes that are to leave.
        #[arg(
            value_name = "NODE",
            value_delimiter = ',',
            required_unless_present = "cancel",
            conflicts_with = "cancel"
        )]
        names: Vec<String>,
        #[command(flatten)]
        moves: MoveArgs,
        /// Ends the running change. Its finished steps stay.
        #[arg(long, conflicts_with_all = ["rate", "dry_run"])]
        cancel: bool,
    },
    /// Lets a spare replace a dead voter, or shows that setting and the spares. It is off by default.
    ///
    /// A spare is a running node without data. The store replaces one voter at a time, and only while its
    /// shard has a majority. A replaced node that comes back deletes its copy, and is a spare.
    AutoReplace {
        /// How long a voter has to be dead, such as 10m, or off. Choose more than a reboot takes.
        #[arg(value_name = "TIME", value_parser = parse_replace_after)]
        after: Option<ReplaceAfter>,
    },
    /// Replaces a voter with a node that has a different name. The store stays available.
    ///
    /// First start the new node. It copies the data, which can take minutes, and then votes. The old voter
    /// need not run, but a majority has to. If it runs, it deletes its copy.
    ///
    /// Ctrl-C cancels the change within a few seconds, unless it is complete by then: see
    /// `throng store status`.
    ///
    /// A voter that has only lost its disk needs no command: start it under its name with an empty folder.
    Replace {
        /// The name of the voter.
        old: String,
        /// The name of the new node.
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        new: String,
        /// The shard of a sharded store. Default: the home.
        #[arg(long, value_name = "NAME")]
        shard: Option<String>,
    },
    /// Sets all voters of a replicated store: one, three or five. The store stays available.
    ///
    /// First start the new nodes. They copy the data, which can take minutes, and then all changes take
    /// effect together. Voters that are not named are removed, and delete their copies.
    ///
    /// Ctrl-C cancels the change within a few seconds, unless it is complete by then: see
    /// `throng store status`.
    Voters {
        /// The names of all nodes that are to vote, including those that do already.
        #[arg(required = true, value_name = "NODE", value_parser = NonEmptyStringValueParser::new())]
        names: Vec<String>,
        /// The shard of a sharded store. Default: the home.
        #[arg(long, value_name = "NAME")]
        shard: Option<String>,
    },
    /// Shows the slots, sizes, rates and problems of the shards, and the running rebalance.
    ///
    /// A sharded store consists of several stores, its shards. The keys of each sharded `Durable` are hashed
    /// into 1,024 slots, and each slot is on one shard. The first shard, the home, also has all other data.
    ///
    /// A shard that is only in the settings has not joined: `throng store rebalance` gives it slots. The
    /// outbox has the posted messages that are on their way to another shard. It grows while that shard is
    /// unavailable.
    Shards,
    /// Spreads the slots evenly over all shards. The store keeps serving.
    ///
    /// `throng store grow` adds replicated shards. To add a shard in PostgreSQL, name it in the settings of
    /// all nodes, deploy, and run this command.
    ///
    /// The nodes do the work, and the command watches. After Ctrl-C, or if the node stops, the rebalance
    /// continues: run the command again to watch it, or to change its --rate. The exit code is 0 only when
    /// all slots have moved.
    ///
    /// A move copies its entries first, and then hands the slots over. So at first only the number of entries
    /// grows.
    ///
    /// The first rebalance ends the possibility of a rollback: programs that know no shards can never open
    /// the store again. On a terminal, the command asks first.
    Rebalance {
        #[command(flatten)]
        moves: MoveArgs,
        /// Ends the running rebalance or retirement. Slots that have moved stay on their new shard.
        #[arg(long, conflicts_with_all = ["rate", "dry_run"])]
        cancel: bool,
    },
    /// Moves all slots of a shard to the other shards, and takes it out of the store, which keeps serving.
    ///
    /// The shard has to run until the command has succeeded. Then remove it from the settings of all nodes,
    /// or the next rebalance gives it slots again. The home cannot be retired.
    ///
    /// After Ctrl-C, or if the node stops, the retirement continues: run the command again to watch it.
    /// `throng store rebalance --cancel` ends it.
    Retire {
        /// The name of the shard, from `throng store shards`.
        name: String,
        #[command(flatten)]
        moves: MoveArgs,
    },
    /// Saves the data in the --folder of a stopped voter, when a majority of the voters is lost for good.
    ///
    /// Acknowledged commits may be missing: those that only the lost voters had. So use it only if a majority
    /// of the folders is gone or damaged. While a majority runs, a voter with an empty folder copies the data
    /// by itself.
    ///
    /// The data in the folder stays as it is. The command prints the voter's last term and index, to choose
    /// among several survivors, and the steps that create a store from the backup. For a shard, the file is
    /// a one-node store instead, from which the voters of that shard start again.
    ///
    /// It also saves what is left of a store in one folder whose log is damaged or missing.
    Recover {
        /// The new file.
        file: PathBuf,
    },
}
