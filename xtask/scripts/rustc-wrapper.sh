#!/usr/bin/env bash
# Compiles a crate of the workspace for `cargo xtask check` and `cargo xtask test`. cargo passes the compiler and its arguments.
# cargo does not notice a change of this file: run `cargo clean --workspace` afterwards.
# It needs bash: dash drops variables with a hyphen, such as CARGO_BIN_EXE_throng-hostile.

# Tests spend most of their time in these libraries. A profile would optimise their tests, too, which then take four times as long to
# compile. At level 1 the libraries would call the unoptimised copies of generic functions that their dependencies have.
if [[ $* =~ --crate-name\ throng_(runtime|pubsub|web|cluster)\ .*--crate-type\ lib ]]; then
    set -- "$@" -C opt-level=2 -C debug-assertions=on -C lto=off
fi

# Omits debug information: panic messages keep their line. One test looks for lines in a backtrace.
if [[ $* != *"--crate-name crash_reports "* ]]; then
    set -- "$@" -C debuginfo=0 -C strip=debuginfo
fi

# cargo keeps all processors busy, so further threads of LLD only cost time. So do merging strings, a build id and small pages.
if [[ $1 == *x86_64-unknown-linux-gnu* ]]; then
    set -- "$@" -C link-arg=-Wl,--threads=1,-O0,--build-id=none
    export GLIBC_TUNABLES=glibc.malloc.hugetlb=1
fi

# Clippy is the compiler with more lints. A separate `cargo clippy` would check every crate and dependency a second time.
exec "${1%rustc}clippy-driver" "$@"
