//! Includes files of the calling crate, for `client!` and `assets!`.

use std::{env, path::PathBuf};

use proc_macro2::TokenStream;
use quote::quote;
use syn::LitStr;
use walkdir::WalkDir;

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

/// Expands to a slice with the relative path and the bytes of each file below a folder, except hidden ones.
pub(crate) fn folder(path: &LitStr) -> syn::Result<TokenStream> {
    let folder = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default()).join(path.value());
    let entries = WalkDir::new(&folder).min_depth(1).follow_links(true).sort_by_file_name().into_iter();
    let mut files = Vec::new();
    for entry in entries.filter_entry(|entry| !entry.file_name().to_string_lossy().starts_with('.')) {
        let entry = entry.map_err(|error| syn::Error::new_spanned(path, error))?;
        if entry.file_type().is_file()
            && let Ok(name) = entry.path().strip_prefix(&folder)
        {
            let name = name.to_string_lossy();
            let file = entry.path().to_string_lossy();
            files.push(quote!((#name, ::core::include_bytes!(#file) as &[u8])));
        }
    }
    Ok(quote!(&[#(#files),*]))
}
