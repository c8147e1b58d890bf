//! The application's own mails, and their way to a mail server.

use std::io::Write;
use std::net::TcpListener;

use throng::jobs::{JobState, Jobs};

use super::*;
use crate::accounts::smtp::Smtp;

#[tokio::test]
async fn an_enqueued_mail_is_sent_if_it_has_one_address() -> Result {
    let (_node, site) = Site::start().await?;
    let mail = |to| Mail::new(to, "Your order", "It is on its way.");
    site.accounts.jobs.enqueue(mail(ADA)).await?;
    assert_eq!(site.mails().await?[0].subject, "Your order");
    let several = "ada@example.com, eve@example.com";
    site.accounts.jobs.enqueue(mail(several)).await?;
    assert!(site.mails().await.is_err());
    Ok(())
}

#[test]
fn names_and_subjects_stay_text() -> Result {
    let smtp = Smtp::new("smtp://ann@example.com:p/a#s?s@127.0.0.1?from=Shop <shop@example.com>")?;
    let text = "Zoë \"Z\" <eve@example.com>,\r\nBcc: eve@example.com";
    let mut mail = Mail::new(ADA, text, "Hello");
    mail.name = text.to_owned();
    let message = smtp.message(mail).map_err(|error| error.to_string())?;
    assert_eq!(message.envelope().to(), [ADA.parse()?]);
    assert!(!String::from_utf8(message.formatted())?.contains("\nBcc"));
    Ok(())
}

#[tokio::test]
async fn only_a_permanent_refusal_ends_the_job() -> Result {
    for (code, has_failed) in [(451, false), (535, false), (554, true)] {
        let (server, mailer) = server()?;
        std::thread::spawn(move || write!(server.accept()?.0, "{code} no\r\n"));
        let node = TestNode::new();
        let store = Store::in_memory(&node);
        let job = Jobs::new(&store).enqueue(Mail::new(ADA, "", "")).await?;
        let worker = Worker::new(&store).job::<Mail>(mailer);
        assert!(run_due_jobs(&worker).await.is_err());
        assert_eq!(job.state().await? == Some(JobState::Failed), has_failed);
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_silent_server_times_out() -> Result {
    let (_server, mailer) = server()?;
    let sent = mailer.send(Mail::new(ADA, "", "")).await;
    assert!(sent.is_err_and(|error| error.to_string().contains("timed out")));
    Ok(())
}

fn server() -> Result<(TcpListener, Mailer)> {
    let server = TcpListener::bind("127.0.0.1:0")?;
    let url = format!("smtp://{}?from=shop@example.com", server.local_addr()?);
    Ok((server, Mailer::smtp(&url)?))
}
