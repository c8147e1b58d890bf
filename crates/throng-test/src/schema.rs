//! The test of the lock file of types (U52).

use std::{
    env, fs,
    io::{self, ErrorKind, Write},
    path::{self, Path},
    process,
};

use throng_durable::Schema;

#[derive(PartialEq, Eq)]
enum Mode {
    Check,
    Update,
    Accept,
    /// Accepts the changes with these ids.
    AcceptOnly(Vec<String>),
}

/// Compares the stored and sent types of a program with a lock file, which belongs into version control.
///
/// | `THRONG_SCHEMA` | effect |
/// |---|---|
/// | not set | fails for each change, with its place, its verdict and its recipe |
/// | `update` | creates the file, or records the changes if all are safe |
/// | `accept:ID,ID` | accepts the unsafe changes with these ids, and fails if others remain |
/// | `accept` | records all changes |
///
/// It also prints what it cannot see, such as a variant without a sample.
///
/// A relative path begins at the test's package. The guide is `docs/data/change-a-type.md`.
///
/// ```no_run
/// # use throng_durable::{SharedTable, Store};
/// # #[tokio::main(flavor = "current_thread")] async fn main() {
/// let store = Store::in_memory(&throng_test::TestNode::new());
/// SharedTable::<String, u32>::builder("stock").build(&store).unwrap();
/// throng_test::assert_schema(store.schema(), "schema.lock");
/// # }
/// ```
///
/// # Panics
///
/// If a change is not recorded, a type needs [samples](Schema::samples), the schema is empty, or the file
/// cannot be read or written.
#[track_caller]
pub fn assert_schema(schema: Schema, path: impl AsRef<Path>) {
    let path = path::absolute(&path).unwrap_or_else(|_| path.as_ref().to_owned());
    if let Err(failure) = check(&schema, &path) {
        panic!("{}: {failure}", path.display());
    }
}

fn check(schema: &Schema, path: &Path) -> Result<(), String> {
    let mode = mode()?;
    let description = schema.description();
    if description.items.is_empty() {
        return Err(
            "the schema is empty; build the Durables, tables and workers before `store.schema()`".to_owned()
        );
    }
    let locked = read(path, &mode)?;
    let mut changes =
        throng_schema::compare(&description, locked.as_deref()).map_err(|error| error.to_string())?;
    for blind_spot in changes.blind_spots() {
        print(&format!("note: the test of {} cannot see {blind_spot}\n", path.display()));
    }
    if let Mode::AcceptOnly(ids) = &mode {
        let text = changes.accept(ids, locked.as_deref().unwrap_or_default());
        write(path, &text.map_err(|error| error.to_string())?)?;
    }
    if mode != Mode::Accept && !changes.is_safe() {
        return Err(format!(
            "the types have changed in a way that can lose values, or fail a deploy or its rollback.\n\n\
             {changes}The new types were not recorded. Finish each deploy on all nodes before the next; see \
             \"Change a type\" in the guide.\nIf you follow the recipe of a change, accept it by its id: \
             `THRONG_SCHEMA=accept:ID cargo test`.\nIf you have deployed nothing yet, run \
             `THRONG_SCHEMA=accept cargo test`."
        ));
    }
    if mode == Mode::Check && !changes.is_unchanged() {
        return Err(format!(
            "the types have changed safely.\n\n{changes}Record that with `THRONG_SCHEMA=update cargo test`, \
             and commit the file."
        ));
    }
    if mode != Mode::Check && locked.as_deref() != Some(changes.lock_text()) {
        write(path, changes.lock_text())?;
        print(&format!("\nRecorded in {}:\n\n{changes}", path.display()));
    }
    Ok(())
}

/// Writes to standard error. `eprintln!` would be hidden in a test that passes.
fn print(text: &str) {
    let _ = io::stderr().write_all(text.as_bytes());
}

fn mode() -> Result<Mode, String> {
    let value = env::var_os("THRONG_SCHEMA").unwrap_or_default();
    match value.to_string_lossy().trim().to_ascii_lowercase().as_str() {
        "" => Ok(Mode::Check),
        "update" => Ok(Mode::Update),
        "accept" => Ok(Mode::Accept),
        other => match other.strip_prefix("accept:") {
            Some(ids) => Ok(Mode::AcceptOnly(ids.split(',').map(|id| id.trim().to_owned()).collect())),
            None => {
                Err(format!("invalid THRONG_SCHEMA {value:?}: expected `update` or `accept`, or `accept:ID`"))
            }
        },
    }
}

fn read(path: &Path, mode: &Mode) -> Result<Option<String>, String> {
    match fs::read_to_string(path) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() != ErrorKind::NotFound => Err(format!("cannot read the file: {error}")),
        Err(_) if *mode != Mode::Check => Ok(None),
        Err(_) => Err("the file is missing; create it with `THRONG_SCHEMA=update cargo test`".to_owned()),
    }
}

/// Replaces the file at once, because a truncated file would lock fewer types.
fn write(path: &Path, text: &str) -> Result<(), String> {
    let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let partial = path.with_added_extension(format!("{}.partial", process::id()));
    let written = fs::write(&partial, text).and_then(|()| fs::rename(&partial, &path));
    let written = written.inspect_err(|_| drop(fs::remove_file(&partial)));
    written.map_err(|error| format!("cannot write the file: {error}"))
}
