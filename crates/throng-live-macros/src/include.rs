//! Includes a file that may be missing, so that `client!` can report that in its own words.

use std::{env, path::PathBuf};

use proc_macro2::TokenStream;
use quote::quote;
use syn::LitStr;

/// Expands to the text of a file below the calling crate's folder, or to `""`.
pub(crate) fn or_empty(path: &LitStr) -> TokenStream {
    let folder = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default());
    if folder.join(path.value()).is_file() {
        // `include_str!` makes cargo compile the crate again when the file changes.
        quote!(::core::include_str!(::core::concat!(::core::env!("CARGO_MANIFEST_DIR"), "/", #path)))
    } else {
        quote!("")
    }
}
