//! `throng generate`: adds files of `templates/generate/` to a project.
//!
//! It edits an existing file only if it finds each place there exactly once. Otherwise it prints the edits.

mod command;
mod edits;
mod error;
mod fields;
mod name;
mod project;
mod record;

use std::{collections::BTreeMap, path::Path, process::Command};

use minijinja::Value;

pub(crate) use self::command::{EXAMPLES, Generator};
use self::{error::GenerateError, name::PartName, project::ExistingProject, record::Record};
use crate::new::{NewError, Templates, write_files};

/// Routes of the endpoint and of the accounts. A second route at a path would stop the program's start.
const TAKEN_PATHS: &str = "/account /forgot-password /live /log-in /log-out /metrics /password /session /sign-up /socket /socket-token";

/// Writes all new files or none, and returns the next steps.
pub(crate) fn run(generator: &Generator, folder: &Path) -> Result<String, GenerateError> {
    let name = PartName::parse(&generator.typed_name())?;
    let part = Part { generator, name, project: ExistingProject::around(folder)? };
    let fields = fields::parse(generator.fields())?;
    part.check_project()?;
    part.check_name()?;

    let templates = Templates::new().map_err(NewError::from)?;
    let record = Record {
        name: &part.name,
        fields: &fields,
        project: &part.project,
        is_public: generator.is_public(),
        is_json: generator.is_json(),
    };
    let context = part.context(record.variables()?);
    let render = |template: &str| templates.render(template, context.clone()).map_err(NewError::from);
    let mut files = Vec::new();
    let mut report = format!("Created in {:?}:\n\n", part.project.root);
    for (template, path) in part.files() {
        part.check_free(&path)?;
        report += &format!("  {path}\n");
        files.push((path, render(&template)?));
    }
    let steps = render(part.steps_template())?;
    write_files(&part.project.root, &files)?;
    if let Generator::Record(_) = generator {
        // Its line breaks depend on the fields. Without rustfmt, the code is only less tidy.
        let root = part.project.root.join(part.module_path()).join("mod.rs");
        let _ = Command::new("rustfmt").args(["--edition", "2024"]).arg(root).output();
    }
    let (edits, rest) = steps.split_at(steps.find("Then run:").unwrap_or_default());
    Ok(format!("{report}\n{}{rest}", make_edits(&part.project, edits)))
}

/// Edits the file of each paragraph, and reports what was done and what is left.
fn make_edits(project: &ExistingProject, edits: &str) -> String {
    let (mut made, mut left) = (String::new(), String::new());
    for (path, steps) in edits.trim().split("\n\n").filter_map(|paragraph| paragraph.split_once('\n')) {
        let list = if project.edit(path, steps) { &mut made } else { &mut left };
        list.push_str(&format!("{path}\n{steps}\n\n"));
    }
    if !made.is_empty() {
        made.insert_str(0, "Edited:\n\n");
    }
    if !left.is_empty() {
        left.insert_str(0, "These files have another form, or cannot be written. Edit them by hand:\n\n");
    }
    made + &left
}

/// What is added to which project.
struct Part<'a> {
    generator: &'a Generator,
    name: PartName,
    project: ExistingProject,
}

