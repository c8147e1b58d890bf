//! A made-up organisation to look around in.

use jiff::Timestamp;
use throng::{records::Id, web::HttpError};

use crate::organisation::{DurableOrganisationClient, Member, Organisation, Role};
use crate::ticket::{Draft, DurableTicketClient, Request, Status, Ticket};
use crate::{Services, now};

pub(crate) const ORGANISATION: &str = "sample";
pub(crate) const OWNER: &str = "ada@example.com";
pub(crate) const PASSWORD: &str = "correct-horse-battery";

const TICKETS: u64 = 60;
const AGENTS: [(&str, &str); 3] =
    [("bob@example.com", "Bob"), ("emile@example.com", "Émile"), ("zoe@example.com", "Zoe")];
const CUSTOMERS: [&str; 7] = ["office", "accounts", "workshop", "orders", "fleet", "club", "rentals"];
const REQUESTS: [(&str, &str); 11] = [
    ("Charged twice for one order", "My card shows the amount twice. Please refund one payment."),
    ("The parcel has not arrived", "The tracking page has shown the same depot since Monday."),
    ("Which frame fits a rider of 172 cm?", "The chart puts me between two sizes."),
    ("Brakes squeal in the rain", "The bike is three weeks old. Is that normal for new pads?"),
    ("Invoice needs our VAT number", "Could you send the invoice again, with our company's details?"),
    ("Battery stops charging at 80 %", "The light turns green, but the display disagrees."),
    ("Change the delivery address", "We move on Friday. Can the parcel go to the new office?"),
    ("A quote for twelve cargo bikes", "We would like to replace two vans by spring."),
    ("Return a helmet", "It is too small, and still in its box. How do I get a refund?"),
    ("A pedal is missing from the box", "Everything else is there, and assembled."),
    ("Book the first service", "The manual asks for it after 300 km, which I have just passed."),
];

/// Creates the owner's account and the organisation, unless they exist.
pub(crate) async fn create(services: &Services) -> Result<(), HttpError> {
    if services.accounts.find(OWNER).await?.is_none() {
        services.accounts.create(OWNER, PASSWORD).await?;
    }
    let id = ORGANISATION.parse()?;
    let sample = Organisation::new("Example Cycles".into(), "UTC".into(), OWNER.into(), "Ada".into());
    if services.organisations.create_at(id, sample).unless_exists().await?.is_none() {
        return Ok(());
    }
    let organisation = services.organisations.via(id);
    for (email, name) in AGENTS {
        let member = Member { name: name.into(), role: Role::Agent, account: None };
        organisation.invite(OWNER.into(), email.into(), member).await?.map_err(HttpError::conflict)?;
    }
    let first = organisation.reserve_numbers(TICKETS).await?;
    for age in 0..TICKETS {
        let process = services.tickets.via((id, first + TICKETS - 1 - age));
        let opened_at = now(&services.node).checked_sub(std::time::Duration::from_mins(age * 197))?;
        process.import(ticket(id, age as usize, opened_at)).await?;
        if age % 2 == 0 {
            let note = Draft { text: "I have asked the workshop.".into(), is_note: true };
            process.comment("Bob".into(), note, Vec::new()).await?;
        }
    }
    Ok(())
}

fn ticket(organisation: Id<Organisation>, age: usize, opened_at: Timestamp) -> Ticket {
    let (subject, description) = REQUESTS[age % REQUESTS.len()];
    let customer = format!("{}@example.org", CUSTOMERS[age % CUSTOMERS.len()]);
    let request = Request { customer, subject: subject.into(), description: description.into() };
    Ticket {
        status: match age {
            4 | 7 | 20.. => Status::Closed,
            2 | 6 | 15.. => Status::Pending,
            _ => Status::Open,
        },
        assignee: AGENTS.get(age % 4).map(|(email, _)| email.to_string()),
        is_urgent: [0, 5, 12].contains(&age),
        ..Ticket::new(organisation, request, opened_at)
    }
}
