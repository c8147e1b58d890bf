//! The stored keys, and the ids that they are made of.

use std::fmt;

use serde::{Deserialize, Serialize};
use siphasher::sip128::SipHasher24;
use throng_durable::__private::ascending_id;

use super::{Timestamp, WorkerId};
use crate::{
    JobState, JobsError,
    limits::{check_id, check_name},
};

/// Names a job.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct JobRef {
    /// The name of its queue.
    pub queue: String,
    /// The name of its type.
    pub name: String,
    /// Its id.
    pub id: String,
}

/// A unique id. New ids are sorted by their time, and those of one program then by their order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct Uid(pub(crate) u64, pub(crate) u64);

/// The kinds of a job's entries in the space `data`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(u8)]
pub(crate) enum Section {
    /// A `Blob` of arguments that are too large for the record.
    Arguments = b'a',
    /// A [`Note`]. Release 0.1.3 ignores the notes that it does not know, and removes them with their job.
    Notes = b'b',
    /// A `Child` that has not ended, under the name of its reply.
    Children = b'c',
    /// The `Received` result of a child.
    Replies = b'm',
    /// A `Received` signal.
    Signals = b'n',
    /// A `StepRecord`.
    Steps = b's',
    /// A `Compensation`, under the number of its step in 16 hexadecimal digits.
    Compensations = b'u',
}

/// The entries of [`Section::Notes`].
#[derive(Clone, Copy, Debug)]
pub(crate) enum Note<'a> {
    /// The number of the grant whose attempt has begun, if that is the job's last attempt, or is isolated.
    Begun,
    /// The section and the name of the signal or the reply with this number, so that a workflow reads only
    /// what is new.
    Arrival(u64),
    /// The state in which this step has begun its last attempt, if it has its own `attempts`.
    StepBegun(&'a str),
    /// A further `Parent` of a shared job, under the uid of its call. It is in the generation of the backlog.
    Caller(Uid),
    /// Its latest `JobProgress`.
    Progress,
}

/// Builds a key.
#[derive(Clone, Debug)]
pub(crate) struct Key(pub(crate) Vec<u8>);

impl JobRef {
    /// Splits a key of the spaces `records` and `data` into its job and the rest.
    pub(crate) fn split(key: &[u8]) -> Option<(JobRef, &[u8])> {
        let mut parts = key.splitn(4, |byte| *byte == 0);
        let mut text = || String::from_utf8(parts.next()?.to_vec()).ok();
        let job = JobRef { queue: text()?, name: text()?, id: text()? };
        Some((job, parts.next()?))
    }

    pub(crate) fn check(&self) -> Result<(), JobsError> {
        check_name("queue", &self.queue)?;
        check_name("job", &self.name)?;
        check_id("the job's id", &self.id)
    }

    pub(crate) fn not_found(&self) -> JobsError {
        JobsError::NotFound { name: self.name.clone(), id: self.id.clone() }
    }

    pub(crate) fn record(&self) -> Key {
        Key::queue(&self.queue).text(&self.name).text(&self.id)
    }

    pub(crate) fn data(&self, generation: u64) -> Key {
        self.record().number(generation)
    }

    /// The key of one of the job's entries in `data`. An empty name gives the prefix of the section.
    pub(crate) fn entry(&self, generation: u64, section: Section, name: &str) -> Vec<u8> {
        self.data(generation).byte(section as u8).end(name)
    }

    pub(crate) fn note(&self, generation: u64, note: Note<'_>) -> Vec<u8> {
        let name = match note {
            Note::Begun => String::new(),
            Note::Progress => "progress".to_owned(),

            Note::Caller(uid) => format!("caller/{uid}"),

            Note::StepBegun(step) => format!("step/{step}"),

            Note::Arrival(number) => format!("arrival/{number:016x}"),
        };
        self.entry(generation, Section::Notes, &name)
    }

    /// The key of the compensation of the step with this number.
    pub(crate) fn compensation(&self, generation: u64, step: u64) -> Vec<u8> {
        self.entry(generation, Section::Compensations, &format!("{step:016x}"))
    }
}

