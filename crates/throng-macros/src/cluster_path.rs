//! Chooses the path by which generated code names the cluster's traits.

use proc_macro2::TokenStream;
use quote::quote;
use syn::Path;

/// Generates the items of `remote = …` by calling `write` with the path of the cluster's traits.
///
/// A procedural macro cannot see the features or the dependencies of its caller. So it writes the items for
/// both paths, and a macro of `throng`, which knows the features, keeps one set or reports the missing
/// feature. A caller that sets `crate = path` may lack `throng`, and depends on throng-cluster itself.
pub(crate) fn with_cluster_path(
    krate: Option<&Path>,
    write: impl Fn(TokenStream) -> TokenStream,
) -> TokenStream {
    let by_crate = write(quote!(::throng_cluster));
    if krate.is_some() {
        return by_crate;
    }
    let by_feature = write(quote!(::throng::cluster));
    quote!(::throng::__private::remote! { { #by_feature } { #by_crate } })
}
