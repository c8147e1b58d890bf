//! Sends mails through a mail server, with lettre.

use std::time::Duration;

use lettre::message::{Mailbox, SinglePart};
use lettre::transport::smtp::{self, authentication::Credentials, extension::ClientId};
use lettre::{AsyncSmtpTransport, AsyncTransport, Message, Tokio1Executor};
use percent_encoding::percent_decode_str;
use throng::jobs::{JobError, JobResult};
use tokio::time::timeout;

use super::{Mail, token};

/// lettre's own timeout covers only the connect.
const SEND_TIMEOUT: Duration = Duration::from_secs(45);
const HEADER_LETTERS_MAX: usize = 250;
/// Errors never repeat the URL, which has a password.
const FORM: &str = "expected smtp://user:password@host?from=shop@example.com";

type Transport = AsyncSmtpTransport<Tokio1Executor>;

/// Each mail has its own connection, because servers close idle ones.
#[derive(Clone)]
pub(super) struct Smtp {
    transport: Transport,
    from: Mailbox,
}

impl Smtp {
    pub(super) fn new(url: &str) -> Result<Smtp, String> {
        let (scheme, rest) = url.trim().split_once("://").ok_or(FORM)?;
        let (rest, from) = rest.rsplit_once("?from=").ok_or(FORM)?;
        let from: Mailbox = decode(from).parse().map_err(|_| "`from` is no address")?;
        // Users and passwords often have `@`, `/` or `#`.
        let (login, server) = rest.rsplit_once('@').unwrap_or(("", rest));
        let server = server.trim_end_matches('/');
        let is_local = matches!(server.split(':').next(), Some("localhost" | "127.0.0.1"));
        let url = match scheme {
            _ if server.contains(['/', '?']) => return Err(FORM.into()),
            "smtp" if is_local && login.is_empty() => format!("smtp://{server}"),
            "smtp" if !server.ends_with(":465") => format!("smtp://{server}?tls=required"),
            "smtp" | "smtps" => format!("smtps://{server}"),
            _ => return Err(FORM.into()),
        };
        let mut builder = Transport::from_url(&url).map_err(|_| FORM)?;
        if !login.is_empty() {
            let (user, password) = login.split_once(':').ok_or(FORM)?;
            builder = builder.credentials(Credentials::new(decode(user), decode(password)));
        }
        let domain = ClientId::Domain(from.email.domain().to_owned());
        let transport = builder.hello_name(domain).build();
        Ok(Smtp { transport, from })
    }

    pub(super) async fn send(self, mail: Mail) -> JobResult<()> {
        let sending = self.transport.send(self.message(mail)?);
        match timeout(SEND_TIMEOUT, sending).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) if is_permanent(&error) => Err(JobError::permanent(error)),
            Ok(Err(error)) => Err(error.into()),
            Err(_) => Err(std::io::Error::other("the mail server timed out").into()),
        }
    }

    pub(super) fn message(&self, mail: Mail) -> JobResult<Message> {
        // Receivers drop a repeat that has the same id.
        let id = token::hash(&format!("{} {}", mail.idempotency_key, mail.to));
        let text = mail.text.replace("\r\n", "\n").replace('\r', "\n");
        Message::builder()
            .message_id(Some(format!("<{id}@{}>", self.from.email.domain())))
            .from(self.from.clone())
            .to(recipient(&mail)?)
            .subject(header_text(&mail.subject))
            .singlepart(SinglePart::plain(text))
            .map_err(JobError::permanent)
    }
}

pub(super) fn recipient(mail: &Mail) -> JobResult<Mailbox> {
    let invalid = |_| JobError::permanent("`to` has to be one address; a name belongs into `name`");
    let address = mail.to.trim().parse().map_err(invalid)?;
    let name = Some(header_text(&mail.name)).filter(|name| !name.trim().is_empty());
    Ok(Mailbox::new(name, address))
}

/// A refused login is a mistake in the settings, so the mail waits for its correction.
fn is_permanent(error: &smtp::Error) -> bool {
    error.is_permanent() && !matches!(error.status().map(u16::from), Some(530..=539))
}

/// One line that no reader decodes any further.
fn header_text(text: &str) -> String {
    let text = text.replace(char::is_control, " ").replace("=?", "= ?");
    // Between encoded words, lettre loses a run of spaces.
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    text.chars().take(HEADER_LETTERS_MAX).collect()
}

fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}
