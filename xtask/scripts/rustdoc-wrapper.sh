#!/usr/bin/env bash
# Documents a library with the arguments of `cargo test --doc`, and fails on warnings. That command passes the libraries that were built for
# the tests; `cargo doc` would check all dependencies again.
#
# A library is skipped if its own sources are unchanged since it last passed. So a link to an item that another crate has removed is found
# in a fresh clone only, or by `cargo xtask soak --only rustdoc`.
set -euo pipefail

arguments=()
while (($#)); do
    case $1 in
    --test) shift ;;
    --test-args | --test-run-directory) shift 2 ;;
    *) arguments+=("$1") && shift ;;
    esac
done

folder=$RUSTDOC_FOLDER/$CARGO_PKG_NAME
if [[ -e $folder/passed && -z $(find "$CARGO_MANIFEST_DIR/src" -newer "$folder/passed") ]]; then
    exit
fi
rm -rf "$folder"
mkdir -p "$folder"
touch "$folder/begun"
rustdoc "${arguments[@]}" --out-dir "$folder" -D warnings
mv "$folder/begun" "$folder/passed"
