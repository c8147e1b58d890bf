//! The files of `templates/`, as a part of the command.
//!
//! The templates follow these decisions:
//!
//! - They are formatted correctly for project names of every allowed length, so the command needs no rustfmt.
//! - Their types are not named after the project, so no project name collides with a type.
//! - Settings are checked while they are loaded. So `check-config` and the start cannot disagree, and both
//!   list all mistakes at once.
//! - A cluster in development has one voter. The first `cargo run` has to work alone, and a store is created
//!   only when all its voters run.
//! - Further shards are of the home's kind, so that a project compiles only one back end. A voter keeps
//!   them within its own folder, so that a restore moves all shards away together.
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
    "app/Caddyfile",
    "app/README.md",
    "app/app.css",
    "app/layout.rs",
    "app/lib.rs",
    "app/main.rs",
    "app/package.json",
    "domain/build.rs",
    "domain/counter.rs",
    "domain/data.rs",
    "domain/lib.rs",
    "domain/migration.sql",
    "domain/notes.rs",
    "domain/operations.rs",
    "domain/room.rs",
    "domain/schema.lock",
    "domain/settings.rs",
    "domain/store.rs",
    "domain/tests/counter.rs",
    "domain/tests/notes.rs",
    "domain/tests/room.rs",
    "domain/tests/schema.rs",
    "generate/accounts/account.rs",
    "generate/accounts/attempts.rs",
    "generate/accounts/auth.rs",
    "generate/accounts/mail.rs",
    "generate/accounts/mailer.rs",
    "generate/accounts/mod.rs",
    "generate/accounts/pages.rs",
    "generate/accounts/parts.rs",
    "generate/accounts/password.rs",
    "generate/accounts/routes.rs",
    "generate/accounts/smtp.rs",
    "generate/accounts/tests/links.rs",
    "generate/accounts/tests/logins.rs",
    "generate/accounts/tests/mails.rs",
    "generate/accounts/tests/mod.rs",
    "generate/accounts/token.rs",
    "generate/app/durable.rs",
    "generate/app/steps.txt",
    "generate/durable.rs",
    "generate/job.rs",
    "generate/layout.rs",
    "generate/live.rs",
    "generate/pages.css",
    "generate/record/edit.rs",
    "generate/record/list.rs",
    "generate/record/mod.rs",
    "generate/record/show.rs",
    "generate/record/tests.rs",
    "generate/steps.txt",
    "generate/workflow.rs",
    "package/config/default.toml",
    "package/config/dev.toml",
    "package/config/prod.toml",
    "package/config/test.toml",
    "package/main.rs",
    "package/manifest",
    "project/Dockerfile",
    "project/README.md",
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
    "web/channel_test.rs",
    "web/endpoint.rs",
    "web/mod.rs",
    "web/monitoring.rs",
    "web/room.toml",
    "web/settings.rs",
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
