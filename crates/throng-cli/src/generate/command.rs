//! The arguments of `throng generate`.

use clap::{Args, Subcommand};

pub(crate) const EXAMPLES: &str = "\
Examples:
  throng generate accounts
  throng generate record task title notes:text done:bool due:date:optional
  throng generate record article title slug:unique status:enum:draft,published --public
  throng generate record comment body:text article:references
  throng generate record note title body:text --json
  throng generate durable cart
  throng generate job SendReceipt
  throng generate live open-orders";

#[derive(Debug, Subcommand)]
pub(crate) enum Generator {
    /// Adds sign-up, login, logout and a password reset.
    Accounts,
    /// Adds a stored record, with live pages to list, show and edit, or with a JSON API.
    Record(RecordArgs),
    /// Adds a durable process: state for each key, which is saved before each reply.
    Durable(NameArgs),
    /// Adds a job: background work that is retried.
    Job(NameArgs),
    /// Adds a workflow: a job of several saved steps.
    Workflow(NameArgs),
    /// Adds a live view: an interactive page.
    Live(NameArgs),
}

#[derive(Debug, Args)]
pub(crate) struct NameArgs {
    /// Its name, in any style: `SendMail`, `send_mail`, `send-mail` or `send mail`.
    #[arg(required = true)]
    name: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct RecordArgs {
    /// Its name in the singular, as one word: `line-item` or `LineItem`.
    name: String,
    /// Its fields, as NAME or NAME:TYPE, and then `:optional` or `:unique`.
    ///
    /// The types are string (the default), text, integer, float, decimal, bool, date, datetime,
    /// `enum:one,other`, and `references` for the record of the field's name or `references:RECORD`.
    #[arg(required = true)]
    fields: Vec<String>,
    /// Lets everyone read these records. Otherwise, with accounts, users see only their own.
    #[arg(long)]
    public: bool,
    /// Makes a JSON API for a front end of your own, with OpenAPI and live lists, instead of pages.
    #[arg(long)]
    json: bool,
}

impl Generator {
    pub(super) fn fields(&self) -> &[String] {
        match self {
            Self::Record(args) => &args.fields,
            _ => &[],
        }
    }

    pub(super) fn is_public(&self) -> bool {
        matches!(self, Self::Record(args) if args.public)
    }

    pub(crate) fn is_json(&self) -> bool {
        matches!(self, Self::Record(args) if args.json)
    }

    pub(super) fn kind(&self) -> &'static str {
        match self {
            Self::Accounts => "accounts",
            Self::Record(_) => "record",
            Self::Durable(_) => "durable",
            Self::Job(_) => "job",
            Self::Workflow(_) => "workflow",
            Self::Live(_) => "live",
        }
    }

    pub(super) fn typed_name(&self) -> String {
        match self {
            Self::Accounts => "accounts".to_owned(),
            Self::Record(args) => args.name.clone(),
            Self::Durable(args) | Self::Job(args) | Self::Workflow(args) | Self::Live(args) => {
                args.name.join(" ")
            }
        }
    }

    pub(super) fn needs_store(&self) -> bool {
        !matches!(self, Self::Live(_))
    }

    pub(super) fn needs_worker(&self) -> bool {
        matches!(self, Self::Accounts | Self::Job(_) | Self::Workflow(_))
    }

    pub(super) fn needs_web(&self) -> bool {
        matches!(self, Self::Accounts | Self::Live(_) | Self::Record(_))
    }
}
