//! Generates what other nodes need to call a server.

use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::{LitStr, ext::IdentExt};

use super::{
    Server,
    write::{Addresses, lints},
};

impl Server {
    /// The names of the server and its messages, the list of those that it accepts, and the client trait for
    /// addresses on other nodes.
    pub(super) fn write_remote(&self, name: &LitStr, cluster: &TokenStream) -> TokenStream {
        let server = &self.name;
        let lints = lints();
        let names = self.methods.iter().map(|method| {
            let (message, conditions) = (&method.message, &method.conditions);
            let message_name = format!("{}.{}", name.value(), method.name);
            quote! {
                #(#conditions)*
                impl #cluster::RemoteMessage for #message {
                    const NAME: &'static str = #message_name;
                }
            }
        });
        let accepted = self.write_accepted();
        let addresses = Addresses {
            address: quote!(#cluster::RemoteAddress),
            call: quote!(#cluster::RemoteCall),
            about: " on any node",
        };
        let client = self.write_client(&format_ident!("Remote{}", self.client_name()), &addresses);
        quote! {
            #(#names)*
            #lints
            impl #cluster::RemoteServer for #server {
                const NAME: &'static str = #name;

                fn accept(__messages: &mut #cluster::AcceptedMessages<Self>) {
                    #accepted
                }
            }
            #client
        }
    }

    /// The list of the methods that Erlang nodes can call. `throng` drops it unless it has the feature
    /// `erlang`.
    pub(super) fn write_erlang(&self) -> Option<TokenStream> {
        if self.options.remote.is_none() || self.options.krate.is_some() {
            return None;
        }
        let server = &self.name;
        let lints = lints();
        let methods = self.methods.iter().filter(|method| !self.is_internal(method)).map(|method| {
            let (message, conditions) = (&method.message, &method.conditions);
            let name = method.name.unraw().to_string();
            quote!(#(#conditions)* __methods.add::<#message>(#name);)
        });
        Some(quote! {
            ::throng::__private::erlang! {
                #lints
                impl ::throng::erlang::ErlangServer for #server {
                    // Inline functions are compiled only where they are used.
                    #[inline]
                    fn methods(__methods: &mut ::throng::erlang::Methods<Self>) {
                        #(#methods)*
                    }
                }
            }
        })
    }
}
