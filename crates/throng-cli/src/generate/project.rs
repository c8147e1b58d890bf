//! The project around the current folder.

use std::{
    fs,
    path::{Path, PathBuf},
};

use super::error::GenerateError;

/// Its folders are relative to `root`, and are empty or end with a slash.
#[derive(Debug)]
pub(super) struct ExistingProject {
    /// The folder of the Dockerfile and the lock file.
    pub(super) root: PathBuf,
    /// The package with the supervision tree.
    pub(super) package: String,
    pub(super) domain_folder: String,
    pub(super) web_folder: String,
}

impl ExistingProject {
    pub(super) fn around(folder: &Path) -> Result<ExistingProject, GenerateError> {
        let (folder, package) = folder
            .ancestors()
            .find(|folder| folder.join("Cargo.toml").exists())
            .and_then(|folder| Some((folder, package_name(folder)?)))
            .ok_or(GenerateError::NoPackage)?;
        let apps = folder.parent().filter(|parent| parent.ends_with("apps"));
        let workspace = apps.and_then(Path::parent).filter(|root| root.join("Cargo.toml").exists());
        let Some(root) = workspace.filter(|_| !folder.join("Cargo.lock").exists()) else {
            let root = folder.to_owned();
            return Ok(ExistingProject {
                root,
                package,
                domain_folder: String::new(),
                web_folder: String::new(),
            });
        };
        let domain = package.strip_suffix("-web").unwrap_or(&package);
        let web_folder = format!("apps/{domain}-web/");
        let root = root.to_owned();
        if root.join(&web_folder).join("src/endpoint.rs").exists() {
            let domain_folder = format!("apps/{domain}/");
            return Ok(ExistingProject { root, package: domain.to_owned(), domain_folder, web_folder });
        }
        // The package of the web side only adds to the `App` of the domain.
        let begins_app = |folder: &Path| has_text(&folder.join("src/lib.rs"), "App::new(");
        if !begins_app(folder) && begins_app(&root.join("apps").join(domain)) {
            let folder = format!("apps/{domain}/");
            let package = domain.to_owned();
            return Ok(ExistingProject { root, package, domain_folder: folder.clone(), web_folder: folder });
        }
        let folder = format!("apps/{}/", folder.file_name().unwrap_or_default().to_string_lossy());
        Ok(ExistingProject { root, package, domain_folder: folder.clone(), web_folder: folder })
    }

    /// Whether it is built on `App`. Up to release 0.1.4, only `throng new --app` was.
    pub(super) fn is_app(&self) -> bool {
        let has_feature = self.file_contains(&format!("{}Cargo.toml", self.domain_folder), "\"app\"");
        has_feature && self.file_contains(&self.in_domain("lib.rs"), "App<")
    }

    /// The first line of `lib.rs` that declares a public module. New modules are sorted in from there.
    pub(super) fn first_module(&self) -> String {
        let source = fs::read_to_string(self.root.join(self.in_domain("lib.rs"))).unwrap_or_default();
        let mut modules = source.lines().filter(|line| line.starts_with("pub mod ") && line.ends_with(';'));
        modules.next().unwrap_or("pub mod layout;").to_owned()
    }

    /// The first line of the manifest that lists features of `throng`, with these features.
    pub(super) fn throng_with_features(&self, wanted: &[&str]) -> Option<String> {
        let manifest = fs::read_to_string(self.root.join(&self.domain_folder).join("Cargo.toml")).ok()?;
        let line = manifest.lines().find(|line| line.starts_with("throng = {") && line.ends_with('}'))?;
        let (before, features) = line.split_once("features = [")?;
        let missing = wanted.iter().map(|name| format!("{name:?}")).filter(|name| !features.contains(name));
        Some(format!("{before}features = [{}{features}", String::from_iter(missing.map(|name| name + ", "))))
    }

    /// Whether a module of the domain has this text in its `mod.rs`.
    pub(super) fn has_module_with(&self, text: &str) -> bool {
        let folders = fs::read_dir(self.root.join(self.in_domain(""))).into_iter().flatten().flatten();
        folders.into_iter().any(|folder| has_text(&folder.path().join("mod.rs"), text))
    }

    /// Makes all edits of a file or none, and returns whether it made them.
    pub(super) fn edit(&self, path: &str, steps: &str) -> bool {
        let Ok(path) = self.root.join(path).canonicalize() else { return false };
        let edited = fs::read_to_string(&path).ok().and_then(|source| super::edits::apply(&source, steps));
        edited.is_some_and(|text| replace(&path, &text).is_ok())
    }

    /// Whether the web application is a package of its own.
    pub(super) fn is_split(&self) -> bool {
        self.domain_folder != self.web_folder
    }

    /// The path of a file among the modules of the domain.
    pub(super) fn in_domain(&self, file: &str) -> String {
        format!("{}src/{file}", self.domain_folder)
    }

    /// The same for the web application.
    pub(super) fn in_web(&self, file: &str) -> String {
        format!("{}src/{}{file}", self.web_folder, if self.is_split() || self.is_app() { "" } else { "web/" })
    }

    /// A broken link counts too.
    pub(super) fn has(&self, path: &str) -> bool {
        fs::symlink_metadata(self.root.join(path)).is_ok()
    }

    pub(super) fn file_contains(&self, path: &str, text: &str) -> bool {
        has_text(&self.root.join(path), text)
    }
}

fn has_text(file: &Path, text: &str) -> bool {
    fs::read_to_string(file).is_ok_and(|source| source.contains(text))
}

/// A full disk leaves the old text.
fn replace(path: &Path, text: &str) -> std::io::Result<()> {
    let permissions = fs::metadata(path)?.permissions();
    let partial = path.with_added_extension("partial");
    let written = fs::write(&partial, text).and_then(|()| fs::set_permissions(&partial, permissions));
    written.and_then(|()| fs::rename(&partial, path)).inspect_err(|_| drop(fs::remove_file(&partial)))
}

fn package_name(folder: &Path) -> Option<String> {
    let manifest: toml::Table = fs::read_to_string(folder.join("Cargo.toml")).ok()?.parse().ok()?;
    Some(manifest.get("package")?.get("name")?.as_str()?.to_owned())
}
