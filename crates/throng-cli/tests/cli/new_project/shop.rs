//! The project that most tests share: `shop --web --cluster`, with all generators.
//!
//! It links the libraries of the workspace, so only its own code is compiled. Those libraries have all
//! features: whether a manifest asks for enough of them is shown by the `release_check_` tests.

use std::{
    env,
    fs::{self, File},
    path::{Path, PathBuf},
    process::Command,
    sync::LazyLock,
};

use crate::new_project::{
    libraries::{Libraries, modified},
    project::{Folder, THRONG, root, succeeds, with_clippy},
    steps::{ALL_GENERATORS, follow_generators},
};

/// The program of the project.
pub(crate) static SHOP: LazyLock<PathBuf> = LazyLock::new(|| {
    let shop = Shop::lock();
    succeeds(&mut shop.cargo("build"));
    shop.folder.join("target/debug/shop")
});

/// Exclusive access to the files of the project, also among tests that run in separate processes.
pub(crate) struct Shop {
    pub(crate) folder: PathBuf,
    _lock: File,
}

impl Shop {
    pub(crate) fn lock() -> Shop {
        Shop::lock_project("shop", "--web --cluster", |project| {
            follow_generators(project, "", &ALL_GENERATORS)
        })
    }

    /// Generates the project, unless it is newer than the libraries, the command and the tests.
    pub(crate) fn lock_project(name: &str, options: &str, complete: fn(&Path)) -> Shop {
        static LIBRARIES: LazyLock<Libraries> = LazyLock::new(Libraries::of_workspace);
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("generated-{name}"));
        let lock = File::create(folder.with_extension("lock")).unwrap();
        lock.lock().unwrap();

        let inputs = [
            LIBRARIES.last_modified(),
            modified(Path::new(THRONG)),
            modified(&env::current_exe().unwrap()),
            modified(&root().join("docs/tutorial.md")),
        ];
        let stamp = folder.join("generated");
        if !stamp.exists() || inputs.iter().any(|input| *input >= modified(&stamp)) {
            generate(&folder, name, options, complete);
            LIBRARIES.link_into(&folder);
            File::create(stamp).unwrap();
        }
        Shop { folder, _lock: lock }
    }

    pub(crate) fn cargo(&self, words: &str) -> Command {
        let mut cargo = Command::new(env!("CARGO"));
        cargo.current_dir(&self.folder).args(words.split_whitespace());
        cargo.env("CARGO_TARGET_DIR", self.folder.join("target")).env("CARGO_INCREMENTAL", "0");
        // They would replace the flags that name the libraries.
        cargo.env_remove("RUSTFLAGS").env_remove("CARGO_ENCODED_RUSTFLAGS");
        with_clippy(cargo)
    }
}

/// The generators run outside of the checkout, where `cargo add` finds the workspace of Throng's crates.
fn generate(folder: &Path, name: &str, options: &str, complete: fn(&Path)) {
    let outside = Folder::with_project(&format!("{name} {options}"));
    let project = outside.0.join(name);
    complete(&project);
    // `git clean` would leave a nested repository in the target folder.
    let _ = fs::remove_dir_all(project.join(".git"));
    let _ = fs::remove_dir_all(folder);
    // Unlike `fs::rename`, this works across file systems.
    succeeds(Command::new("mv").arg(project).arg(folder));
}
