//! The commands of an application: its own beside the server, and `check-data`.

use std::process::Stdio;

use throng_test_support::program::{self, Program};

use super::{
    scenario::Machines,
    site::{Site, files_in},
};

#[tokio::test]
#[ignore = "needs the `throng` command"]
async fn j35_a_command_beside_the_server_needs_no_setting_serves_no_user_and_leaves_nothing() {
    let mut site = Site::new();
    site.set("BUILD", "deployed");
    site.start_all(&[0]).await;
    let names = |site: &Site| Vec::from_iter(files_in(&site.disk(0)).into_keys());
    let before = names(&site);

    let mut import =
        Program::start_merged(site.shop(0, 0).env("BUILD", "newer").arg("import").stdin(Stdio::piped()));
    import.wait_for("imported").await;
    assert_eq!(site.request(0, "GET /count").await.unwrap(), "50", "`catch_up` waits for the server");
    for id in 0..40 {
        assert_eq!(site.request(0, &format!("POST /carts/{id}")).await.unwrap(), "deployed");
    }
    import.send_line("count");
    import.wait_for("counted 90").await;
    assert!(import.wait().await.status.success());
    assert_eq!(names(&site), before);
    assert!(!site.disk(0).join("shop-1/scratch").exists());

    // Without the server, the command opens its store.
    site.stop(0).await;
    let mut import = Program::start_merged(site.shop(0, 0).arg("import").stdin(Stdio::piped()));
    import.send_line("count");
    import.wait_for("counted 90").await;
}

#[tokio::test]
#[ignore = "needs the `throng` command"]
async fn j36_data_that_nothing_declares_fails_the_check_and_is_named_at_the_start() {
    let mut site = Site::new();
    site.start_all(&[0]).await;
    site.save(0, 0..3).await;
    site.request(0, "POST /reminders").await.unwrap();
    site.type_in(0, "throng store backup last.backup").await.unwrap();
    site.stop(0).await;

    for (build, passes) in [("deployed", true), ("renamed", false), ("abandoned", true)] {
        site.set("BUILD", build);
        let checked = program::run(site.shop(0, 0).args(["check-data", "last.backup"])).await;
        let said = String::from_utf8(checked.stderr).unwrap();
        assert_eq!(checked.status.success(), passes, "{build}: {said}");
        for name in ["carts", "reminder"] {
            assert_eq!(said.contains(&format!(".ignore_stored({name:?})")), !passes, "{build}: {said}");
        }
    }
    site.set("BUILD", "renamed");
    site.start_all(&[0]).await;
    for name in ["carts", "reminder"] {
        site.programs.get_mut(&0).unwrap().wait_for(&format!("never reaches subject={name:?}")).await;
    }
    assert!(site.type_in(0, "throng status").await.unwrap().contains("no part declares"));
}

#[tokio::test]
#[ignore = "needs the `throng` command"]
async fn u116_a_query_or_a_row_function_that_does_not_fit_the_schema_fails_its_check() {
    let mut site = Site::new();
    site.start_all(&[0]).await;
    site.save(0, 0..3).await;
    site.type_in(0, "throng store backup last.backup").await.unwrap();
    site.stop(0).await;
    for (build, command, cause) in [
        ("column renamed", "check-config", "no such column: id"),
        ("column added", "check-data last.backup", "3 of 3 values would have no rows"),
    ] {
        site.set("BUILD", build);
        let checked = program::run(site.shop(0, 0).args(command.split(' '))).await;
        let said = String::from_utf8(checked.stderr).unwrap();
        assert!(!checked.status.success() && said.contains(cause), "{build}: {said}");
    }
}
