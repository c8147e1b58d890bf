//! Exit reasons.

use std::{
    any::Any,
    backtrace::Backtrace,
    error::Error,
    fmt,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
};

/// An exit reason: why a process ended, or is asked to end.
///
/// Two distinctions are independent: a link ends a process that does not trap exits for [everything but
/// `Normal`](Exit::kills_linked); a transient child is restarted, and a crash is reported, for everything
/// that is [not clean](Exit::is_clean).
///
/// Every type that implements [`std::error::Error`] converts into one, so `?` in a handler ends the process
/// and keeps the cause. Convert a boxed error with [`Exit::boxed`], text with [`Exit::other`].
///
/// ```
/// # use throng_runtime::Exit;
/// fn parse(text: &str) -> Result<u8, Exit> {
///     match text {
///         "" => Err(Exit::other("there is nothing")),
///         text => Ok(text.parse()?),
///     }
/// }
/// assert!(matches!(parse("many"), Err(Exit::Error(cause)) if cause.is::<std::num::ParseIntError>()));
/// assert_eq!(parse("").unwrap_err().to_string(), "there is nothing");
///
/// assert!(Exit::Shutdown.is_clean()); // no crash, and nothing for a transient child to be restarted for
/// assert!(Exit::Shutdown.kills_linked()); // but who is linked goes as well
/// ```
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub enum Exit {
    /// It finished.
    #[default]
    Normal,
    /// It was asked to shut down.
    Shutdown,
    /// As `Shutdown`, with an explanation.
    ShutdownWith(Arc<str>),
    /// As a request: end immediately; cannot be trapped. As a reason received over a link it is an ordinary
    /// one.
    Kill,
    /// It was killed by a `Kill` request.
    Killed,
    /// There was no such process.
    NoProcess,
    /// The connection to its node was lost. It may still run.
    NoConnection,
    /// It gave up after a timeout.
    Timeout,
    /// Its code panicked.
    Panic(Arc<Panic>),
    /// Its code returned an error.
    Error(Arc<dyn Error + Send + Sync>),
    /// Any other reason, as text.
    Other(Arc<str>),
}

impl Exit {
    /// A failure, described as text.
    pub fn other(words: impl Into<Arc<str>>) -> Self {
        Self::Other(words.into())
    }

    /// A shutdown, with an explanation.
    pub fn shutdown_with(words: impl Into<Arc<str>>) -> Self {
        Self::ShutdownWith(words.into())
    }

    /// A failure from a boxed error, such as those of `anyhow`: `work().map_err(Exit::boxed)?`.
    ///
    /// ```
    /// # use throng_runtime::Exit;
    /// let error: Box<dyn std::error::Error + Send + Sync> = "out of paper".into();
    /// assert_eq!(Exit::boxed(error).to_string(), "error: out of paper");
    /// ```
    pub fn boxed(error: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
        Self::Error(error.into().into())
    }

    /// Whether the process ended without a failure: a transient child is not restarted, and no crash is
    /// reported.
    pub fn is_clean(&self) -> bool {
        matches!(self, Self::Normal | Self::Shutdown | Self::ShutdownWith(_))
    }

    /// Whether it ends a linked process that does not trap exits. `Shutdown` does.
    pub fn kills_linked(&self) -> bool {
        !matches!(self, Self::Normal)
    }

    /// Whether both are the same: the same text, or the same error or panic value (not an equal one).
    pub fn is_same(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::ShutdownWith(a), Self::ShutdownWith(b)) | (Self::Other(a), Self::Other(b)) => a == b,
            (Self::Panic(a), Self::Panic(b)) => Arc::ptr_eq(a, b),
            (Self::Error(a), Self::Error(b)) => Arc::ptr_eq(a, b),
            _ => std::mem::discriminant(self) == std::mem::discriminant(other),
        }
    }

    pub(crate) fn from_panic(payload: Box<dyn Any + Send>) -> Self {
        let place = crate::observe::panic_hook::take_location(&*payload);
        let (location, backtrace) = place.map_or((None, None), |place| (place.location, place.backtrace));
        let panic = Panic { message: message_of(&*payload), location, backtrace };
        // The payload's destructor may panic in turn; that second payload is leaked.
        if let Err(another) = catch_unwind(AssertUnwindSafe(|| drop(payload))) {
            std::mem::forget(another);
        }
        Self::Panic(Arc::new(panic))
    }
}

