//! The options of a replicated store, and the checks of its settings.

use std::{collections::BTreeSet, time::Duration};

use serde::Deserialize;
use throng_durable::StoreId;

use crate::{OpenRaftError, PlantedFault};

const NAME_BYTES_MAX: usize = 128;
/// The largest transaction, with room for the names and lengths that are sent with it.
const MESSAGE_BYTES_MIN: usize = 16 << 20;
const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(30);
const ELECTION_TIMEOUT_MAX: Duration = Duration::from_secs(60);

/// The names of voters, sorted.
pub(crate) type Names = BTreeSet<String>;

/// Options of [`open_with`](crate::open_with). They can be part of a program's settings.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct RaftOptions {
    /// Tells the stores of one cluster apart. It is the same on all nodes of a store. Default: `store`.
    pub name: String,
    /// The id of the store, as `throng store status` shows it. With it, the node joins no other store and
    /// creates none. Set it after the first start: voters that all come up without their disks then wait,
    /// instead of beginning empty.
    pub expect_id: Option<StoreId>,
    /// The voters elect another leader after three to four times this time without a heartbeat. Default:
    /// 300 ms.
    ///
    /// It has to be longer than a round trip and a sync.
    pub election_timeout: Duration,
    /// How long this node's jobs and singletons go on without a confirmed renewal of its
    /// [lease](throng_durable::Store::set_lease_time). It is clamped to 1 s to an hour. Default: 2.7 s.
    pub lease_time: Duration,
    /// How much of its log a voter keeps. A voter that has missed more gets a copy of all data. Default:
    /// 256 MiB.
    ///
    /// The leader keeps more while a voter catches up: up to four times as much, or the size of the data.
    /// The only voter of a store keeps at most 16 MiB before its last checkpoint, or what a continuous backup
    /// still needs, up to this limit.
    pub log_bytes_max: u64,
    /// The most memory for pages of the data. Other pages are read from the operating system. The write
    /// buffer has the same size. Default: 64 MiB.
    pub cache_bytes_max: usize,
    /// Whether a start verifies all data, unless the voter has saved its checksums. Default: true.
    ///
    /// Without that, damage from before a block's first read goes unnoticed.
    pub verify_at_start: bool,
    /// A voter reads its files once in this time, to find damage early. It reads at most 8 MiB a second of
    /// each, so large files take longer. Default: 1 minute.
    pub scrub_interval: Duration,
    /// Whether openraft's own events reach `tracing`. They are many, also at the level `warn`. Default:
    /// false.
    pub log_openraft: bool,
    /// The zone of this node, such as its data centre or rack. `throng store grow` puts the voters of a shard
    /// into different zones.
    pub zone: Option<String>,
    /// Whether `throng store grow`, `decommission` and `auto-replace` may choose this node as a voter. Turn
    /// it off on a node whose name or folder does not last. Default: true.
    pub eligible: bool,
    #[serde(skip)]
    pub(crate) fault: Option<PlantedFault>,
}

impl RaftOptions {
    /// Changes some of the options.
    #[must_use]
    pub fn with(mut self, change: impl FnOnce(&mut RaftOptions)) -> RaftOptions {
        change(&mut self);
        self
    }

    /// Plants a fault, for Throng's own tests.
    #[cfg(feature = "simulation")]
    #[doc(hidden)]
    #[must_use]
    pub fn plant(self, fault: Option<PlantedFault>) -> RaftOptions {
        RaftOptions { fault, ..self }
    }

    /// Checks the options as [`open_with`](crate::open_with) does, except against those of the cluster.
    ///
    /// # Errors
    ///
    /// [`OpenRaftError::Option`], with the option and its range.
    pub fn check(&self) -> Result<(), OpenRaftError> {
        self.check_in_cluster(MESSAGE_BYTES_MIN)
    }

    pub(crate) fn check_in_cluster(&self, message_bytes_max: usize) -> Result<(), OpenRaftError> {
        let refuse = |option, requirement: String| Err(OpenRaftError::Option { option, requirement });
        if self.name.is_empty() || self.name.len() > NAME_BYTES_MAX {
            return refuse("name", format!("1 to {NAME_BYTES_MAX} bytes"));
        }
        if !(ELECTION_TIMEOUT_MIN..=ELECTION_TIMEOUT_MAX).contains(&self.election_timeout) {
            return refuse(
                "election_timeout",
                format!("{ELECTION_TIMEOUT_MIN:?} to {ELECTION_TIMEOUT_MAX:?}"),
            );
        }
        if message_bytes_max < MESSAGE_BYTES_MIN {
            let requirement = format!("at least {MESSAGE_BYTES_MIN} bytes, so that every transaction fits");
            return refuse("queue_bytes_max and message_bytes_max of the cluster", requirement);
        }
        Ok(())
    }
}

impl Default for RaftOptions {
    fn default() -> RaftOptions {
        RaftOptions {
            name: "store".to_owned(),
            expect_id: None,
            election_timeout: Duration::from_millis(300),
            lease_time: Duration::from_millis(2_700),
            log_bytes_max: 256 << 20,
            cache_bytes_max: 64 << 20,
            verify_at_start: true,
            scrub_interval: Duration::from_secs(60),
            log_openraft: false,
            zone: None,
            eligible: true,
            fault: None,
        }
    }
}

/// Removes the blanks around names, and empty names, as lists in files and variables have them (U28).
pub(crate) fn check_voters(voters: impl IntoIterator<Item: AsRef<str>>) -> Result<Names, String> {
    let mut names = Names::new();
    for name in voters {
        let name = name.as_ref().trim();
        if name.contains(|letter: char| letter == ',' || letter.is_whitespace() || letter.is_control()) {
            return Err(format!(
                "{name:?} is not a valid node name: give each voter as a separate list item"
            ));
        }
        if !name.is_empty() && !names.insert(name.to_owned()) {
            return Err(format!("{name:?} is listed twice among the voters"));
        }
    }
    match names.len() {
        1 | 3 | 5 => Ok(names),
        count @ (2 | 4) => Err(format!(
            "{count} voters survive no more failures than {}: configure one, three or five voters; \
             additional nodes can be clients",
            count - 1
        )),
        count => Err(format!(
            "{count} voters are configured, but a replicated store needs one, three or five; additional \
             nodes can be clients"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn u28_settings_name_one_three_or_five_voters() {
        assert_eq!(Vec::from_iter(check_voters([" c", "a ", "", "b"]).unwrap()), ["a", "b", "c"]);
        assert!(check_voters(["a"]).is_ok() && check_voters(["a", "b", "c", "d", "e"]).is_ok());
        let refusal = |names: &[&str]| check_voters(names).unwrap_err();
        assert!(refusal(&["a", "b"]).starts_with("2 voters survive no more failures than 1"));
        assert!(refusal(&[]).starts_with("0 voters are configured"));
        assert!(refusal(&["a", "b", "a"]).contains("\"a\" is listed twice"));
        assert!(refusal(&["a,b,c"]).contains("as a separate list item"));
    }
}