impl Part<'_> {
    fn check_project(&self) -> Result<(), GenerateError> {
        if self.project.is_app() {
            return self.check_app();
        }
        if let Generator::Record(_) = self.generator {
            return Err(GenerateError::NoApp);
        }
        let data = self.project.in_domain("data.rs");
        if self.generator.needs_store() && !self.project.has(&data) {
            return Err(GenerateError::NoStore(data));
        }
        let endpoint = self.project.in_web("endpoint.rs");
        if self.generator.needs_web() && !self.project.has(&endpoint) {
            return Err(GenerateError::NoWeb(endpoint));
        }
        Ok(())
    }

    fn check_app(&self) -> Result<(), GenerateError> {
        let has_line = |line| self.project.file_contains(&self.project.in_domain("lib.rs"), line);
        if self.generator.needs_store() && has_line(".without_store()") {
            return Err(GenerateError::WithoutStore);
        }
        if self.generator.needs_web() && has_line(".without_listener()") {
            return Err(GenerateError::WithoutListener);
        }
        Ok(())
    }

    fn check_name(&self) -> Result<(), GenerateError> {
        let Part { generator, name, project } = self;
        self.check_free(&self.module_path())?;
        self.check_free(&(self.module_path() + ".rs"))?;
        let refuse = |why| Err(GenerateError::Name { name: generator.typed_name(), why });
        let is_stored = matches!(generator, Generator::Durable(_) | Generator::Record(_));
        if is_stored && project.is_app() && name.plural() == "accounts" {
            return refuse("the accounts of users are stored under it");
        }
        let is_record = matches!(generator, Generator::Record(_));
        if self.is_name_used_in(&self.template()) || (is_record && self.is_name_used_in("generate/shared/")) {
            return refuse("the new file uses another type of this name");
        }
        match generator {
            Generator::Live(_) | Generator::Record(_) if self.is_path_taken() => {
                refuse("another page, the endpoint or the accounts use its path")
            }
            Generator::Live(_)
                if project.is_split() && name.module() == project.package.replace('-', "_") =>
            {
                refuse("its module would hide the crate of this name")
            }
            Generator::Record(_) if ["references", "values"].contains(&&*name.plural()) => {
                refuse("its table would have the name of a keyword of SQL")
            }
            Generator::Durable(_) if name.plural() == "jobs" => refuse("`app.jobs` is for enqueuing jobs"),
            Generator::Accounts if self.moves_accounts() => Ok(()),
            Generator::Accounts | Generator::Durable(_) | Generator::Record(_)
                if project
                    .file_contains(&project.in_domain("lib.rs"), &format!("pub {}: ", name.plural())) =>
            {
                Err(GenerateError::FieldExists(name.plural()))
            }
            _ => Ok(()),
        }
    }

    /// Whether one of the templates whose names begin so has an identifier like the new type.
    fn is_name_used_in(&self, templates: &str) -> bool {
        let mut sources = Templates::sources().filter(|(template, _)| template.starts_with(templates));
        sources.any(|(_, source)| has_identifier(source, &self.name.type_name()))
    }

    /// The name of its page.
    fn page(&self) -> PartName {
        match self.generator {
            Generator::Record(_) => self.name.in_plural(),
            _ => self.name.clone(),
        }
    }

    /// The path of its page, or of its API.
    fn path(&self) -> String {
        format!("{}{}", if self.generator.is_json() { "/api" } else { "" }, self.page().path())
    }

    fn is_path_taken(&self) -> bool {
        let path = self.path();
        let is_in = |file| self.project.file_contains(&self.project.in_domain(file), &format!("\"{path}\""));
        let is_in_app = path == "/assets" || is_in("lib.rs") || is_in("layout.rs") || is_in("web/mod.rs");
        TAKEN_PATHS.split(' ').any(|taken| taken == path) || (self.project.is_app() && is_in_app)
    }

    /// Whether the project has had the generated accounts of release 0.1.4, and so has their lines.
    fn moves_accounts(&self) -> bool {
        let has_module = self.project.file_contains(&self.project.in_domain("lib.rs"), "mod accounts;");
        matches!(self.generator, Generator::Accounts) && has_module
    }

    fn check_free(&self, path: &str) -> Result<(), GenerateError> {
        if self.project.has(path) { Err(GenerateError::Exists(path.to_owned())) } else { Ok(()) }
    }

    /// Each template with its path in the project.
    fn files(&self) -> Vec<(String, String)> {
        let mut files = Vec::new();
        if let Generator::Accounts | Generator::Record(_) = self.generator {
            let folder = self.template_folder();
            for (template, _) in Templates::sources() {
                if let Some(file) = template.strip_prefix(&folder) {
                    files.push((template.to_owned(), self.module_path() + file));
                }
            }
        } else {
            files.push((self.template(), self.module_path() + ".rs"));
        }
        if self.adds_layout() && self.project.is_app() {
            let folder = &self.project.domain_folder;
            files.push(("app/layout.rs".into(), self.project.in_domain("layout.rs")));
            files.push(("app/package.json".into(), format!("{folder}package.json")));
            files.push(("app/app.css".into(), format!("{folder}assets/app.css")));
            files.push(("web/assets/icon.svg".into(), format!("{folder}assets/icon.svg")));
        } else if self.adds_layout() {
            files.push(("generate/layout.rs".into(), self.project.in_web("layout.rs")));
            files.push(("generate/pages.css".into(), format!("{}assets/pages.css", self.project.web_folder)));
        }
        files
    }

    /// For the generators that write several files.
    fn template_folder(&self) -> String {
        format!("generate/{}", if self.generator.is_json() { "json" } else { self.generator.kind() })
    }

    fn template(&self) -> String {
        match self.generator {
            Generator::Record(_) => self.template_folder() + "/mod.rs",
            Generator::Durable(_) if self.project.is_app() => "generate/app/durable.rs".into(),
            _ => format!("generate/{}.rs", self.generator.kind()),
        }
    }

    fn steps_template(&self) -> &'static str {
        if self.moves_accounts() {
            "generate/move_accounts.txt"
        } else if self.project.is_app() {
            "generate/app/steps.txt"
        } else {
            "generate/steps.txt"
        }
    }

    /// Without `.rs`.
    fn module_path(&self) -> String {
        match self.generator {
            Generator::Live(_) => self.project.in_web(&self.name.module()),
            _ => self.project.in_domain(&self.name.module()),
        }
    }

    /// Whether this is the first part that needs live views.
    fn adds_layout(&self) -> bool {
        let project = &self.project;
        let has_views = project.has(&project.in_web("layout.rs"))
            || project.file_contains(&project.in_web("endpoint.rs"), "Live::builder")
            || project.file_contains(&project.in_domain("lib.rs"), ".pages(");
        self.generator.needs_web() && !self.generator.is_json() && !has_views
    }

    fn context(&self, mut variables: BTreeMap<&'static str, Value>) -> Value {
        let Part { generator, name, project } = self;
        let is_split = project.is_split();
        let crate_name = project.package.replace('-', "_");
        let has_worker = project.file_contains(&project.in_domain("data.rs"), "Worker::new");
        let cargo_add = |suffix: &str| match project.domain_folder.as_str() {
            "" => "cargo add".to_owned(),
            _ => format!("cargo add -p {}{suffix}", project.package),
        };
        let has_in = |file, text| project.file_contains(&project.in_domain(file), text);
        let last_setting = if has_in("lib.rs", ".pages(") { ".pages(" } else { ".settings::<" };
        let enqueues = matches!(generator, Generator::Job(_) | Generator::Workflow(_));
        let record_features: &[_] = if generator.is_json() { &["api", "mirror"] } else { &["mirror"] };
        // The pages of a record `Event` have a type `Event` of their own.
        let (record, import) = match self.is_name_used_in(&format!("{}/", self.template_folder())) {
            true => ("Record".to_owned(), format!("{} as Record", name.type_name())),
            false => (name.type_name(), name.type_name()),
        };
        variables.extend(BTreeMap::<_, Value>::from([
            ("record", record.into()),
            ("imported", import.into()),
            ("name", project.package.as_str().into()),
            ("first_module", project.first_module().into()),
            ("last_setting", last_setting.into()),
            ("adds_jobs", (enqueues && !has_in("lib.rs", "pub jobs: ")).into()),
            ("lacks_listener", has_in("main.rs", ".without_listener()").into()),
            ("has_home", false.into()),
            ("has_room", false.into()),
            ("kind", generator.kind().into()),
            ("module", name.module().into()),
            ("type", name.type_name().into()),
            ("title", self.page().title().into()),
            ("path", self.path().into()),
            ("noun", name.title().to_lowercase().into()),
            ("app", project.is_app().into()),
            ("adds_mirror", (!has_in("lib.rs", "pub mirror: ")).into()),
            ("throng_with_accounts", project.throng_with_features(&["accounts"]).unwrap_or_default().into()),
            ("throng_for_record", project.throng_with_features(record_features).unwrap_or_default().into()),
            ("json", generator.is_json().into()),
            ("adds_api", (!project.has_module_with(".api(")).into()),
            ("plural", name.plural().into()),
            ("crate", crate_name.as_str().into()),
            ("domain", if is_split { crate_name.as_str() } else { "crate" }.into()),
            ("domain_folder", project.domain_folder.as_str().into()),
            ("web_folder", project.web_folder.as_str().into()),
            ("web_source", project.in_web("").into()),
            ("web_root", project.in_web(if is_split { "lib.rs" } else { "mod.rs" }).into()),
            ("assets", if is_split { "../assets" } else { "../../assets" }.into()),
            ("add_to_domain", cargo_add("").into()),
            ("add_to_web", cargo_add(if is_split { "-web" } else { "" }).into()),
            ("adds_worker", (generator.needs_worker() && !has_worker).into()),
            ("adds_layout", self.adds_layout().into()),
            ("serves_store", project.file_contains(&project.in_web("endpoint.rs"), "pub store: ").into()),
            ("imports_live_view", project.file_contains(&project.in_web("endpoint.rs"), "LiveView").into()),
        ]));
        variables.into()
    }
}

/// Whether Rust code has this identifier outside of its comments and strings.
fn has_identifier(source: &str, identifier: &str) -> bool {
    let lines = source.lines().filter(|line| !line.trim_start().starts_with("//"));
    let code = lines.flat_map(|line| line.split('"').step_by(2));
    code.flat_map(|code| code.split(|letter: char| !letter.is_alphanumeric())).any(|word| word == identifier)
}
