//! Files as spreadsheets save them. Pipelines read on threads, so these tests use the real clock.

use desk::ticket::{DurableTicketClient, Status};

use crate::CSV_HEADER;
use crate::site::{Site, id, import};

#[tokio::test]
async fn each_export_gives_the_same_ticket() {
    let site = Site::start().await;
    let ada = site.user("ada").await;
    let comma = format!("{CSV_HEADER}Café,c@example.com,4/3/26 2:30 PM,Solved,,\"one,\ntwo\"\n");
    let semicolon = "\u{feff}Tickets;;;;;\r\nTitle;E-Mail;Created At;STATUS;Assignee;Description\r\n\
                     Café;c@example.com;03.04.2026 14:30:00;closed;;\"one,\ntwo\"\r\n;;;;;\r\n";
    for (number, file, order) in [(1, &*comma, "MonthFirst"), (2, semicolon, "")] {
        assert_eq!(import(&ada, file.as_bytes(), order).await, "The import is finished. New tickets: 1");
        let ticket = site.app.tickets.via((id("a"), number)).read().await.unwrap();
        assert_eq!([ticket.request.subject, ticket.request.description], ["Café", "one,\ntwo"]);
        assert_eq!(ticket.opened_at.to_string(), "2026-04-03T12:30:00Z");
        assert_eq!(ticket.status, Status::Closed);
    }
}

#[tokio::test]
async fn a_bad_file_imports_nothing_and_names_the_line_and_the_cause() {
    let site = Site::start().await;
    let ada = site.user("ada").await;
    let good = format!("{CSV_HEADER}Good,c@example.com,2026-03-14,Open,,\n");
    let after_good = |row: &[u8]| [good.as_bytes(), row].concat();
    let cases = [
        (after_good(b"A,c@example.com,03/04/2026,Open,,"), "Line 3: the date has two meanings"),
        (after_good(b"A,c@example.com,46095,Open,,"), "Line 3: column `Opened` is \"46095\": it is a number"),
        (after_good(b"A,c@example.com,2026-03-14,Lost,,"), "Line 3: the status \"Lost\""),
        (after_good(&b"A,Carl,2026-03-14,Open,,\n".repeat(50)), "Line 3: customer: Enter an email"),
        (after_good(b"Caf\xe9,c@example.com,2026-03-14,Open,,"), "the option Windows-1252"),
        (good.replace("Description", "Descripton").into_bytes(), "no column `description`"),
        (b"\xff\xfeS\0u\0b\0".to_vec(), "UTF-16"),
    ];
    for (file, cause) in cases {
        let result = import(&ada, &file, "").await;
        assert!(result.contains(cause), "{result}");
    }
    assert_eq!(ada.open("/o/a").await.count(".tickets a"), 0);
}

#[tokio::test]
async fn the_pages_of_the_inbox_have_each_imported_ticket_once() {
    let site = Site::start().await;
    let ada = site.user("ada").await;
    let subjects = Vec::from_iter((1..=130).map(|number| format!("Ticket {number}")));
    let rows = String::from_iter(
        subjects.iter().map(|subject| format!("{subject},c@example.com,2026-03-14,Open,,\n")),
    );
    import(&ada, format!("{CSV_HEADER}{rows}").as_bytes(), "").await;

    let mut inbox = ada.open("/o/a?order=Oldest").await;
    let mut listed = inbox.texts(".tickets a");
    while inbox.has("[rel=next]") {
        inbox.click("[rel=next]").await;
        inbox.reconnect().await;
        listed.extend(inbox.texts(".tickets a"));
        assert!(listed.len() <= subjects.len());
    }
    assert_eq!(listed, subjects);
    inbox.fill("[name=order]", "Newest").await;
    assert_eq!(inbox.texts(".tickets a")[0], "Ticket 130");
}
