use super::{ServerState::*, *};

/// Three servers and a clock in milliseconds. `lag_max` is a second.
struct Servers {
    topology: Topology,
    start: Instant,
}

impl Servers {
    /// Server 0 is the primary, and all are at position 100.
    fn new() -> Self {
        let start = Instant::now();
        let mut servers = Self { topology: Topology::new(3, Duration::from_secs(1), start), start };
        servers.replica(1, 0, 100);
        servers.primary(0, 0, 1, 100);
        servers.replica(2, 0, 100);
        servers.topology.start();
        servers
    }

    fn at(&self, time: u64) -> Instant {
        self.start + Duration::from_millis(time)
    }

    /// Each address has a server of its own.
    fn primary(&mut self, server: usize, time: u64, timeline: u32, end: u64) {
        self.topology.observe(server, self.at(time), Ok(primary(server as u64, timeline, end)));
    }

    fn replica(&mut self, server: usize, time: u64, replayed: u64) {
        self.topology.observe(server, self.at(time), Ok(replica(server as u64, 1, replayed)));
    }

    fn report(&mut self, server: usize, time: u64, report: Report) {
        self.topology.observe(server, self.at(time), Ok(report));
    }

    fn down(&mut self, server: usize, time: u64) {
        self.topology.observe(server, self.at(time), Err(ServerProblem::Refused));
    }

    /// The load of a server is its number.
    fn route(&self, requirement: Requirement, time: u64) -> Option<usize> {
        self.topology.route(requirement, self.at(time), Some)
    }

    fn states(&self, time: u64) -> [ServerState; 3] {
        [0, 1, 2].map(|server| self.topology.state(server, self.at(time)))
    }
}

fn primary(id: u64, timeline: u32, end: u64) -> Report {
    let role = Role::Primary { end: LogEnd { flushed: end, inserted: end, ..LogEnd::default() } };
    Report { id: ServerId(id), database_id: 7, timeline, role }
}

fn replica(id: u64, timeline: u32, replayed: u64) -> Report {
    let role = Role::Replica { replayed, cut: None, snapshot: Snapshot::default() };
    Report { id: ServerId(id), database_id: 7, timeline, role }
}

#[test]
fn q1_reads_go_to_the_least_busy_replica_and_writes_to_the_primary() {
    let servers = Servers::new();
    let route = |loads: [Option<u8>; 3]| {
        servers.topology.route(Requirement::ANY_READ, servers.at(0), |server| loads[server])
    };
    assert_eq!(route([Some(0), Some(5), Some(4)]), Some(2));
    assert_eq!(route([Some(0), Some(5), None]), Some(1));
    assert_eq!(route([None; 3]), Some(0));
    assert_eq!(servers.route(Requirement::Primary, 0), Some(0));
}

#[test]
fn q1_a_replica_is_used_only_while_it_is_known_to_be_within_lag_max() {
    let mut servers = Servers::new();
    servers.primary(0, 900, 1, 100);
    servers.primary(0, 1_000, 1, 200);
    servers.replica(1, 1_000, 100);
    servers.replica(2, 1_000, 200);
    assert_eq!(servers.states(1_900), [Primary, Replica, Replica]);
    assert_eq!(servers.states(1_901), [Primary, Behind, Replica]);
    assert_eq!(servers.route(Requirement::ANY_READ, 2_001), Some(0));
}

#[test]
fn q3_a_silent_replica_takes_no_reads_although_nothing_was_written() {
    let mut servers = Servers::new();
    servers.primary(0, 1_000, 1, 100);
    servers.replica(2, 1_000, 100);
    assert_eq!(servers.states(1_001), [Primary, Behind, Replica]);
}

#[test]
fn q2_a_read_after_a_write_needs_a_later_sample_and_its_replay() {
    let mut servers = Servers::new();
    let read = Requirement::Read { written: Some(servers.at(10)), token: None };
    assert_eq!(servers.route(read, 20), Some(0));
    servers.primary(0, 30, 1, 200);
    servers.replica(1, 30, 199);
    assert_eq!(servers.route(read, 40), Some(0));
    servers.replica(2, 50, 200);
    assert_eq!(servers.route(read, 60), Some(2));
}

#[test]
fn q2_a_token_needs_its_position_on_its_system() {
    let servers = Servers::new();
    for (database_id, position, server) in [(7, 100, 1), (7, 101, 0), (8, 1, 0)] {
        let token = Some(WriteToken { database_id, position });
        assert_eq!(servers.route(Requirement::Read { written: None, token }, 0), Some(server));
    }
}

#[test]
fn q3_without_a_primary_the_replicas_that_were_current_take_reads() {
    let mut servers = Servers::new();
    servers.primary(0, 5_000, 1, 200);
    servers.replica(2, 5_000, 200);
    servers.down(0, 5_100);
    servers.down(0, 5_200);
    assert_eq!(servers.states(60_000), [Down, Behind, Replica]);
    assert_eq!(servers.route(Requirement::Primary, 60_000), None);
    assert_eq!(servers.topology.outage_began(), servers.at(5_100));
}

#[test]
fn q1_a_former_primary_takes_no_writes_even_if_its_successor_fails() {
    let mut servers = Servers::new();
    servers.primary(1, 10, 2, 110);
    servers.primary(0, 20, 1, 500);
    assert_eq!(servers.route(Requirement::Primary, 30), Some(1));
    servers.down(1, 40);
    servers.primary(0, 50, 1, 500);
    assert_eq!(servers.states(60)[..2], [Superseded, Down]);
    assert_eq!(servers.route(Requirement::Primary, 60), None);
}