impl fmt::Display for JobRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:?}", self.name, self.id)
    }
}

impl Uid {
    pub(crate) fn new(time: Timestamp) -> Uid {
        Uid(time.0, ascending_id())
    }

    /// Reads the last sixteen bytes of a key.
    pub(crate) fn ending(key: &[u8]) -> Uid {
        let number = key.last_chunk().map_or(0, |bytes| u128::from_be_bytes(*bytes));
        Uid((number >> 64) as u64, number as u64)
    }

    /// Derives the id of a step or a tick, which is the same in each attempt and after a restore (H29).
    pub(crate) fn derive(self, name: &str) -> Uid {
        let hash = SipHasher24::new_with_keys(self.0, self.1).hash(name.as_bytes());
        Uid(hash.h1, hash.h2)
    }
}

impl fmt::Display for Uid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}{:016x}", self.0, self.1)
    }
}

impl Section {
    pub(crate) fn of_byte(byte: u8) -> Option<Section> {
        use Section::*;
        [Arguments, Notes, Children, Replies, Signals, Steps, Compensations]
            .into_iter()
            .find(|section| *section as u8 == byte)
    }
}

impl Key {
    pub(crate) fn queue(queue: &str) -> Key {
        Key(Vec::with_capacity(96)).text(queue)
    }

    /// The prefix of the jobs in a state, which are sorted by time.
    pub(crate) fn state(queue: &str, state: JobState) -> Key {
        Key::queue(queue).byte(match state {
            JobState::Scheduled => b'a',
            JobState::Ready => b'b',
            JobState::Running => b'c',
            JobState::Suspended => b'd',
            JobState::Blocked => b'e',
            JobState::Compensating => b'f',
            JobState::Succeeded => b'g',
            JobState::Failed => b'h',
            JobState::Cancelled => b'i',
        })
    }

    /// The prefix of the lanes. A lane has the ready jobs of one priority and key.
    pub(crate) fn lanes(queue: &str) -> Key {
        Key::queue(queue).byte(b'L')
    }

    pub(crate) fn windows(queue: &str) -> Key {
        Key::queue(queue).byte(b'W')
    }

    pub(crate) fn expiries(queue: &str) -> Key {
        Key::queue(queue).byte(b'X')
    }

    pub(crate) fn assignments(queue: &str, worker: WorkerId) -> Key {
        Key::queue(queue).number(worker)
    }

    /// The prefix of the limits that operators have set.
    pub(crate) fn limits() -> Key {
        Key(vec![b'l'])
    }

    pub(crate) fn schedule_pause(schedule: &str) -> Vec<u8> {
        Key(vec![b'p']).end(schedule)
    }

    pub(crate) fn byte(mut self, byte: u8) -> Key {
        self.0.push(byte);
        self
    }

    pub(crate) fn number(mut self, number: u64) -> Key {
        self.0.extend(number.to_be_bytes());
        self
    }

    pub(crate) fn uid(self, uid: Uid) -> Key {
        self.number(uid.0).number(uid.1)
    }

    pub(crate) fn text(self, text: &str) -> Key {
        Key(self.end(text)).byte(0)
    }

    /// Adds a last text, which needs no terminator.
    pub(crate) fn end(mut self, text: &str) -> Vec<u8> {
        self.0.extend(text.as_bytes());
        self.0
    }
}

impl From<Key> for Vec<u8> {
    fn from(key: Key) -> Vec<u8> {
        key.0
    }
}

/// The time of an index key, which ends with a time and a number.
pub(crate) fn time_of(key: &[u8]) -> Timestamp {
    Timestamp(Uid::ending(key).0)
}

/// The first possible key after this key.
pub(crate) fn key_after(key: &[u8]) -> Vec<u8> {
    [key, &[0]].concat()
}

/// The first possible key after all keys with this prefix, which ends with the terminator of a text.
pub(crate) fn key_after_prefix(prefix: &[u8]) -> Vec<u8> {
    assert_eq!(prefix.last(), Some(&0), "the prefix ends with a text");
    [&prefix[..prefix.len() - 1], &[1]].concat()
}
