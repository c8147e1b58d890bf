//! `throng sql`, and a mirror through an undo and a restore.

use std::{collections::BTreeMap, fs, process::Command};

use throng::{mirror::Mirror, prelude::*};
use throng_runtime::ProcessId;
use throng_test_support::HANG;
use tokio::task::spawn_blocking;

use crate::{
    backup_command::support::{mark, options, start},
    store_command::{order::*, support::Place},
};

const SCHEMA: &str = "CREATE TABLE lines (customer TEXT, item TEXT, amount INTEGER)";
const ALL: &str = "SELECT * FROM lines ORDER BY 1, 2";

async fn start_mirror(
    place: &Place,
    orders: &Durable<Order>,
    node: &Node,
    name: &str,
) -> (Mirror, ProcessId) {
    let mirror = Mirror::builder(name, SCHEMA)
        .states(orders, |customer, amounts, rows| {
            for (item, amount) in amounts {
                rows.insert("lines", (customer, item, amount));
            }
        })
        .items(orders, &NOTES, |customer, _, note, rows| rows.insert("lines", (customer, note, ())))
        .build(place.0.join("mirrors"))
        .unwrap();
    (mirror.clone(), node.start(&mirror).await.unwrap().id())
}

async fn sql(place: &Place, arguments: &[&str]) -> Result<String, String> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_throng"));
    command.current_dir(&place.0).args(["sql", "--socket", "console"]).args(arguments);
    let output = spawn_blocking(move || command.output()).await.unwrap().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
}

#[tokio::test]
async fn u87_stored_text_stays_text_in_a_table_in_csv_and_in_json() {
    let place = Place::new("sql");
    let shop = Shop::start(&place).await;
    assert!(sql(&place, &[ALL]).await.unwrap_err().contains("runs no mirror"));
    start_mirror(&place, &shop.orders, &shop.node, "shop").await;
    shop.order("=1+1", "\u{1b}[2J\"é\"\n", 12).await;
    for (arguments, expected) in [
        (&[ALL][..], "customer  item      amount\n=1+1      ·[2J\"é\"·      12\n"),
        (
            &[ALL, "--csv"],
            "\u{feff}\"customer\",\"item\",\"amount\"\n\"'=1+1\",\"\u{1b}[2J\"\"é\"\"\n\",12\n",
        ),
        (&[ALL, "--json"], concat!(r#"{"customer":"=1+1","item":"\u001b[2J\"é\"\n","amount":12}"#, "\n")),
        (&["--compare"], "the mirror equals the store\n"),
        (&[], &format!("{SCHEMA}\n")),
    ] {
        assert_eq!(sql(&place, arguments).await.unwrap(), expected);
    }
    for (arguments, cause) in [
        (&["DELETE FROM lines"][..], "only one SELECT"),
        (&["SELECT item, item FROM lines", "--json"], "rename one"),
        (&[ALL, "--mirror", "shoop"], r#"["shop"]"#),
    ] {
        let error = sql(&place, arguments).await.unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
}

#[tokio::test]
async fn u84_after_an_undo_and_a_restore_a_mirror_equals_a_new_build() {
    let lines = async |mirror: &Mirror| {
        mirror.query::<(String, String, Option<u32>)>(ALL, ()).timeout(HANG).all().await.unwrap()
    };
    let place = Place::new("sql-restore");
    let shop = Shop::start(&place).await;
    start(&shop.store, &options(&place).await).await;
    let (mirror, server) = start_mirror(&place, &shop.orders, &shop.node, "kept").await;
    shop.order("ann", "tea", 2).await;
    shop.orders.via("ann".into()).annotate(BTreeMap::from([(1, "ring".into())])).timeout(HANG).await.unwrap();
    let before = lines(&mirror).await;
    let since = mark(&shop.store).await;
    place.answer("erase orders ann").await;
    shop.order("bob", "rice", 1).await;
    let after = lines(&mirror).await;
    let until = mark(&shop.store).await;
    assert_eq!([before.len(), after.len()], [2, 1]);

    place.answer(&format!("undo orders ann bob --key key --yes --since {since} --until {until}")).await;
    assert_eq!(lines(&mirror).await, before);
    assert_eq!(lines(&start_mirror(&place, &shop.orders, &shop.node, "undone").await.0).await, before);

    shop.node.stop(server, Exit::Shutdown, Some(HANG)).await.unwrap();
    assert!(fs::exists(place.0.join("mirrors/kept.sqlite")).unwrap());
    place.answer(&format!("restore backups --key key --at {until} --folder copy")).await;
    let node = Node::new("restored");
    let orders = Durable::new("orders", &place.open(&node, "copy").await);
    for name in ["kept", "new"] {
        assert_eq!(lines(&start_mirror(&place, &orders, &node, name).await.0).await, after);
    }
}
