//! Indexes on several nodes, whose programs differ (U39 to U42).

mod readiness;
mod repairs;
mod ticket;
mod watches;

use futures_util::future::join_all;
use throng::{
    durable::{Entry, KeyRange, Space, inspect},
    queries::{Count, Query, QueryError},
};

use self::ticket::{Assign, COMPUTED, Ticket, UNINDEXED};
use super::*;

/// Nodes with tickets on one store.
struct Venue {
    /// Status tables belong to the whole program, so a test that reads them has a name of its own.
    name: &'static str,
    cluster: SimulatedCluster,
    data: MemoryBackend,
}

/// A host with this version of the index.
struct Office<const VERSION: u32> {
    node: &'static str,
    tickets: Durable<Ticket<VERSION>>,
    store: Store,
    access: Access,
    process: ProcessId,
}

impl Venue {
    fn new(name: &'static str) -> Venue {
        Venue { name, cluster: SimulatedCluster::new(), data: MemoryBackend::new() }
    }

    async fn start<const VERSION: u32>(&mut self, node: &'static str) -> Office<VERSION> {
        let office = self.start_without_waiting(node).await;
        sleep(2 * SECOND).await;
        office
    }

    async fn start_without_waiting<const VERSION: u32>(&mut self, name: &'static str) -> Office<VERSION> {
        let node = self.cluster.start(name).await;
        let access = Access::new(&self.data, None);
        let store = Store::new(&node, access.backend());
        let tickets = Durable::<Ticket<VERSION>>::new(self.name, &store).distributed(node.cluster());
        let process = node.start(&tickets).await.unwrap().into();
        Office { node: name, tickets, store, access, process }
    }

    async fn stop<const VERSION: u32>(&self, office: Office<VERSION>) {
        self.cluster.stop(office.node, &[office.process]).await;
    }

    /// The values and the warning of its row in the status table, which adds up the hosts.
    fn status_row(&self) -> (Vec<f64>, Option<String>) {
        let table = throng::status::read().into_iter().find(|table| table.name == "durable_index").unwrap();
        let columns = Vec::from_iter(table.columns.iter().map(|column| column.name));
        assert_eq!(columns, ["ready", "checked", "skipped", "duplicates"]);
        let row = table.rows.into_iter().find(|row| row.labels == [self.name, "seat"]).unwrap();
        (row.values.into_iter().flatten().collect(), row.warning)
    }
}

impl<const VERSION: u32> Office<VERSION> {
    /// Gives the seats to the tickets from 0.
    async fn assign(&self, seats: std::ops::Range<u32>) {
        let calls = (0..).zip(seats).map(|(key, seat)| self.tickets.via(key).call(Assign(seat)).send());
        for reply in join_all(calls).await {
            reply.unwrap();
        }
    }

    fn query(&self) -> Query<u32, u32, u32> {
        self.tickets.query(&Ticket::<VERSION>::BY_SEAT)
    }

    async fn assert_seats(&self, seats: std::ops::Range<u32>) {
        let rows = self.query().page().await.unwrap().rows;
        let found = Vec::from_iter(rows.iter().map(|row| (row.key, row.value, row.summary)));
        assert_eq!(found, Vec::from_iter((0..).zip(seats).map(|(key, seat)| (key, seat, VERSION))));
    }

    async fn assert_building(&self, expected: &str) {
        let result = self.query().count(0).await;
        let is_expected =
            matches!(&result, Err(QueryError::Building { cause, .. }) if cause.contains(expected));
        assert!(is_expected, "{result:?}");
    }

    async fn stored(&self, space: &'static str) -> Vec<Entry> {
        self.store.scan(&Space::new(space), KeyRange::prefix([]), 1_000).await.unwrap()
    }
}
