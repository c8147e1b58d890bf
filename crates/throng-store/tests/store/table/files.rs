//! The copy on disk: what is written, and which files open.

use std::{
    collections::{BTreeMap, HashSet},
    fs,
    hash::{Hash, Hasher},
    path::{Path, PathBuf},
    sync::mpsc,
    time::Duration,
};

use serde::{Deserialize, Serialize};
use throng_runtime::{
    Node,
    telemetry::{self, events::TABLE_WRITTEN},
};
use throng_store::{OpenError, Table, TableKey, TableValue};

use crate::table::Folder;

/// Opens it on a new node.
async fn open<K: TableKey, V: TableValue>(name: &str, path: &Path) -> Result<Table<K, V>, OpenError> {
    Table::builder(name).disk(path).open(&Node::new("test")).await
}

fn contents<K: TableKey + Ord, V: TableValue>(table: &Table<K, V>) -> BTreeMap<K, V> {
    let mut entries = BTreeMap::new();
    table.for_each(|key, value| drop(entries.insert(key.clone(), value.clone())));
    entries
}

#[tokio::test]
async fn q11_writes_that_are_not_awaited_follow_in_few_transactions() {
    let (folder, (sender, transactions)) = (Folder::new("batched"), mpsc::channel());
    let record = move |event: &telemetry::Emitted<'_>| {
        if event.tag("table").is_some_and(|table| table.to_string() == "batched") {
            sender.send(event.measurement("entries").unwrap() as usize).unwrap();
        }
    };
    telemetry::attach("batched", &[&TABLE_WRITTEN], record).unwrap();
    let table = open::<u32, u32>("batched", &folder.file()).await.unwrap();
    (0..1_000).for_each(|key| drop(table.put(key, key)));
    let mut sizes = Vec::new();
    while sizes.iter().sum::<usize>() < 1_000 {
        sizes.push(transactions.recv().unwrap());
    }
    assert!(sizes.len() < 500, "{sizes:?}");
    // What `kill -9` would leave now.
    let copy = folder.0.join("copy");
    fs::copy(folder.file(), &copy).unwrap();
    assert_eq!(contents(&open::<u32, u32>("batched", &copy).await.unwrap()), contents(&table));
}

