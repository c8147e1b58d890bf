//! The files of `templates/`, as a part of the command.
//!
//! The templates follow these decisions:
//!
//! - They are formatted correctly for project names of every allowed length, so the command needs no rustfmt.
//! - Their types are not named after the project, so no project name collides with a type.
//! - All projects have one skeleton, on `App`. An option only adds files, and lines to the skeleton's files.
//! - Only a project with a store has a lock file of types. The others have no type that outlives a program.
//! - The page logs in with a signed token, although it has no accounts. Users copy this code, so it has to
//!   show where their login belongs.
//! - A restart on one machine does not overlap the old and the new program. Only one program can open a
//!   store, a node's name is unique, and `SO_REUSEPORT` loses queued connections.

use minijinja::{AutoEscape, Environment, Error, UndefinedBehavior, Value, syntax::SyntaxConfig};

macro_rules! templates {
    ($($name:literal),* $(,)?) => { &[$(($name, include_str!(concat!("../../templates/", $name, ".j2")))),*] };
}

const ALL: &[(&str, &str)] = templates![
    "app/app.css",
    "app/layout.rs",
    "app/package.json",
    "domain/build.rs",
    "domain/counter.rs",
    "domain/migration.sql",
    "domain/notes.rs",
    "domain/room.rs",
    "domain/schema.lock",
    "generate/accounts/mails.rs",
    "generate/accounts/mod.rs",
    "generate/accounts/pages.rs",
    "generate/app/durable.rs",
    "generate/app/steps.txt",
    "generate/durable.rs",
    "generate/job.rs",
    "generate/json/mod.rs",
    "generate/json/routes.rs",
    "generate/json/tests.rs",
    "generate/layout.rs",
    "generate/live.rs",
    "generate/move_accounts.txt",
    "generate/pages.css",
    "generate/record/edit.rs",
    "generate/record/list.rs",
    "generate/record/mod.rs",
    "generate/record/show.rs",
    "generate/record/tests.rs",
    "generate/shared/rules.rs",
    "generate/shared/struct.rs",
    "generate/steps.txt",
    "generate/workflow.rs",
    "package/config/default.toml",
    "package/config/dev.toml",
    "package/config/prod.toml",
    "package/config/test.toml",
    "package/lib.rs",
    "package/main.rs",
    "package/manifest",
    "project/AGENTS.md",
    "project/Caddyfile",
    "project/Dockerfile",
    "project/README.md",
    "project/ci.yml",
    "project/containers.yaml",
    "project/dockerignore",
    "project/gitignore",
    "project/kubernetes.yaml",
    "project/manifest",
    "project/profiles",
    "project/service",
    "project/socket",
    "web/assets/app.css",
    "web/assets/app.js",
    "web/assets/icon.svg",
    "web/assets/index.html",
    "web/channel.rs",
    "web/mod.rs",
    "web/room.toml",
    "web/tests.rs",
];

pub(crate) struct Templates(Environment<'static>);

impl Templates {
    pub(crate) fn new() -> Result<Templates, Error> {
        let mut environment = Environment::new();
        environment
            .set_syntax(SyntaxConfig::builder().trim_blocks(true).keep_trailing_newline(true).build()?);
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        // A valid name needs no escape in any of the formats.
        environment.set_auto_escape_callback(|_| AutoEscape::None);
        for (name, text) in ALL {
            environment.add_template(name, text)?;
        }
        Ok(Templates(environment))
    }

    /// The name and the text of each template.
    pub(crate) fn sources() -> impl Iterator<Item = (&'static str, &'static str)> {
        ALL.iter().copied()
    }

    pub(crate) fn render(&self, name: &str, context: Value) -> Result<String, Error> {
        self.0.get_template(name)?.render(context)
    }
}
