//! One side of a comparison: fills it, measures it, and checks that it has each acknowledged write.

use std::{cell::RefCell, collections::BTreeMap, time::Duration};

use serde::Deserialize;
use throng_test_support::soon;

use crate::{
    Result,
    connection::Connection,
    cost::Meter,
    load::{End, Load, Outcome},
    report::Sample,
    route::{Contents, Request, Route, USERS},
    servers::Servers,
};

pub(crate) struct Blog {
    pub(crate) servers: Servers,
    clients: u16,
    contents: Contents,
    /// The number of acknowledged requests of each route.
    acknowledged: BTreeMap<Route, u64>,
}

#[derive(Deserialize)]
struct Created {
    id: String,
}

impl Blog {
    pub(crate) fn new(servers: Servers, clients: u16) -> Self {
        Self { servers, clients, contents: Contents::default(), acknowledged: BTreeMap::new() }
    }

    /// Creates the users and their articles.
    pub(crate) async fn add_articles(&mut self, count: u64) -> Result<()> {
        eprintln!("{}: creating {USERS} users and {count} articles", self.servers.name);
        for user in 0..USERS {
            let token = self.add_user(&format!("user-{user}")).await?;
            self.contents.tokens.push(token);
        }
        let ids = RefCell::new(vec![String::new(); count as usize]);
        let keep_id = |number: u64, body: &[u8]| {
            ids.borrow_mut()[number as usize] = serde_json::from_slice::<Created>(body)?.id;
            Ok(())
        };
        self.run(Route::Publish, End::Requests(count), keep_id).await?;
        self.contents.ids = ids.take();
        Ok(())
    }

    pub(crate) async fn add_comments(&mut self) -> Result<()> {
        let count = self.contents.first_comments();
        eprintln!("{}: creating {count} comments", self.servers.name);
        self.send(Route::Comment, End::Requests(count)).await?;
        self.servers.analyze().await;
        Ok(())
    }

    /// The cost includes the work that the servers do after the last response.
    pub(crate) async fn measure(&mut self, route: Route, length: Duration) -> Result<Sample> {
        let meter = Meter::start(self.servers.processes()).await;
        let outcome = self.send(route, End::After(length)).await?;
        Ok(Sample::new(&outcome, &meter.stop().await))
    }

    pub(crate) async fn send(&mut self, route: Route, end: End) -> Result<Outcome> {
        self.run(route, end, |_, _| Ok(())).await
    }

    /// Fails unless each node has all acknowledged writes.
    ///
    /// No two writes are alike, and all were acknowledged. So it is enough to count the different ones.
    pub(crate) async fn check_writes(&self) -> Result<()> {
        let favorites_max = USERS * self.contents.ids.len() as u64;
        let favorites = self.count(Route::Favorite).min(favorites_max);
        let expected = [self.count(Route::Publish), self.count(Route::Comment), favorites];
        let name = self.servers.name;
        for address in &self.servers.addresses {
            let mut connection = Connection::open(*address).await?;
            let totals = soon("the totals", connection.send(&Request::get("/api/totals".into()))).await?;
            let found: [u64; 3] = serde_json::from_slice(totals)?;
            if found != expected {
                let what = "articles, comments and favourites";
                return Err(format!("{name} has acknowledged {expected:?} {what}, but has {found:?}").into());
            }
        }
        eprintln!("{name}: all {} acknowledged writes are there", expected.iter().sum::<u64>());
        Ok(())
    }

    /// Fails unless a token is refused right after its revocation.
    pub(crate) async fn check_revocation(&self) -> Result<()> {
        let token = self.add_user("revoked").await?;
        let read = Request { token: Some(&token), ..Route::Article.request(0, &self.contents) };
        let revoke = Request { method: "DELETE", token: Some(&token), ..Request::get("/tokens".into()) };
        let mut connection = Connection::open(self.servers.addresses[0]).await?;
        soon("a read", connection.send(&read)).await?;
        soon("a revocation", connection.send(&revoke)).await?;
        match soon("a refusal", connection.exchange(&read)).await? {
            (401, _) => Ok(()),
            (status, _) => Err(format!("{} answers a revoked token with {status}", self.servers.name).into()),
        }
    }

    async fn run(
        &mut self,
        route: Route,
        end: End,
        inspect: impl Fn(u64, &[u8]) -> Result<()>,
    ) -> Result<Outcome> {
        let load = Load { route, contents: &self.contents, first: self.count(route), end };
        let outcome = load.run(&self.servers.addresses, self.clients, inspect).await;
        let outcome = outcome.map_err(|error| self.servers.explain(&error))?;
        *self.acknowledged.entry(route).or_default() += outcome.latencies.len() as u64;
        Ok(outcome)
    }

    /// Returns the user's API token.
    async fn add_user(&self, name: &str) -> Result<String> {
        let mut connection = Connection::open(self.servers.addresses[0]).await?;
        let request = Request::post(format!("/users/{name}@example.com"), String::new());
        let token = soon("a new user", connection.send(&request)).await?;
        Ok(str::from_utf8(token)?.to_owned())
    }

    fn count(&self, route: Route) -> u64 {
        self.acknowledged.get(&route).copied().unwrap_or_default()
    }
}
