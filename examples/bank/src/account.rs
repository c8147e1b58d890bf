//! The aggregate: the events of an account, and the commands that cause them.

use serde::{Deserialize, Serialize};
use throng::events::{Aggregate, Aggregates, Commands, Decide};

pub(crate) const ACCOUNTS: u64 = 100;
pub(crate) const OPENING_CENTS: u64 = 100_000;

pub(crate) type Accounts = Aggregates<Account>;

/// The id of the account with this index: "001" to "100".
pub(crate) fn id(index: u64) -> String {
    format!("{:03}", index + 1)
}

pub(crate) fn ids() -> impl Iterator<Item = String> {
    (0..ACCOUNTS).map(id)
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Account {
    is_open: bool,
    pub(crate) cents: u64,
}

/// Identifies a transfer by its event `Sent`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Transfer {
    pub(crate) from: String,
    pub(crate) version: u64,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Event {
    Opened { cents: u64 },
    Sent { to: String, cents: u64 },
    Received { transfer: Transfer, cents: u64 },
    Flagged,
}

impl Aggregate for Account {
    const KIND: &'static str = "account";
    type Event = Event;

    fn apply(&mut self, event: &Event) {
        match event {
            Event::Opened { cents } => (self.is_open, self.cents) = (true, self.cents + cents),
            Event::Sent { cents, .. } => self.cents -= cents,
            Event::Received { cents, .. } => self.cents += cents,
            Event::Flagged => {}
        }
    }

    fn commands(commands: &mut Commands<'_, Self>) {
        commands.add::<Open>().add::<Pay>().add::<Receive>().add::<Flag>().add::<Crash>();
    }
}

/// The rejection of a command that is always accepted.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Never {}

/// Changes nothing if the account is open, so each node can send it.
#[derive(Serialize, Deserialize)]
pub(crate) struct Open;

impl Decide<Open> for Account {
    const NAME: &'static str = "open";
    type Rejection = Never;

    fn decide(&self, Open: Open) -> Result<Vec<Event>, Never> {
        Ok(if self.is_open { vec![] } else { vec![Event::Opened { cents: OPENING_CENTS }] })
    }
}

/// The first half of a transfer.
#[derive(Serialize, Deserialize)]
pub(crate) struct Pay {
    pub(crate) to: String,
    pub(crate) cents: u64,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Overdrawn {
    pub(crate) available_cents: u64,
}

impl Decide<Pay> for Account {
    const NAME: &'static str = "pay";
    type Rejection = Overdrawn;

    fn decide(&self, Pay { to, cents }: Pay) -> Result<Vec<Event>, Overdrawn> {
        if cents > self.cents {
            return Err(Overdrawn { available_cents: self.cents });
        }
        Ok(vec![Event::Sent { to, cents }])
    }
}

/// The second half of a transfer. The event handler sends it, and it takes effect once.
#[derive(Serialize, Deserialize)]
pub(crate) struct Receive {
    pub(crate) transfer: Transfer,
    pub(crate) cents: u64,
}

impl Decide<Receive> for Account {
    const NAME: &'static str = "receive";
    type Rejection = Never;

    fn decide(&self, Receive { transfer, cents }: Receive) -> Result<Vec<Event>, Never> {
        Ok(vec![Event::Received { transfer, cents }])
    }
}

/// Causes the event at which the projection `turnover` fails.
#[derive(Serialize, Deserialize)]
pub(crate) struct Flag;

impl Decide<Flag> for Account {
    const NAME: &'static str = "flag";
    type Rejection = Never;

    fn decide(&self, Flag: Flag) -> Result<Vec<Event>, Never> {
        Ok(vec![Event::Flagged])
    }
}

/// Simulates a bug: the process of the account ends.
#[derive(Serialize, Deserialize)]
pub(crate) struct Crash;

impl Decide<Crash> for Account {
    const NAME: &'static str = "crash";
    type Rejection = Never;

    #[expect(clippy::panic, reason = "the page has asked for a crash")]
    fn decide(&self, Crash: Crash) -> Result<Vec<Event>, Never> {
        panic!("the page has asked for a crash")
    }
}

#[cfg(test)]
mod tests {
    use throng::events::given;

    use super::*;

    #[test]
    fn an_account_pays_no_more_than_it_has() {
        let opened = || given::<Account>([Event::Opened { cents: 500 }]);
        opened().when(Pay { to: id(1), cents: 500 }).then([Event::Sent { to: id(1), cents: 500 }]);
        opened().when(Pay { to: id(1), cents: 501 }).then_rejected(Overdrawn { available_cents: 500 });
    }

    #[test]
    fn an_account_is_opened_once() {
        given::<Account>([]).when(Open).then([Event::Opened { cents: OPENING_CENTS }]);
        given::<Account>([Event::Opened { cents: 500 }]).when(Open).then([]);
    }
}
