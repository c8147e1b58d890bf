//! The placement of keys, on which nodes of different releases have to agree.

use throng_codec::key::rendezvous_score;

#[test]
fn the_score_of_a_node_is_stable() {
    let score = rendezvous_score("\"lobby\"", "a", 7);
    // The last digit of a logarithm depends on the system.
    assert!((score - 5.998345476928491).abs() < 1e-12, "{score}");
}
