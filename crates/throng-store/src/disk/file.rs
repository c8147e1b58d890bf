//! Creates, checks, loads and writes the file of a table.
//!
//! Commits have two phases, and opening a file verifies all its checksums, so that damage is reported.

use std::{
    collections::HashSet,
    fs::{self, File},
    io::ErrorKind,
    mem,
    path::{self, Path, PathBuf},
};

use redb::{Database, ReadableDatabase, ReadableTable};
use throng_runtime::__private::catch;

use super::{
    Changes,
    creation::create,
    format::{self, ENTRIES, HEADER, NAME_KEY, VERSION, VERSION_KEY, WRITER_KEY},
    identity::FileIdentity,
    random,
    redb_error::open_error,
};
use crate::{
    bounds::{TableKey, TableValue},
    error::OpenError,
};

/// All entries are in memory anyway, so redb needs its cache only for the upper pages of its tree.
const CACHE_BYTES: usize = 16 << 20;

pub(crate) struct TableFile {
    path: PathBuf,
    /// `None` if it could not be opened again after an error.
    database: Option<Database>,
    identity: FileIdentity,
    /// The token of the next transaction, and the one in the file after the last successful transaction.
    token: [u8; 8],
    stored_token: Option<Vec<u8>>,
}

/// What a file had when it was opened.
pub(crate) struct Contents<K, V> {
    pub(crate) entries: Vec<Stored<K, V>>,
    /// The encoded keys of expired entries. They are not decoded, so they may be of an earlier type.
    pub(crate) expired: Vec<Vec<u8>>,
}

/// An entry that was loaded.
pub(crate) struct Stored<K, V> {
    pub(crate) key: K,
    pub(crate) value: V,
    pub(crate) written_at: u64,
    pub(crate) bytes: usize,
}

impl TableFile {
    /// Opens or creates the file, and returns it with its contents. `is_expired` gets the time of each
    /// entry's last write.
    pub(crate) fn open<K: TableKey, V: TableValue>(
        path: &Path,
        name: &str,
        is_expired: impl Fn(u64) -> bool,
    ) -> Result<(Self, Contents<K, V>), OpenError> {
        // The working directory may change before the file is opened again.
        let path = path::absolute(path).map_err(|error| OpenError::Io { path: path.into(), error })?;
        if fs::symlink_metadata(&path).is_err_and(|error| error.kind() == ErrorKind::NotFound) {
            create(&path, |path| write_header(path, name))
                .map_err(|error| open_error(path.clone(), error))?;
        }
        let opened = File::open(&path).map_err(|error| OpenError::Io { path: path.clone(), error })?;
        let identity = FileIdentity::new(opened, "table");
        let mut file =
            Self { path, database: None, identity, token: random().to_be_bytes(), stored_token: None };
        let database = file.open_database()?;
        file.check_header(&database, name)?;
        let (contents, reencoded) = file.load(&database, is_expired)?;
        file.stored_token = header_field(&database, WRITER_KEY).map_err(|error| file.error(error))?;
        file.write(&database, &reencoded).map_err(|error| file.error(error))?;
        file.database = Some(database);
        Ok((file, contents))
    }

    /// Writes changes in one transaction, and syncs it.
    pub(super) fn commit(&mut self, changes: &Changes) -> Result<(), String> {
        if self.database.is_some() {
            self.identity.check_path(&self.path)?;
            self.identity.check_content(&self.path)?;
        }
        let database = self.database.take().map_or_else(|| self.reopen(), Ok)?;
        let written = catch(|| self.write(&database, changes).map_err(|error| error.to_string()));
        let Err(error) = written.unwrap_or_else(|panic| Err(panic.to_string())) else {
            self.database = Some(database);
            // The file may have been deleted during the transaction.
            return self.identity.check_path(&self.path);
        };
        // After an error redb has to be opened again. Until then the file is not locked.
        drop(database);
        self.database = self.reopen().ok().filter(|_| self.identity.note_content().is_ok());
        Err(format!("cannot write {:?}: {error}", self.path))
    }

    fn reopen(&self) -> Result<Database, String> {
        self.identity.check_path(&self.path)?;
        let database = self.open_database().map_err(|error| error.to_string())?;
        let token = header_field(&database, WRITER_KEY).map_err(|error| self.error(error).to_string())?;
        // A transaction that failed may still have reached the file.
        if token == self.stored_token || token.as_deref() == Some(&self.token) {
            return Ok(database);
        }
        Err(format!(
            "{:?} was replaced, or written by another program; close the table and open it again",
            self.path
        ))
    }

    fn write(&mut self, database: &Database, changes: &Changes) -> Result<(), redb::Error> {
        if !changes.is_empty() {
            self.transact(database, changes)?;
        }
        Ok(self.identity.note_content()?)
    }

