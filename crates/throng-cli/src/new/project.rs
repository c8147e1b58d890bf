//! A project and its files (pure).

use std::collections::BTreeMap;

use minijinja::Value;

use super::{
    command::Parts, dependencies, error::NewError, lock, name::ProjectName, source::Source,
    surroundings::Services, templates::Templates,
};

#[derive(Debug)]
pub(super) struct Project {
    pub(super) name: ProjectName,
    pub(super) parts: Parts,
    pub(super) layout: Layout,
}

#[derive(Debug)]
pub(super) enum Layout {
    /// One package. `is_nested` says that it is in the folder of a workspace that it does not join.
    Package {
        source: Source,
        is_nested: bool,
    },
    Workspace {
        source: Source,
    },
    /// A further package of a workspace, which has the lock file and the release files.
    Service(Services),
}

/// What a package contains. Only a workspace has the web application in a package of its own.
#[derive(Clone, Copy, Debug)]
pub(super) struct Package {
    pub(super) has_domain: bool,
    pub(super) has_web: bool,
}

/// The variables of templates.
type Context = BTreeMap<&'static str, Value>;

/// A template, its path in the project, and whether this project has it.
type File = (&'static str, String, bool);

impl Project {
    /// The path and the text of each file.
    pub(super) fn files(&self) -> Result<Vec<(String, String)>, NewError> {
        let templates = Templates::new()?;
        let mut files = Vec::new();
        for (context, group) in self.groups() {
            for (template, path, _) in group.into_iter().filter(|(.., is_used)| *is_used) {
                files.push((path, templates.render(template, context.clone().into())?));
            }
        }
        files.extend(self.source().map(|_| ("Cargo.lock".to_owned(), lock::OF_THRONG.to_owned())));
        Ok(files)
    }

    /// `None` for a service, which uses the source of its workspace.
    pub(super) fn source(&self) -> Option<&Source> {
        match &self.layout {
            Layout::Package { source, .. } | Layout::Workspace { source } => Some(source),
            Layout::Service(_) => None,
        }
    }

    /// A cargo command for this project, such as `cargo run`.
    pub(super) fn cargo(&self, command: &str) -> String {
        match self.layout {
            Layout::Service(_) => format!("cargo {command} -p {}", self.name.as_str()),
            _ => format!("cargo {command}"),
        }
    }

    /// The files that share their variables.
    fn groups(&self) -> Vec<(Context, Vec<File>)> {
        if self.parts.app {
            return vec![(
                self.package_context(Package { has_domain: true, has_web: false }),
                self.app_files(),
            )];
        }
        let mut groups = vec![(self.context(), self.root_files())];
        for package in self.packages() {
            groups.push((self.package_context(package), self.package_files(package)));
        }
        groups
    }

    fn app_files(&self) -> Vec<File> {
        let name = self.name.as_str();
        let files = [
            ("app/README.md", "README.md"),
            ("package/manifest", "Cargo.toml"),
            ("app/package.json", "package.json"),
            ("project/gitignore", ".gitignore"),
            ("app/main.rs", "src/main.rs"),
            ("app/lib.rs", "src/lib.rs"),
            ("app/layout.rs", "src/layout.rs"),
            ("app/app.css", "assets/app.css"),
            ("web/assets/icon.svg", "assets/icon.svg"),
            ("app/Caddyfile", "deploy/Caddyfile"),
            ("project/service", &format!("deploy/{name}.service")),
            ("project/socket", &format!("deploy/{name}.socket")),
        ];
        files.map(|(template, path)| (template, path.to_owned(), true)).into()
    }

    fn is_split(&self) -> bool {
        self.parts.workspace && self.parts.web
    }

    fn packages(&self) -> Vec<Package> {
        if self.is_split() {
            vec![Package { has_domain: true, has_web: false }, Package { has_domain: false, has_web: true }]
        } else {
            vec![Package { has_domain: true, has_web: self.parts.web }]
        }
    }

    fn package_name(&self, has_domain: bool) -> String {
        format!("{}{}", self.name.as_str(), if has_domain { "" } else { "-web" })
    }

    /// The folder of a package, with its slash.
    fn folder(&self, has_domain: bool) -> String {
        if self.parts.workspace { format!("apps/{}/", self.package_name(has_domain)) } else { String::new() }
    }

    /// The folder of the web application's modules, with its slash.
    fn web_source(&self) -> String {
        if self.is_split() { self.folder(false) + "src/" } else { self.folder(true) + "src/web/" }
    }

    fn root_files(&self) -> Vec<File> {
        let name = self.name.as_str();
        let is_root = self.source().is_some();
        vec![
            ("project/README.md", "README.md".into(), true),
            ("project/manifest", "Cargo.toml".into(), self.parts.workspace),
            ("project/gitignore", ".gitignore".into(), is_root),
            ("project/Dockerfile", "Dockerfile".into(), is_root),
            ("project/dockerignore", ".dockerignore".into(), is_root),
            ("project/service", format!("deploy/{name}.service"), is_root),
            ("project/socket", format!("deploy/{name}.socket"), is_root && self.parts.web),
            ("project/kubernetes.yaml", "deploy/kubernetes.yaml".into(), is_root),
        ]
    }

    fn package_files(&self, Package { has_domain, has_web }: Package) -> Vec<File> {
        let at = |path: &str| self.folder(has_domain) + path;
        let in_web = |path: &str| self.web_source() + path;
        let (has_rooms, has_notes) = (has_domain && self.parts.cluster, has_domain && self.parts.database);
        vec![
            ("package/manifest", at("Cargo.toml"), true),
            ("package/main.rs", at("src/main.rs"), true),
            ("package/config/default.toml", at("config/default.toml"), true),
            ("package/config/dev.toml", at("config/dev.toml"), true),
            ("package/config/test.toml", at("config/test.toml"), true),
            ("package/config/prod.toml", at("config/prod.toml"), true),
            ("domain/lib.rs", at("src/lib.rs"), has_domain),
            ("domain/counter.rs", at("src/counter.rs"), has_domain),
            ("domain/operations.rs", at("src/operations.rs"), has_domain),
            ("domain/settings.rs", at("src/settings.rs"), has_domain),
            ("domain/tests/counter.rs", at("tests/counter.rs"), has_domain),
            ("domain/room.rs", at("src/room.rs"), has_rooms),
            ("domain/tests/room.rs", at("tests/room.rs"), has_rooms),
            ("domain/data.rs", at("src/data.rs"), has_rooms),
            ("domain/store.rs", at("src/store.rs"), has_rooms),
            ("domain/schema.lock", at("schema.lock"), has_rooms),
            ("domain/tests/schema.rs", at("tests/schema.rs"), has_rooms),
            ("domain/notes.rs", at("src/notes.rs"), has_notes),
            ("domain/tests/notes.rs", at("tests/notes.rs"), has_notes),
            ("domain/migration.sql", at("migrations/0001_create_notes.sql"), has_notes),
            ("domain/build.rs", at("build.rs"), has_notes),
            ("web/mod.rs", in_web(if has_domain { "mod.rs" } else { "lib.rs" }), has_web),
            ("web/channel.rs", in_web("channel.rs"), has_web),
            ("web/endpoint.rs", in_web("endpoint.rs"), has_web),
            ("web/monitoring.rs", in_web("monitoring.rs"), has_web),
            ("web/settings.rs", in_web("settings.rs"), has_web),
            ("web/channel_test.rs", at("tests/channel.rs"), has_web),
            ("web/room.toml", at("load/room.toml"), has_web),
            ("web/assets/index.html", at("assets/index.html"), has_web),
            ("web/assets/app.js", at("assets/app.js"), has_web),
            ("web/assets/app.css", at("assets/app.css"), has_web),
            ("web/assets/icon.svg", at("assets/icon.svg"), has_web),
        ]
    }

    fn context(&self) -> Context {
        let Parts { app, web, workspace, cluster, database } = self.parts;
        let split = self.is_split();
        let variable = self.name.identifier().to_uppercase();
        Context::from([
            ("name", self.name.as_str().into()),
            ("crate", self.name.identifier().into()),
            ("dns_name", self.name.dns().into()),
            ("user", self.name.user().into()),
            ("program", self.package_name(!split).into()),
            ("prefix", format!("{variable}__").into()),
            ("web_prefix", format!("{variable}{}WEB__", if split { "_" } else { "__" }).into()),
            ("domain_folder", self.folder(true).into()),
            ("web_folder", self.folder(!split).into()),
            ("web_source", self.web_source().into()),
            ("run", self.cargo("run").into()),
            ("test", self.cargo("test").into()),
            ("rust", env!("CARGO_PKG_RUST_VERSION").into()),
            ("shared_dependencies", self.source().map(dependencies::of_workspace).unwrap_or_default().into()),
            ("web", (web || app).into()),
            ("workspace", workspace.into()),
            ("cluster", cluster.into()),
            ("database", database.into()),
            ("voters", (app || cluster && !database).into()),
            ("split", split.into()),
            ("service", self.source().is_none().into()),
        ])
    }

    fn package_context(&self, package: Package) -> Context {
        let inherits = self.parts.workspace
            || matches!(&self.layout, Layout::Service(services) if services.has_package_keys);
        let mut context = self.context();
        context.extend([
            ("package", self.package_name(package.has_domain).into()),
            ("has_domain", package.has_domain.into()),
            ("has_web", package.has_web.into()),
            ("domain", if package.has_domain { "crate".into() } else { self.name.identifier().into() }),
            ("dependencies", dependencies::of_package(self, package).into()),
            ("dev_dependencies", dependencies::of_tests(self, package).into()),
            ("inherits", inherits.into()),
            ("nested", matches!(self.layout, Layout::Package { is_nested: true, .. }).into()),
        ]);
        context
    }
}
