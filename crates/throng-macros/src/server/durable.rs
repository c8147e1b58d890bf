//! Generates what a durable process needs to store and retry its messages.

use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote};
use syn::LitStr;

use super::{
    Server, fields,
    write::{Addresses, lints},
};

impl Server {
    /// The names of the server and its messages, the list of those that it accepts, and the client trait for
    /// its keys.
    pub(super) fn write_durable(&self) -> TokenStream {
        let durable = self.options.durable_crate();
        let names = self.methods.iter().map(|method| {
            let message = &method.message;
            let conditions = &method.conditions;
            let is_read_only = method.is_read_only();
            let saves_on_err = method.saves_on_err;
            let message_name = match &self.options.durable {
                Some(name) => format!("{}.{}", name.value(), method.name).into_token_stream(),
                None => self.record_message_name(method),
            };
            quote! {
                #(#conditions)*
                impl #durable::DurableMessage for #message {
                    const NAME: &'static str = #message_name;
                    const IS_READ_ONLY: bool = #is_read_only;
                    const SAVES_ON_ERR: bool = #saves_on_err;
                }
            }
        });
        let accepted = match &self.options.durable {
            Some(name) => self.write_durable_server(name),
            None => self.write_record_messages(),
        };
        let addresses = Addresses {
            address: quote!(#durable::DurableAddress),
            call: quote!(#durable::DurableCall),
            about: " by key",
        };
        let client = self.write_client(&format_ident!("Durable{}", self.client_name()), &addresses);
        quote! {
            #(#names)*
            #accepted
            #client
        }
    }

    fn write_durable_server(&self, name: &LitStr) -> TokenStream {
        let durable = self.options.durable_crate();
        let server = &self.name;
        let lints = lints();
        let accepted = self.write_accepted();
        let fields = fields::write(&self.block, &durable);
        quote! {
            #lints
            impl #durable::DurableServer for #server {
                const NAME: &'static str = #name;

                fn accept(__messages: &mut #durable::AcceptedMessages<Self>) {
                    #accepted
                }

                #fields
            }
        }
    }
}
