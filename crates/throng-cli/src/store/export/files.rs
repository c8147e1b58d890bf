//! The files of an export, version 1. `docs/reference/backups.md` has their fields.

use std::{
    collections::BTreeMap,
    fs::{self, File, Permissions},
    io::{self, BufWriter, Write},
    os::unix::fs::PermissionsExt,
    path::{self, Path, PathBuf},
};

use serde_json::{Value, json};
use tempfile::TempDir;
use throng_backup::__private::utc_time;
use throng_durable::__private::{ExportField, ExportRow, hexadecimal, to_exact_json};

use crate::sanitize;

const OPEN_FILES_MAX: usize = 64;

/// Dropping it before it is published leaves no folder.
pub(super) struct ExportFiles {
    path: PathBuf,
    partial: TempDir,
    open: BTreeMap<String, BufWriter<File>>,
    rows_by_file: BTreeMap<String, u64>,
    pub(super) rows: u64,
    pub(super) undecodable: u64,
}

impl ExportFiles {
    pub(super) fn create(path: &Path) -> Result<ExportFiles, String> {
        let path = path::absolute(path).map_err(|error| failure(path, error))?;
        let is_taken = fs::read_dir(&path).map_or(path.exists(), |mut entries| entries.next().is_some());
        let Some(parent) = path.parent() else { return Err(format!("{path:?} is no place for an export")) };
        if is_taken {
            return Err(format!("{path:?} already exists; name a new folder, and a backup with `--from`"));
        }
        let partial = tempfile::Builder::new()
            .prefix("throng-export-")
            .suffix(".partial")
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(parent)
            .map_err(|error| failure(&path, error))?;
        Ok(ExportFiles {
            path,
            partial,
            open: BTreeMap::new(),
            rows_by_file: BTreeMap::new(),
            rows: 0,
            undecodable: 0,
        })
    }

    /// Returns the number of rows so far.
    pub(super) fn write(&mut self, row: ExportRow) -> Result<u64, String> {
        let name = Vec::from_iter(row.path.iter().map(|name| escape(name))).join("/") + ".jsonl";
        let fields = row.fields.into_iter().map(|(name, field)| format!("\"{name}\":{}", self.json(field)));
        let line = sanitize::json(&format!("{{{}}}", Vec::from_iter(fields).join(",")));
        self.append(&name, &line).map_err(|error| failure(&self.path.join(&name), error))?;
        *self.rows_by_file.entry(name).or_default() += 1;
        self.rows += 1;
        Ok(self.rows)
    }

    /// Completes the manifest, and returns it.
    pub(super) fn publish(mut self, mut manifest: Value) -> Result<Value, String> {
        manifest["rows"] = json!(self.rows_by_file);
        manifest["undecodable"] = self.undecodable.into();
        self.append("manifest.json", &format!("{manifest:#}\n"))
            .and_then(|()| self.close_all())
            .and_then(|()| fs::rename(&self.partial, &self.path))
            .map_err(|error| failure(&self.path, error))?;
        Ok(manifest)
    }

    pub(super) fn folder(&self) -> &Path {
        self.partial.path()
    }

    fn json(&mut self, field: ExportField) -> String {
        match field {
            ExportField::Json(json) => json,
            ExportField::Time(time) => format!("\"{}\"", utc_time(time)),
            ExportField::Stored(bytes) => to_exact_json(&bytes).unwrap_or_else(|| {
                self.undecodable += 1;
                json!({ "$undecodable": hexadecimal(&bytes) }).to_string()
            }),
        }
    }

    fn append(&mut self, name: &str, line: &str) -> io::Result<()> {
        if let Some(file) = self.open.get_mut(name) {
            return file.write_all(line.as_bytes());
        }
        if self.open.len() == OPEN_FILES_MAX {
            self.close_all()?;
        }
        let path = self.folder().join(name);
        fs::create_dir_all(path.parent().unwrap_or(self.folder()))?;
        let file = BufWriter::new(File::options().append(true).create(true).open(path)?);
        self.open.entry(name.to_owned()).or_insert(file).write_all(line.as_bytes())
    }

    fn close_all(&mut self) -> io::Result<()> {
        while let Some((_, file)) = self.open.pop_first() {
            file.into_inner()?.sync_all()?;
        }
        Ok(())
    }
}

/// A stored name must not lead out of the folder, or hide its file.
fn escape(name: &str) -> String {
    let mut escaped = String::new();
    for letter in name.chars() {
        if letter.is_alphanumeric() || "-_".contains(letter) || (letter == '.' && !escaped.is_empty()) {
            escaped.push(letter);
        } else {
            escaped.extend(letter.to_string().bytes().map(|byte| format!("%{byte:02X}")));
        }
    }
    escaped
}

fn failure(path: &Path, error: io::Error) -> String {
    format!("cannot write the export {path:?}: {error}")
}