/// An error that `?` converts into an [`Exit`]: every type that implements [`Error`] and is `Send + Sync +
/// 'static`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not converted into an exit reason automatically",
    label = "not an `Error + Send + Sync` itself: write `.map_err(Exit::boxed)?`, or `.map_err(|error| Exit::other(error.to_string()))?`",
    note = "every type that implements `std::error::Error` and is `Send + Sync + 'static` is converted"
)]
pub trait ExitError: Error + Send + Sync + 'static {}

#[diagnostic::do_not_recommend]
impl<E: Error + Send + Sync + 'static> ExitError for E {}

/// An exit reason, or an error that converts into one. Needed because other crates cannot implement
/// `From<Exit>` beside `From<E: Error>`.
#[doc(hidden)]
pub trait IntoExitReason {
    fn into_exit_reason(self) -> Exit;
}

impl IntoExitReason for Exit {
    fn into_exit_reason(self) -> Exit {
        self
    }
}

impl<E: ExitError> IntoExitReason for E {
    fn into_exit_reason(self) -> Exit {
        self.into()
    }
}

impl<E: ExitError> From<E> for Exit {
    fn from(error: E) -> Self {
        Self::Error(Arc::new(error))
    }
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Normal => f.write_str("normal"),
            Self::Shutdown => f.write_str("shutdown"),
            Self::ShutdownWith(why) => write!(f, "shutdown ({why})"),
            Self::Kill => f.write_str("kill"),
            Self::Killed => f.write_str("killed"),
            Self::NoProcess => f.write_str("no such process"),
            Self::NoConnection => f.write_str("no connection to its node"),
            Self::Timeout => f.write_str("timeout"),
            Self::Panic(panic) => panic.fmt(f),
            // A panic in an error's `Display` must not end the process that reports it.
            Self::Error(error) => catch_unwind(AssertUnwindSafe(|| write_error(&**error, f)))
                .unwrap_or_else(|_| f.write_str("(the error's Display panicked)")),
            Self::Other(why) => f.write_str(why),
        }
    }
}

/// A panic that ended a process.
#[derive(Debug)]
pub struct Panic {
    message: String,
    location: Option<String>,
    pub(crate) backtrace: Option<Arc<Backtrace>>,
}

impl Panic {
    /// A panic that was reported by another program.
    pub fn new(message: impl Into<String>, location: Option<String>) -> Panic {
        Panic { message: message.into(), location, backtrace: None }
    }

    /// The panic message.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// The location, as `file:line:column`, if it is known.
    pub fn location(&self) -> Option<&str> {
        self.location.as_deref()
    }

    /// The backtrace, if `RUST_BACKTRACE` enables it.
    pub fn backtrace(&self) -> Option<&Backtrace> {
        self.backtrace.as_deref()
    }
}

impl fmt::Display for Panic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.location {
            Some(location) => write!(f, "panic at {location}: {}", self.message),
            None => write!(f, "panic: {}", self.message),
        }
    }
}

/// Writes an error with its sources. Some libraries end a message with its source, which is not repeated.
fn write_error(error: &dyn Error, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let mut previous = format!(": {error}");
    write!(f, "error{previous}")?;
    let mut source = error.source();
    while let Some(cause) = source {
        let text = format!(": {cause}");
        // An equal text is written, so that a writer's limit ends an endless chain.
        if text == previous || !previous.ends_with(&text) {
            f.write_str(&text)?;
        }
        previous = text;
        source = cause.source();
    }
    Ok(())
}

fn message_of(payload: &(dyn Any + Send)) -> String {
    match (payload.downcast_ref::<&str>(), payload.downcast_ref::<String>()) {
        (Some(words), _) => (*words).to_owned(),
        (_, Some(words)) => words.clone(),
        _ => "(non-string panic payload)".to_owned(),
    }
}

/// The return types of a raw process: `()`, an exit reason, or a result.
pub trait IntoExit {
    /// Converts it into an exit reason.
    fn into_exit(self) -> Exit;
}

impl IntoExit for () {
    fn into_exit(self) -> Exit {
        Exit::Normal
    }
}

impl IntoExit for std::convert::Infallible {
    fn into_exit(self) -> Exit {
        match self {}
    }
}

impl IntoExit for Exit {
    fn into_exit(self) -> Exit {
        self
    }
}

impl IntoExit for Result<(), Exit> {
    fn into_exit(self) -> Exit {
        self.err().unwrap_or_default()
    }
}
