//! The command as `cargo install` builds it: from a path, from a git URL, and from a packaged crate.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::new_project::project::{Folder, assert_has, fails, root, succeeds, target};

/// Installs the command into the folder, and returns its path.
fn install(folder: &Folder, source: &str) -> PathBuf {
    succeeds(
        &mut folder
            .cargo(".", &format!("install --debug --config profile.dev.debug=false --root tools {source}")),
    );
    folder.0.join("tools/bin/throng")
}

fn makes_a_project_that_builds(folder: &Folder, throng: &Path, options: &str) -> String {
    succeeds(&mut folder.new_with(throng, &format!("fresh --web {options}")));
    succeeds(&mut folder.cargo("fresh", "check --locked --all-targets"));
    folder.read("fresh/Cargo.toml")
}

#[test]
#[ignore = "needs builds of its own, for a long time"]
fn soak_j11_installed_from_a_path_it_makes_projects_with_that_path() {
    let folder = Folder::for_builds("from-path");
    let throng = install(&folder, &format!("--locked --path {}/crates/throng-cli", root().display()));
    assert_has(
        &makes_a_project_that_builds(&folder, &throng, ""),
        &[&format!("path = \"{}/crates/throng\"", root().display())],
    );
}

#[test]
#[ignore = "needs git, and builds of its own, for a long time"]
fn soak_j11_installed_from_git_it_makes_projects_with_that_commit() {
    let folder = Folder::for_builds("from-git");
    let commit = succeeds(Command::new("git").args(["rev-parse", "HEAD"]).current_dir(root()));
    let throng = install(&folder, &format!("--locked --git file://{} throng-cli", root().display()));
    let source = format!("git = \"file://{}\", rev = \"{}\"", root().display(), commit.trim());
    assert_eq!(makes_a_project_that_builds(&folder, &throng, "").matches(&source).count(), 2);
}

#[test]
#[ignore = "needs tar, and builds of its own, for a long time"]
fn soak_j11_installed_from_its_package_it_has_its_templates_and_asks_for_a_source() {
    let folder = Folder::for_builds("from-package");
    let crates = Vec::from_iter(
        fs::read_dir(root().join("crates")).unwrap().map(|it| it.unwrap().file_name().into_string().unwrap()),
    );
    let packages = String::from_iter(crates.iter().map(|name| format!(" --package {name}")));
    succeeds(&mut folder.cargo(
        ".",
        &format!(
            "package --no-verify --allow-dirty --manifest-path {}/Cargo.toml{packages}",
            root().display()
        ),
    ));
    // The other crates are in no registry, so the command gets them from their packages.
    let mut patches = "[patch.crates-io]\n".to_owned();
    for name in &crates {
        let package = format!("{name}-{}", env!("CARGO_PKG_VERSION"));
        succeeds(
            Command::new("tar")
                .arg("-xf")
                .arg(target().join(format!("package/{package}.crate")))
                .current_dir(&folder.0),
        );
        patches += &format!("{name} = {{ path = {:?} }}\n", folder.0.join(package));
    }
    fs::write(folder.0.join("patches.toml"), patches).unwrap();
    let throng =
        install(&folder, &format!("--config patches.toml --path throng-cli-{}", env!("CARGO_PKG_VERSION")));
    assert_has(&fails(&mut folder.new_with(&throng, "fresh")), &["--throng-path", "--throng-git"]);
    makes_a_project_that_builds(&folder, &throng, &format!("--throng-path {}", root().display()));
}
