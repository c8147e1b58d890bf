//! The rules and the benchmark of live views.
