//! Throng behaves as the BEAM in the same scenarios.

/// S1 to S32, D1 to D6.
#[test]
#[ignore = "needs Erlang"]
fn trees() {
    differential::trees(200);
}

/// P1 to P25.
#[test]
#[ignore = "needs Erlang"]
fn actors() {
    differential::actors(200);
}

/// P1 to P25 between two nodes, with K3 and K8.
#[test]
#[ignore = "needs Erlang"]
fn remote_actors() {
    differential::remote_actors(60);
}

/// G1 to G23.
#[test]
#[ignore = "needs Erlang"]
fn servers() {
    differential::servers(200);
}

/// Calls between two nodes: K3 and K4.
#[test]
#[ignore = "needs Erlang"]
fn remote_servers() {
    differential::remote_servers(40);
}