#[test]
fn q3_after_a_failover_a_replica_has_to_be_on_the_new_timeline() {
    let mut servers = Servers::new();
    servers.replica(2, 5, 900);
    servers.down(0, 10);
    servers.primary(1, 20, 2, 110);
    servers.replica(2, 30, 950);
    assert_eq!(servers.states(30), [Down, Primary, Behind], "its position is in the old log");
    servers.report(2, 40, replica(2, 2, 110));
    assert_eq!(servers.states(40), [Down, Primary, Replica]);
}

#[test]
fn a_server_of_another_system_takes_no_requests() {
    let mut servers = Servers::new();
    servers.report(1, 10, Report { database_id: 8, ..primary(1, 9, 0) });
    servers.down(0, 10);
    assert_eq!(servers.states(10), [Down, Foreign, Replica]);
}

#[test]
fn a_slow_probe_does_not_replace_a_later_one() {
    let mut servers = Servers::new();
    servers.primary(0, 20, 1, 100);
    servers.down(0, 10);
    assert_eq!(servers.topology.primary(), Some(0));
}

#[test]
fn q16_a_single_address_returns_to_a_former_primary_only_after_a_minute() {
    let start = Instant::now();
    let mut topology = Topology::new(1, Duration::from_secs(1), start);
    topology.observe(0, start, Ok(primary(1, 1, 0)));
    topology.start();
    let other_system = Report { database_id: 8, ..primary(6, 1, 0) };
    for (second, report, expected, story) in [
        (1, primary(2, 1, 0), Primary, "a restart"),
        (2, primary(3, 2, 0), Primary, "a promotion"),
        (3, primary(2, 1, 0), Superseded, "a stale name"),
        (4, primary(4, 2, 0), Primary, "a second promotion to that timeline"),
        (5, primary(3, 2, 0), Superseded, "a stale name"),
        (6, primary(5, 1, 0), Superseded, "a restored backup"),
        (65, primary(5, 1, 0), Superseded, "too early"),
        (66, primary(5, 1, 0), Primary, "the name stays there"),
        (67, other_system, Primary, "an upgrade"),
        (68, primary(5, 1, 0), Superseded, "a stale name"),
    ] {
        let now = start + Duration::from_secs(second);
        topology.observe(0, now, Ok(report));
        assert_eq!(topology.state(0, now), expected, "{second}: {story}");
    }
}

#[test]
fn q16_the_primary_is_found_at_any_address() {
    let mut servers = Servers::new();
    servers.report(1, 10, primary(0, 1, 100));
    assert_eq!(servers.states(10), [Primary, Primary, Replica]);
    assert_eq!(servers.route(Requirement::ANY_READ, 10), Some(2));
    servers.report(0, 20, replica(1, 1, 100));
    assert_eq!(servers.states(20), [Replica, Primary, Replica]);
}

#[test]
fn q16_of_two_primaries_on_one_timeline_the_first_stays_while_it_answers() {
    let mut servers = Servers::new();
    servers.primary(1, 10, 2, 110);
    servers.primary(2, 20, 2, 110);
    assert_eq!(servers.states(20), [Superseded, Primary, Superseded]);
    servers.down(1, 30);
    servers.primary(2, 40, 2, 110);
    assert_eq!(servers.states(40), [Superseded, Down, Primary]);

    // The first comes back as a primary, and the second restarts.
    servers.report(1, 50, primary(11, 2, 110));
    servers.down(2, 60);
    servers.report(1, 70, primary(11, 2, 110));
    servers.report(2, 80, primary(12, 2, 110));
    assert_eq!(servers.states(80), [Superseded, Superseded, Primary]);
    servers.down(2, 90);
    servers.primary(0, 999_000, 1, 500);
    assert_eq!(
        servers.topology.primary(),
        None,
        "one of several addresses never returns to a lower timeline"
    );
}

#[test]
fn q3_a_replica_that_ends_within_a_record_is_current_only_with_all_commits() {
    let mut servers = Servers::new();
    servers.primary(0, 5_000, 1, 8_192);
    for (server, xmax) in [(1, 0), (2, 1)] {
        let role = Role::Replica { replayed: 100, cut: Some(8_192), snapshot: Snapshot { xmin: 0, xmax } };
        servers.report(server, 5_000, Report { role, ..replica(server as u64, 1, 0) });
    }
    assert_eq!(servers.states(5_000), [Primary, Replica, Behind]);
}

#[test]
fn q2_a_replica_has_a_write_before_an_open_transaction_if_all_earlier_ones_have_ended() {
    for (xmin, server) in [(9, 1), (5, 0)] {
        let (mut servers, snapshot) = (Servers::new(), Snapshot { xmin, xmax: 9 });
        let role = Role::Primary { end: LogEnd { flushed: 200, inserted: 900, snapshot } };
        servers.report(0, 20, Report { role, ..primary(0, 1, 0) });
        let role = Role::Replica { replayed: 200, cut: None, snapshot };
        servers.report(1, 20, Report { role, ..replica(1, 1, 0) });
        let read = Requirement::Read { written: Some(servers.at(10)), token: None };
        assert_eq!(servers.route(read, 30), Some(server));
    }
}
