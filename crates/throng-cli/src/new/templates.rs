//! The files of `templates/`, as a part of the command.

use minijinja::{AutoEscape, Environment, Error, UndefinedBehavior, Value, syntax::SyntaxConfig};

macro_rules! templates {
    ($($name:literal),* $(,)?) => { &[$(($name, include_str!(concat!("../../templates/", $name, ".j2")))),*] };
}

const ALL: &[(&str, &str)] = templates![
    "domain/build.rs",
    "domain/counter.rs",
    "domain/lib.rs",
    "domain/migration.sql",
    "domain/notes.rs",
    "domain/operations.rs",
    "domain/room.rs",
    "domain/settings.rs",
    "domain/tests/counter.rs",
    "domain/tests/notes.rs",
    "domain/tests/room.rs",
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
    "web/room.toml",
    "web/settings.rs",
];

pub(super) struct Templates(Environment<'static>);

impl Templates {
    pub(super) fn new() -> Result<Templates, Error> {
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

    pub(super) fn render(&self, name: &str, context: Value) -> Result<String, Error> {
        self.0.get_template(name)?.render(context)
    }
}
