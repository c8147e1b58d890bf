//! Formats the lines of the log as `tracing_subscriber` does, and those of requests with less work.
//!
//! The general format styles and escapes each word, which costs a fifth of a small request.

use std::fmt::{self, Write};

use jiff::Timestamp;
use tracing::{
    Event, Subscriber,
    field::{Field, Visit},
};
use tracing_subscriber::{
    fmt::{
        FmtContext, FormatEvent, FormatFields, FormattedFields,
        format::{Format, Writer},
    },
    registry::LookupSpan,
};

/// The target of the line that an endpoint logs for each request.
pub(crate) const REQUESTS_TARGET: &str = "throng::http";
const MESSAGE: &str = "message";

#[derive(Default)]
pub(crate) struct LogFormat(Format);

struct FieldWriter<'a> {
    writer: Writer<'a>,
    result: fmt::Result,
}

impl<S, N> FormatEvent<S, N> for LogFormat
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        ctx: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        if event.metadata().target() != REQUESTS_TARGET || writer.has_ansi_escapes() {
            return self.0.format_event(ctx, writer, event);
        }
        write!(writer, "{:.6} {:>5} ", Timestamp::now(), event.metadata().level().as_str())?;
        if let Some(scope) = ctx.event_scope() {
            for span in scope.from_root() {
                writer.write_str(span.name())?;
                let extensions = span.extensions();
                if let Some(fields) =
                    extensions.get::<FormattedFields<N>>().filter(|fields| !fields.is_empty())
                {
                    write_all(&mut writer, &["{", fields, "}"])?;
                }
                writer.write_char(':')?;
            }
            writer.write_char(' ')?;
        }
        write_all(&mut writer, &[REQUESTS_TARGET, ":"])?;
        let mut fields = FieldWriter { writer, result: Ok(()) };
        event.record(&mut fields);
        fields.result?;
        fields.writer.write_char('\n')
    }
}

impl Visit for FieldWriter<'_> {
    fn record_str(&mut self, field: &Field, text: &str) {
        let needs_no_escape = |byte: u8| byte.is_ascii_graphic() && !b"\"\\".contains(&byte);
        if !text.bytes().all(needs_no_escape) {
            return self.record_debug(field, &text);
        }
        self.result = self.result.and(write_all(&mut self.writer, &[" ", field.name(), "=\"", text, "\""]));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let name: &[&str] = if field.name() == MESSAGE { &[" "] } else { &[" ", field.name(), "="] };
        self.result =
            self.result.and(write_all(&mut self.writer, name)).and(write!(self.writer, "{value:?}"));
    }
}

fn write_all(writer: &mut impl Write, texts: &[&str]) -> fmt::Result {
    texts.iter().try_for_each(|text| writer.write_str(text))
}
