//! New projects pass the checks of cargo. Other tests run their programs.

use std::{
    path::{Path, PathBuf},
    sync::LazyLock,
    time::Instant,
};

use throng_test_support::Postgres;

use crate::new_project::project::{Folder, THRONG, all_options, assert_has, succeeds, target, with_clippy};

/// The programs of the projects that several tests use. Each is built once.
pub(crate) static WEB: LazyLock<PathBuf> = LazyLock::new(|| checked("site", "--web").1);
pub(crate) static ALL_OPTIONS: LazyLock<PathBuf> = LazyLock::new(|| {
    let (folder, program) = checked("mall", "--web --workspace --cluster --database");
    // The database test has a runtime of its own, and the caller may be in another one.
    std::thread::scope(|scope| scope.spawn(|| test_with_database(&folder)).join().unwrap());
    program.with_file_name("mall-web")
});

/// Creates a project and runs its tests.
fn tested(name: &str, options: &str) -> (Folder, PathBuf) {
    let folder = Folder::for_builds(name);
    succeeds(&mut folder.new_with(Path::new(THRONG), &format!("{name} {options}")));
    let program = test(&folder, name, options);
    (folder, program)
}

/// Runs clippy and the tests of a project, and returns the program that they have built.
fn test(folder: &Folder, name: &str, options: &str) -> PathBuf {
    println!("building `throng new {name} {options}`");
    let began = Instant::now();
    let said = succeeds(&mut with_clippy(folder.cargo(name, "test --locked")));
    assert_has(&said, &["a_counter_that_crashes_is_restarted ... ok"]);
    assert_eq!(
        said.contains("notes_get_growing_ids ... ignored, needs PostgreSQL"),
        options.contains("--database")
    );
    assert!(!said.contains("warning"), "{said}");
    println!("its tests have passed after {:.0?}", began.elapsed());
    target().join("debug").join(name)
}

/// Like [`tested`], and checks the format too.
fn checked(name: &str, options: &str) -> (Folder, PathBuf) {
    let (folder, program) = tested(name, options);
    succeeds(&mut folder.cargo(name, "fmt --check"));
    (folder, program)
}

#[tokio::main]
async fn test_with_database(folder: &Folder) {
    let postgres = Postgres::start().await;
    let mut test = with_clippy(folder.cargo("mall", "test --locked -- --ignored"));
    let said = succeeds(test.env("TEST_DATABASE_URL", postgres.url()));
    assert_has(&said, &["notes_get_growing_ids ... ok"]);
}

#[test]
#[ignore = "needs builds of its own"]
fn j4_release_check_a_cluster_without_generators_passes_its_tests() {
    test(&Folder::for_cluster_builds("shop"), "shop", "--web --cluster");
}

#[test]
#[ignore = "needs builds of its own"]
fn j4_soak_the_default_project_passes_rustfmt_clippy_and_its_test() {
    let (_folder, program) = checked("worker", "");
    assert_has(&succeeds(std::process::Command::new(program).arg("--help")), &["check-config"]);
}

#[test]
#[ignore = "needs builds of its own, for a long time"]
fn soak_j4_all_combinations_pass_rustfmt_clippy_and_their_tests() {
    for options in all_options() {
        checked("each", &options);
    }
}

#[test]
#[ignore = "needs builds of its own, for a long time"]
fn soak_j8_each_service_of_a_workspace_builds_alone() {
    let (folder, _) = tested("suite", "--web --workspace");
    succeeds(&mut folder.new_with(Path::new(THRONG), "suite/apps/mail"));
    for service in ["suite", "suite-web", "mail"] {
        succeeds(&mut folder.cargo("suite", &format!("clippy --all-targets -p {service} -- -D warnings")));
    }
    assert_has(
        &succeeds(&mut folder.cargo("suite", "test -p mail")),
        &["a_counter_that_crashes_is_restarted ... ok"],
    );
}

/// Names that are also modules, types or tests of a new project.
#[test]
#[ignore = "needs builds of its own, for a long time"]
fn soak_j10_a_project_may_have_the_name_of_one_of_its_parts() {
    for name in ["server", "counter", "web", "room", "app"] {
        for options in ["--web --cluster", "--web --cluster --workspace"] {
            let folder = Folder::for_builds("names");
            succeeds(&mut folder.new_with(Path::new(THRONG), &format!("{name} {options}")));
            succeeds(&mut folder.cargo(name, "clippy --all-targets -- -D warnings"));
        }
    }
}