#[tokio::test]
async fn closing_or_dropping_a_table_writes_what_remains() {
    let folder = Folder::new("closed");
    let table = open::<u8, u8>("closed", &folder.file()).await.unwrap();
    table.put(1, 1);
    table.put(2, 2);
    table.close().await.unwrap();
    let table = open::<u8, u8>("closed", &folder.file()).await.unwrap();
    table.remove(&1);
    drop(table);
    // A reader of the status tables may hold it for a moment.
    let table = loop {
        match open::<u8, u8>("closed", &folder.file()).await {
            Err(OpenError::Locked { .. }) => {}
            opened => break opened.unwrap(),
        }
    };
    assert_eq!((contents(&table), fs::read_dir(&folder.0).unwrap().count()), (BTreeMap::from([(2, 2)]), 1));
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
struct Before {
    id: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
struct After {
    note: Option<String>,
    id: u32,
}

#[tokio::test]
async fn q12_keys_and_values_can_get_new_fields() {
    let folder = Folder::new("fields");
    let table = open("fields", &folder.file()).await.unwrap();
    (1..=2).for_each(|id| drop(table.put(Before { id }, Before { id })));
    table.close().await.unwrap();

    let (table, after) = (open("fields", &folder.file()).await.unwrap(), |id| After { note: None, id });
    assert_eq!(table.remove(&after(1)).await, Ok(Some(after(1))));
    table.close().await.unwrap();
    let table = open("fields", &folder.file()).await.unwrap();
    assert_eq!(contents(&table), BTreeMap::from([(after(2), after(2))]));
    table.close().await.unwrap();

    let error = open::<After, String>("fields", &folder.file()).await.unwrap_err();
    assert!(matches!(error, OpenError::Incompatible { .. }), "{error}");
}

#[tokio::test]
async fn q12_a_file_that_cannot_be_used_is_an_error_that_names_it() {
    let folder = Folder::new("refused");
    let refusal = async |name, path: &Path| {
        let error = open::<u8, u8>(name, path).await.unwrap_err().to_string();
        assert!(error.contains(path.to_str().unwrap()), "{error}");
        error
    };
    let table = open::<u8, u8>("carts", &folder.file()).await.unwrap();
    assert!(refusal("carts", &folder.file()).await.ends_with("is locked by another program or table"));
    table.close().await.unwrap();
    assert!(refusal("orders", &folder.file()).await.ends_with("belongs to a different table, \"carts\""));
    assert!(refusal("carts", &folder.0.join("missing/table.redb")).await.starts_with("cannot open"));
    assert!(refusal("carts", &folder.0).await.starts_with("cannot open"));

    let whole = fs::read(folder.file()).unwrap();
    for bytes in [&b""[..], b"id,name\n1,tea\n", &whole[..whole.len() / 2], &vec![0; whole.len()]] {
        fs::write(folder.file(), bytes).unwrap();
        assert!(refusal("carts", &folder.file()).await.contains("is corrupt or is not a table file"));
    }
}

#[tokio::test]
async fn q12_a_changed_byte_gives_an_error_or_all_entries() {
    let folder = Folder::new("damaged");
    let table = open::<u32, String>("damaged", &folder.file()).await.unwrap();
    for key in 0..60 {
        let write = table.put(key, format!("{key:0200}"));
        if key % 20 == 19 {
            write.await.unwrap();
        }
    }
    // As after a crash, when redb could take damage for an unfinished transaction.
    let (whole, expected, mut errors) = (fs::read(folder.file()).unwrap(), contents(&table), 0);
    table.close().await.unwrap();
    // Bytes of the header, and one in each page that is in use.
    let pages = (0..whole.len()).step_by(4_096).filter(|start| whole[*start] != 0).map(|start| start + 40);
    for index in (9..320).step_by(16).chain(pages) {
        let mut bytes = whole.clone();
        bytes[index] ^= 0x55;
        fs::write(folder.file(), bytes).unwrap();
        match open("damaged", &folder.file()).await {
            Ok(table) => assert!(table.close().await.is_ok() && contents(&table) == expected, "byte {index}"),
            Err(OpenError::Damaged { .. }) => errors += 1,
            Err(error) => panic!("byte {index}: {error}"),
        }
    }
    assert!(errors > 0);
}

/// `version-1.redb` was written by the first release with tables. It never changes.
#[tokio::test]
async fn q12_a_file_of_version_1_opens() {
    let folder = Folder::new("version-1");
    fs::write(folder.file(), include_bytes!("version-1.redb")).unwrap();
    let table = open("carts", &folder.file()).await.unwrap();
    let cart = |id, note: Option<&str>| After { note: note.map(str::to_owned), id };
    let expected = [("alice".to_owned(), cart(7, Some("gift"))), ("bob".to_owned(), cart(300, None))];
    assert_eq!(contents(&table), BTreeMap::from(expected));
}

#[tokio::test]
async fn q13_entries_age_while_their_table_is_closed() {
    let folder = Folder::new("aged");
    let table = open::<u8, u8>("aged", &folder.file()).await.unwrap();
    table.put(1, 1);
    table.close().await.unwrap();
    tokio::time::sleep(Duration::from_millis(5)).await;
    let expiring =
        Table::<u8, u8>::builder("aged").disk(folder.file()).expire_after(Duration::from_millis(1));
    assert!(expiring.open(&Node::new("test")).await.unwrap().is_empty());
}

#[tokio::test]
async fn equal_keys_with_different_encodings_are_one_entry() {
    let folder = Folder::new("paths");
    let table = open::<PathBuf, u8>("paths", &folder.file()).await.unwrap();
    for (key, value) in [("a/b", 1), ("a/b/", 2), ("c", 3)] {
        table.put(key.into(), value).await.unwrap();
    }
    table.remove(Path::new("c/"));
    table.close().await.unwrap();
    let table = open::<PathBuf, u8>("paths", &folder.file()).await.unwrap();
    assert_eq!(contents(&table), BTreeMap::from([("a/b".into(), 2)]));
}

/// Each set has another order, and so another encoding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Members(HashSet<u8>);

impl Hash for Members {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.len().hash(state);
    }
}

async fn check_one_entry<K: TableKey>(name: &str, key: impl Fn(u8) -> K) {
    let folder = Folder::new(name);
    let reopen = async || open::<K, u8>(name, &folder.file()).await.unwrap();
    for round in 0..3 {
        let table = reopen().await;
        assert!(table.is_empty(), "a removed entry has returned");
        table.put(key(round), 1).await.unwrap();
        table.put(key(round + 1), 2).await.unwrap();
        table.remove(&key(round + 2));
        table.put(key(round + 3), 3);
        table.close().await.unwrap();

        let table = reopen().await;
        assert_eq!((table.len(), table.get(&key(round + 4))), (1, Some(3)));
        table.put(key(round + 5), 4);
        table.close().await.unwrap();

        let table = reopen().await;
        assert_eq!((table.len(), table.remove(&key(round + 6)).await), (1, Ok(Some(4))));
        table.close().await.unwrap();
    }
}

#[tokio::test]
async fn equal_keys_stay_one_entry_after_removals_and_reopenings() {
    check_one_entry("slashes", |count| PathBuf::from(format!("a/{}b", "/".repeat(count.into())))).await;
    check_one_entry("sets", |_| Members((0..20).collect())).await;
}

#[tokio::test]
async fn q12_a_file_of_a_later_redb_is_not_called_damaged() {
    let folder = Folder::new("later-redb");
    open::<u8, u8>("later", &folder.file()).await.unwrap().close().await.unwrap();
    let mut bytes = fs::read(folder.file()).unwrap();
    // The version of the format, in redb's two commit slots.
    (bytes[64], bytes[192]) = (4, 4);
    fs::write(folder.file(), &bytes).unwrap();
    let error = open::<u8, u8>("later", &folder.file()).await.unwrap_err();
    assert!(matches!(error, OpenError::NewerFormat { version: 4, .. }), "{error}");
    assert!(fs::read(folder.file()).unwrap() == bytes);
}

#[tokio::test]
async fn q12_an_error_has_no_stored_text() {
    let folder = Folder::new("escaped");
    let table = open::<u8, String>("escaped", &folder.file()).await.unwrap();
    table.put(1, "x\nERROR forged \x1b[2J".to_owned());
    table.close().await.unwrap();
    let error = open::<u8, Expr>("escaped", &folder.file()).await.unwrap_err().to_string();
    assert!(error.contains("unknown variant `…`"), "{error}");
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind")]
enum Client {
    Known {
        address: std::net::IpAddr,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        tags: Vec<u8>,
    },
}

#[tokio::test]
async fn q12_a_value_that_could_not_be_loaded_is_refused() {
    let (folder, client) =
        (Folder::new("unloadable"), |tags| Client::Known { address: [127, 0, 0, 1].into(), tags });
    let table = open("clients", &folder.file()).await.unwrap();
    table.put(1_u8, client(vec![1])).await.unwrap();
    assert!(table.put(2, client(vec![])).await.unwrap_err().to_string().contains("missing field `tags`"));
    table.close().await.unwrap();
    assert_eq!(
        contents(&open("clients", &folder.file()).await.unwrap()),
        BTreeMap::from([(1_u8, client(vec![1]))])
    );
}

#[tokio::test]
async fn q12_some_is_loaded_as_some() {
    let folder = Folder::new("options");
    let expected = BTreeMap::from([(1_u8, None), (2, Some(None)), (3, Some(Some(())))]);
    let table = open("options", &folder.file()).await.unwrap();
    for (key, value) in expected.clone() {
        table.put(key, value).await.unwrap();
    }
    table.close().await.unwrap();
    assert_eq!(contents(&open("options", &folder.file()).await.unwrap()), expected);
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Expr {
    Lit,
    Neg(Box<Expr>),
}

fn negated(depth: usize) -> Expr {
    (0..depth).fold(Expr::Lit, |inner, _| Expr::Neg(inner.into()))
}

/// Adds an entry without the checks of a table, as releases did for nested variants.
fn store_negations(path: &Path, key_depth: usize, value_depth: usize) {
    let bytes = |depth| [b"\x81\xa3Neg".repeat(depth), b"\xa3Lit".to_vec()].concat();
    let (key, value) = (bytes(key_depth), [vec![0; 8], bytes(value_depth)].concat());
    let database = redb::Database::open(path).unwrap();
    let transaction = database.begin_write().unwrap();
    let entries = redb::TableDefinition::<&[u8], &[u8]>::new("entries");
    transaction.open_table(entries).unwrap().insert(&key[..], &value[..]).unwrap();
    transaction.commit().unwrap();
}

#[tokio::test]
async fn q12_a_deep_entry_is_refused_and_one_that_is_stored_already_is_loaded() {
    let folder = Folder::new("deep");
    let (path, reopen) = (folder.file(), async || open::<Expr, Expr>("deep", &folder.file()).await);
    let table = reopen().await.unwrap();
    for (key, value) in [(0, 6_000), (129, 0)] {
        let error = table.put(negated(key), negated(value)).await.unwrap_err().to_string();
        assert!(error.ends_with("deeper than 128 levels"), "{error}");
    }
    table.close().await.unwrap();

    store_negations(&path, 200, 1_000);
    let table = reopen().await.unwrap();
    assert!(table.get(&negated(200)) == Some(negated(1_000)));
    table.remove(&negated(200)).await.unwrap();
    table.close().await.unwrap();
    let table = reopen().await.unwrap();
    assert!(table.is_empty());
    table.close().await.unwrap();

    store_negations(&path, 0, 1_000_000);
    assert!(matches!(reopen().await, Err(OpenError::Incompatible { .. })));
}

#[tokio::test]
async fn a_table_without_a_file_takes_values_of_any_depth() {
    let table = Table::builder("deep").open(&Node::new("test")).await.unwrap();
    assert!(table.put(negated(200), negated(200)).in_memory().is_ok());
}