    fn transact(&mut self, database: &Database, changes: &Changes) -> Result<(), redb::Error> {
        let mut transaction = database.begin_write()?;
        // Otherwise redb would take damage in the last transaction for a crash, and silently return to the
        // one before.
        transaction.set_two_phase_commit(true);
        transaction.open_table(HEADER)?.insert(WRITER_KEY, &self.token[..])?;
        let mut table = transaction.open_table(ENTRIES)?;
        for (key, value) in changes {
            match value {
                Some(value) => table.insert(&key[..], &value[..])?,
                None => table.remove(&key[..])?,
            };
        }
        drop(table);
        transaction.commit()?;
        // With a token for each transaction, an earlier copy of the file is not taken for the current one.
        self.stored_token = Some(mem::replace(&mut self.token, random().to_be_bytes()).into());
        Ok(())
    }

    fn open_database(&self) -> Result<Database, OpenError> {
        let open = || {
            Database::builder().set_cache_size(CACHE_BYTES).set_check_integrity_on_open(true).open(&self.path)
        };
        catch(open).map_err(|panic| self.damaged(&panic))?.map_err(|error| self.error(error.into()))
    }

    fn check_header(&self, database: &Database, name: &str) -> Result<(), OpenError> {
        let field = |key| {
            header_field(database, key)
                .map_err(|error| self.error(error))?
                .ok_or_else(|| self.damaged(&"the header is missing"))
        };
        let version =
            field(VERSION_KEY)?.try_into().map_err(|_| self.damaged(&"the format version is invalid"))?;
        let version = u32::from_be_bytes(version);
        if version > VERSION {
            return Err(OpenError::NewerFormat { path: self.path.clone(), version });
        }
        let table = String::from_utf8_lossy(&field(NAME_KEY)?).into_owned();
        if table == name { Ok(()) } else { Err(OpenError::OtherTable { path: self.path.clone(), table }) }
    }

    /// Also returns the changes for keys whose type now has another encoding: otherwise a removal would miss
    /// them.
    fn load<K: TableKey, V: TableValue>(
        &self,
        database: &Database,
        is_expired: impl Fn(u64) -> bool,
    ) -> Result<(Contents<K, V>, Changes), OpenError> {
        let open = || -> Result<_, redb::Error> { Ok(database.begin_read()?.open_table(ENTRIES)?) };
        let incompatible = |detail| OpenError::Incompatible { path: self.path.clone(), detail };
        let table = open().map_err(|error| self.error(error))?;
        let mut stored = Vec::new();
        let mut expired = Vec::new();
        let mut reencoded = Changes::default();
        for entry in table.iter().map_err(|error| self.error(error.into()))? {
            let (old_key, encoded) = entry.map_err(|error| self.error(error.into()))?;
            let old_key = old_key.value();
            let encoded = encoded.value();
            let written_at = format::decode_time(encoded).map_err(incompatible)?;
            if is_expired(written_at) {
                expired.push(old_key.to_vec());
                continue;
            }
            let key: K = format::decode_key(old_key).map_err(incompatible)?;
            let value = format::decode_value(encoded).map_err(incompatible)?;
            let new_key = format::encode_key(&key).map_err(|error| incompatible(error.to_string()))?;
            stored.push(Stored { key, value, written_at, bytes: new_key.len() + encoded.len() });
            if new_key != old_key {
                reencoded.entry(old_key.to_vec()).or_insert(None);
                reencoded.insert(new_key, Some(encoded.to_vec()));
            }
        }
        if HashSet::<&K>::from_iter(stored.iter().map(|stored| &stored.key)).len() < stored.len() {
            return Err(incompatible("two different stored keys decode to the same key".to_owned()));
        }
        // Another entry may take the place of an expired one.
        expired.retain(|key| !reencoded.contains_key(key));
        Ok((Contents { entries: stored, expired }, reencoded))
    }

    fn error(&self, error: redb::Error) -> OpenError {
        open_error(self.path.clone(), error)
    }

    fn damaged(&self, detail: &dyn ToString) -> OpenError {
        OpenError::Damaged { path: self.path.clone(), detail: detail.to_string() }
    }
}

fn header_field(database: &Database, key: &[u8]) -> Result<Option<Vec<u8>>, redb::Error> {
    Ok(database.begin_read()?.open_table(HEADER)?.get(key)?.map(|value| value.value().to_vec()))
}

fn write_header(path: &Path, name: &str) -> Result<(), redb::Error> {
    let database = Database::create(path)?;
    let transaction = database.begin_write()?;
    transaction.open_table(HEADER)?.insert(VERSION_KEY, &VERSION.to_be_bytes()[..])?;
    transaction.open_table(HEADER)?.insert(NAME_KEY, name.as_bytes())?;
    transaction.open_table(ENTRIES)?;
    transaction.commit()?;
    Ok(database.close()?)
}
