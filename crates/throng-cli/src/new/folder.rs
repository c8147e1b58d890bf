//! Writes the files of a project: all of them or none, and never over another file.

use std::{
    fs::{self, File},
    io::{ErrorKind, Write},
    path::{self, Component, Path, PathBuf},
};

use super::error::NewError;

/// The absolute path without links, `.` and `..`. Its last parts need not exist.
pub(super) fn resolve(path: &Path) -> Result<PathBuf, NewError> {
    let mut resolved = PathBuf::new();
    for part in path::absolute(path).map_err(NewError::file("find", path))?.components() {
        match part {
            Component::ParentDir => drop(resolved.pop()),
            part => resolved.push(part),
        }
        resolved = fs::canonicalize(&resolved).unwrap_or(resolved);
    }
    Ok(resolved)
}

/// Checks that the folder is missing, or has nothing but `.git`.
pub(super) fn check_free(folder: &Path) -> Result<(), NewError> {
    match fs::read_dir(folder) {
        Ok(mut entries) => match entries.all(|entry| entry.is_ok_and(|entry| entry.file_name() == ".git")) {
            true => Ok(()),
            false => Err(NewError::NotEmpty(folder.to_owned())),
        },
        Err(_) if fs::symlink_metadata(folder).is_ok_and(|found| !found.is_dir()) => {
            Err(NewError::NoFolder(folder.to_owned()))
        }
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Err(error) => Err(NewError::file("read", folder)(error)),
    }
}

/// After an error, it removes the files and folders that it has created.
pub(crate) fn write(folder: &Path, files: &[(String, String)]) -> Result<(), NewError> {
    let mut created = Vec::new();
    let written = files.iter().try_for_each(|(path, text)| create(&folder.join(path), text, &mut created));
    if written.is_err() {
        for path in created.iter().rev() {
            // A folder stays if another program has put a file into it.
            let _ = fs::remove_file(path).or_else(|_| fs::remove_dir(path));
        }
    }
    written
}

fn create(path: &Path, text: &str, created: &mut Vec<PathBuf>) -> Result<(), NewError> {
    let missing = Vec::from_iter(path.ancestors().skip(1).take_while(|folder| !folder.exists()));
    for folder in missing.into_iter().rev() {
        match fs::create_dir(folder) {
            Ok(()) => created.push(folder.to_owned()),
            // Another project is being created beside this one.
            Err(_) if folder.is_dir() => {}
            Err(error) => return Err(NewError::file("create", folder)(error)),
        }
    }
    let mut file = File::create_new(path).map_err(NewError::file("create", path))?;
    created.push(path.to_owned());
    file.write_all(text.as_bytes()).map_err(NewError::file("write", path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn j9_a_failed_write_removes_what_it_has_created_and_overwrites_nothing() {
        let parent = std::env::temp_dir().join(format!("throng-new-write-{}", std::process::id()));
        fs::create_dir(&parent).unwrap();
        fs::write(parent.join("mine"), "precious").unwrap();
        let files = ["a/b/first", "second", "mine"].map(|path| (path.to_owned(), "new".to_owned()));
        assert!(write(&parent, &files).unwrap_err().to_string().contains("mine"));
        assert_eq!(fs::read_dir(&parent).unwrap().count(), 1);
        assert_eq!(fs::read_to_string(parent.join("mine")).unwrap(), "precious");
        fs::remove_dir_all(parent).unwrap();
    }
}
