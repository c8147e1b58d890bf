//! The part of the benchmark that does not depend on the machine.

use std::process::Command;

#[test]
fn lv4_a_change_of_one_row_among_a_thousand_takes_at_most_150_bytes() {
    let output = Command::new(env!("CARGO_BIN_EXE_bench-live")).arg("bytes").output().unwrap();
    // A bound that is not reached has a remark in its cell.
    assert!(String::from_utf8_lossy(&output.stdout).contains(" B | 150 B | "), "{output:?}");
}
