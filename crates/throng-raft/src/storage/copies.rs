//! The copies of stored data in a node's folder, and the files that a voter sets aside (U59, U60).

use std::{collections::BTreeMap, path::PathBuf};

use throng_durable::shards::HOME;
use throng_store::{
    __private::{Folder, REPLICA_NAME, VOTER_LOG_NAME, VOTER_TAIL_NAME, shell_word},
    OpenStoreError,
};

/// The subfolder with a folder for each further shard.
pub(crate) const SHARDS_FOLDER: &str = "shards";
/// The files of a voter that have data, in the order in which they are set aside.
const FILE_NAMES: [&str; 3] = [VOTER_LOG_NAME, VOTER_TAIL_NAME, REPLICA_NAME];
const SET_ASIDE_FOLDER: &str = "set-aside";
/// An application keeps its mirrors in this subfolder.
const MIRRORS_FOLDER: &str = "mirrors";
/// The note beside files that may have commits which the store lacks. No repair replaces such files.
const NOTE_NAME: &str = "README.txt";

/// The folders with stored data, as an operator would type them.
#[derive(Default)]
pub(crate) struct Copies {
    /// Those of voters, of the home or of a further shard, by its name.
    pub(crate) of_voters: BTreeMap<String, String>,
    pub(crate) others: Vec<String>,
}

impl Copies {
    /// It blocks.
    pub(crate) fn find(home: &Folder) -> Copies {
        let mut copies = Copies::default();
        let shards = home
            .names_in(SHARDS_FOLDER)
            .into_iter()
            .map(|shard| (format!("{SHARDS_FOLDER}/{shard}/"), shard));
        let path = |name: &str| home.path_of(name).display().to_string();
        for (folder, shard) in shards.chain([(String::new(), HOME.to_owned())]) {
            if has_files(home, &folder) {
                copies.of_voters.insert(shard, path(&folder));
            }
            let set_aside = format!("{folder}{SET_ASIDE_FOLDER}");
            if !home.names_in(&set_aside).is_empty() {
                copies.others.push(path(&set_aside));
            }
        }
        if !home.names_in(MIRRORS_FOLDER).is_empty() {
            copies.others.push(path(MIRRORS_FOLDER));
        }
        copies
    }
}

/// Moves the released files of a voter into a subfolder, and returns that subfolder. It blocks.
///
/// `loss` says why they may have commits that the store lacks. Otherwise the next repair replaces them.
///
/// The note is first, so that no crash leaves the files without it. The log is next: after a crash in
/// between, the folder counts as damaged, and does not vote.
pub(crate) fn set_aside(folder: &Folder, loss: Option<&str>) -> Result<PathBuf, OpenStoreError> {
    let names = Vec::from_iter(FILE_NAMES.into_iter().filter(|name| folder.has(name)));
    let is_taken = |place: &String| {
        let has = |name: &str| folder.has(&format!("{place}{name}"));
        has(NOTE_NAME) && names.iter().any(|name| has(name))
    };
    let place = places().find(|place| !is_taken(place)).expect("the places have no end");
    let path = folder.path_of(place.trim_end_matches('/'));
    if let Some(loss) = loss {
        let note = format!(
            "A voter has set these files aside: {loss}.\n\nThey may have commits that the store lacks. To look at \
             them, run:\n\n  throng store recover set-aside.backup --folder {}\n\nWhen you no longer \
             need them, delete the files in this folder.\n",
            shell_word(&path)
        );
        folder.write_note(&format!("{place}{NOTE_NAME}"), &note)?;
    }
    for name in names {
        folder.rename(name, &format!("{place}{name}"))?;
    }
    Ok(path)
}

/// The files that were set aside. It blocks.
pub(super) fn set_aside_files(folder: &Folder) -> Vec<PathBuf> {
    let names = used_places(folder).flat_map(|place| FILE_NAMES.map(|name| format!("{place}{name}")));
    names.filter(|name| folder.has(name)).map(|name| folder.path_of(&name)).collect()
}

/// A subfolder whose files may have commits that the store lacks. It blocks.
pub(super) fn set_aside_with_note(folder: &Folder) -> Option<String> {
    let place = used_places(folder)
        .find(|place| folder.has(&format!("{place}{NOTE_NAME}")) && has_files(folder, place))?;
    Some(folder.path_of(&place).display().to_string())
}

fn used_places(folder: &Folder) -> impl Iterator<Item = String> {
    let further =
        folder.names_in(SET_ASIDE_FOLDER).into_iter().map(|name| format!("{SET_ASIDE_FOLDER}/{name}/"));
    places().take(1).chain(further.filter(|place| !place.contains('.')))
}

/// `set-aside/`, `set-aside/2/` and so on.
fn places() -> impl Iterator<Item = String> {
    let further = (2_u64..).map(|number| format!("{SET_ASIDE_FOLDER}/{number}/"));
    [format!("{SET_ASIDE_FOLDER}/")].into_iter().chain(further)
}

/// `subfolder` is empty, or ends with a slash. A tail cannot be read without its log.
fn has_files(folder: &Folder, subfolder: &str) -> bool {
    [VOTER_LOG_NAME, REPLICA_NAME].iter().any(|name| folder.has(&format!("{subfolder}{name}")))
}
