//! `backup` and `restore` (U8).

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    process::{Child, Command, Stdio},
};

use throng_durable::{Space, Store};
use throng_runtime::Node;
use throng_test_support::signal;

use crate::store_command::support::{Place, reserve_seat};

/// Writes the file `good`, and returns its bytes.
async fn good_backup(place: &Place) -> Vec<u8> {
    let store = Store::in_memory(&Node::new("origin"));
    reserve_seat(&store).await;
    store.backup(place.0.join("good")).await.unwrap();
    fs::read(place.0.join("good")).unwrap()
}

#[tokio::test]
async fn u8_a_running_store_is_backed_up_and_restored_into_a_new_folder() {
    let place = Place::new("copy");
    let node = place.node().await;
    let store = place.open(&node, "data").await;
    reserve_seat(&store).await;

    let told = place.answer("backup monday").await;
    assert!(told.starts_with("wrote 1 entry (") && told.ends_with("/monday\"\n"), "{told}");
    place.expect_refusal("backup monday", "already exists").await;
    place.expect_refusal("backup missing/monday", "cannot write the backup").await;
    place.expect_refusal("backup tuesday --folder data", "leave out `--folder`").await;

    assert_eq!(place.json("restore monday --folder new/data").await["restored"]["entries"], 1);
    assert_eq!(place.names("new/data"), ["store.redb"]);
    assert_eq!(place.json("--folder new/data backup tuesday").await["backup"]["entries"], 1);
    assert_eq!(fs::read(place.0.join("monday")).unwrap(), fs::read(place.0.join("tuesday")).unwrap());
    let copy = place.open(&node, "new/data").await;
    assert!(copy.get(&Space::new("seats"), b"14c").await.unwrap().is_some() && copy.id() != store.id());
}

#[tokio::test]
async fn u8_a_failed_restore_leaves_the_folder_as_it_was() {
    let place = Place::new("failed");
    let whole = good_backup(&place).await;
    fs::write(place.0.join("cut"), &whole[..whole.len() - 1]).unwrap();
    fs::create_dir_all(place.0.join("volume/lost+found")).unwrap();
    for folder in ["new", "volume"] {
        place.expect_refusal(&format!("restore cut --folder {folder}"), r#""cut" is corrupt"#).await;
        place.expect_refusal(&format!("restore nothing --folder {folder}"), "cannot read the backup").await;
        place.expect_refusal(&format!("list --folder {folder}"), "store not found").await;
    }
    place.expect_refusal("restore good", "needs `--folder DIR`").await;
    place.expect_refusal("restore good --folder cut", "cannot restore into").await;
    assert!(place.names(".") == ["cut", "good", "volume"] && place.names("volume") == ["lost+found"]);

    assert!(place.answer("restore good --folder volume").await.starts_with("restored 1 entry"));
    place.expect_refusal("restore good --folder volume", r#"not empty (found "store.redb""#).await;
    assert_eq!(place.names("volume"), ["lost+found", "store.redb"]);
}

/// Starts a restore from a pipe, and returns when it has shown its progress. It waits for the pipe's end.
async fn slow_restore(place: &Place) -> Child {
    let mut command: Command = place.command("restore /dev/stdin --folder data");
    let mut restore = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    restore.stdin.as_mut().unwrap().write_all(&good_backup(place).await).unwrap();
    let mut lines = BufReader::new(restore.stderr.as_mut().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().starts_with("1 entry (")));
    restore
}

#[tokio::test]
async fn u8_a_killed_restore_leaves_no_store() {
    let place = Place::new("killed");
    let mut restore = slow_restore(&place).await;
    restore.kill().unwrap();
    restore.wait().unwrap();
    place.expect_refusal("list --folder data", "store not found").await;
    place.expect_refusal("restore good --folder data", r#"remove "restore.partial""#).await;
    let early = throng_store::open(&Node::new("early"), place.0.join("data")).await.unwrap_err().to_string();
    assert!(early.contains("has not finished"), "{early}");
}

#[tokio::test]
async fn u8_an_interrupted_restore_removes_its_files() {
    let place = Place::new("interrupted");
    let mut restore = slow_restore(&place).await;
    let _open_pipe = restore.stdin.take();
    signal("INT", restore.id());
    assert_eq!(restore.wait().unwrap().code(), Some(1));
    assert_eq!(place.names("."), ["good"]);
}

#[tokio::test]
async fn u8_a_restore_does_not_replace_a_store_that_has_appeared_meanwhile() {
    let place = Place::new("meanwhile");
    let restore = slow_restore(&place).await;
    let store = place.open(&Node::new("early"), "other").await;
    store.close().await.unwrap();
    fs::rename(place.0.join("other/store.redb"), place.0.join("data/store.redb")).unwrap();
    assert_eq!(restore.wait_with_output().unwrap().status.code(), Some(1));
    assert_eq!(place.names("data"), ["store.redb"]);
    assert_eq!(place.open(&Node::new("later"), "data").await.id(), store.id());
}
