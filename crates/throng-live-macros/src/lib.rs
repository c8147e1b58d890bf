//! The `html!` macro of Throng's live views. Use it as `throng::live::html!`.
//!
//! A template becomes static markup with slots, and one statement for each slot, which writes its value.

mod attribute;
mod branch;
mod directives;
mod include;
mod parse;
mod template;

use proc_macro2::TokenStream;
use quote::quote;

use crate::template::{Template, local};

/// Expands a template. The first token is the `$crate` of `throng-live`.
#[doc(hidden)]
#[proc_macro]
pub fn template(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    let mut tokens = TokenStream::from(input).into_iter();
    let live = tokens.next();
    let builder = local("builder");
    let expansion = match Template::expand(tokens.collect()) {
        // The first branch tells the compiler the expected type of events before it checks the template.
        // An event of another type is then reported at its expression, and not at the whole template.
        Ok(statements) => quote! {{
            use #live::__html;
            let mut #builder = __html::Builder::default();
            if false {
                #builder.finish()
            } else {
                #statements
                __html::Builder::finish(#builder)
            }
        }},
        Err(error) => {
            let error = error.into_compile_error();
            quote! {{ #error }}
        }
    };
    expansion.into()
}

/// Includes a file of the calling crate for `client!`, or `""` if the file is missing.
#[doc(hidden)]
#[proc_macro]
pub fn include_or_empty(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    include::or_empty(&syn::parse_macro_input!(input)).into()
}

/// Includes the files of a folder of the calling crate for `assets!`.
#[doc(hidden)]
#[proc_macro]
pub fn include_folder(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    include::folder(&syn::parse_macro_input!(input)).unwrap_or_else(syn::Error::into_compile_error).into()
}
