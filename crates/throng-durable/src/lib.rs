//! Durable processes: servers whose reply means that their state is saved.
//!
//! [`Durable`] runs one process for each key, and is the place to begin. [`Persist`] says which state is
//! saved, and [`DurableCtx`] has the timers and durable messages. A [`Singleton`] runs once in a cluster, and
//! a [`SharedTable`] is in the memory of all nodes. They keep their data in a [`Store`], whose [`Backend`] is
//! a folder (`throng::store::folder::open`), several nodes (`throng::store::replicated::open`), PostgreSQL
//! (`throng::store::postgres::open`) or [memory](MemoryBackend).
//!
//! The guide is `docs/data/durable.md`. Ids in parentheses in comments, such as `(U11)`, refer to
//! `docs/internals/durable-rules.md`.

#![forbid(unsafe_code)]

// ARCHITECTURE.md draws the layers of these modules.

mod backup;
mod calls;
mod cleanup;
mod commits;
mod context;
mod distribution;
mod elapsed_clock;
mod erasure;
mod event_log;
pub mod events;
mod format;
mod host;
mod indexes;
pub mod inspect;
mod lease;
mod messages;
mod planted_fault;
mod process;
mod query;
mod random;
pub mod records;
mod retention;
mod schema;
mod server;
pub mod shards;
mod simulated_disk;
pub mod spans;
mod store;
mod table;
mod time;

/// Indexes, queries and collections. Begin at [`Index`](queries::Index).
pub mod queries {
    pub use crate::{
        context::{ItemRange, Items},
        query::{Count, Cursor, Page, Query, QueryError, Row, States, UnreadableRow, Watch},
        server::{AnyCollection, AnyIndex, Collection, Index, Numeric, Storable},
    };
}

/// What [distributed](Durable::distributed) durable processes need of a cluster.
pub mod hosts {
    pub use crate::distribution::{
        HostFuture, HostHeartbeat, HostListener, HostNode, HostPeer, HostPort, HostResponder, HostResponse,
        Hosts, LinkError,
    };
}

/// What Throng's own crates share with this crate. Not public API: it may change in any release.
#[doc(hidden)]
pub mod __private {
    pub use crate::{
        backup::{
            BACKUPS, BackupStatus, CopyKind, ERASURES, PROGRESS_KEY, PartialBackup, consume_backup,
            copy_kind, declare_backups, erasable, paced, promote, trial_copy, write_backup,
        },
        cleanup::files::{
            FileEraser, add_file_eraser, file_erasure_warnings, files_held_by, flush_file_links,
        },
        context::{handler_effect_id, handler_key, part_with_cause},
        events::projection::{Advance, ExternalModel, Failure, ModelFuture, ModelInput, outbox_effect_id},
        format::{
            Blob, Checkpoint, Feed, decode, encode,
            exact_json::to_exact_json,
            files::{FILE_ERASURES, FILE_OWNERS, FILES, FileKey, OWNED_FILES},
            json::{decode as to_json, hexadecimal},
            references::Relations,
        },
        inspect::{
            contents::{Holder, content_of},
            export::{ExportField, ExportRow, Lookup, export_row, is_exported},
            followed::{Followed, FollowedRange, FollowedValue},
            undo::{KeyChanges, KeyRecord, KeyWriter},
        },
        lease::{LeaseUse, are_leases_idle, retry_pause},
        random::{ascending_id, random_u64},
        retention::{Retention, RunningMark, count_running_time, mark_running_time},
        schema::jobs::{CheckEntry, JobPart, JobTypes, ValueType, add_job, declare_job, set_job_check},
        server::{AnyField, FieldsOf, OwnFields, note_handled},
        shards::{
            capture::{Capture, Positions},
            journals::{JournalPages, JournalPositions, Journals},
            layout::{
                CreationCheck, Following, Layout, LayoutGoal, LayoutPlan, LayoutProgress, NodeAnswer,
                NodeReport, VoterHooks, set_creation_check, set_voter_hooks,
            },
            moment::Moment,
            posts::{PartsFlush, flush_parts},
        },
        simulated_disk::SimulatedFile,
        store::{
            FileError, JournalKey, JournalPage, JournalPosition, JournalSpace, LogPosition, MemoryJournal,
            PositionedExport, Rank, Scan, ShardAccess, is_full_page, journal_keys, store_local,
        },
        table::{
            Committed, EncodedChange, Page, TableCommit, TableFuture, TablePart, TableSession, TableStorage,
            WriterHandle,
        },
        time::Timestamp,
    };
}

pub use self::{
    backup::{BackupError, BackupSize},
    calls::{DurableAddress, DurableCall, DurableVia},
    context::{CommitPart, DurableCtx},
    erasure::EraseError,
    format::MessageId,
    host::{Durable, DurableHost, DurableHostArgs, MigrateAllError, Singleton},
    lease::NamedClaim,
    process::{DurableError, DurableOptions},
    schema::{DataProblem, DataReport, Schema},
    server::{AcceptedMessages, DurableMessage, DurableServer, MigrateError, Persist, Stored},
    simulated_disk::{DiskSnapshot, SimulatedDisk},
    store::{
        Announcements, Backend, BackendFuture, Change, Condition, Entry, FeedPage, Hints, KeyRange,
        MemoryBackend, Outcome, Replication, Revision, Snapshot, SnapshotPage, Space, Store, StoreError,
        StoreId, StoreServer, Transaction, Voter, VoterRole, Write, limits,
    },
    table::{
        ChangeFeed, SharedKey, SharedTable, SharedTableBuilder, SharedTableError, SharedValue, TableChange,
        TableLoader, TableLoaderArgs, TableLocation, TableSet, TableView,
    },
};

#[doc(hidden)]
pub use self::planted_fault::PlantedFault;
