//! Generates the messages, handlers and client trait of a server.

use proc_macro2::{Span, TokenStream};
use quote::{format_ident, quote, quote_spanned};
use syn::{Ident, Visibility};

use super::{
    Server,
    method::{Argument, Method},
    record,
};
use crate::cluster_path::with_cluster_path;

impl Server {
    pub(super) fn write(&self) -> TokenStream {
        let block = &self.block;
        let messages = self.methods.iter().map(|method| self.write_message(method));
        let handlers = self.methods.iter().map(|method| self.write_handler(method));
        let client = match &self.options.persist {
            Some(options) => self.write_persist(options),
            None if self.options.is_record => self.write_constructors(),
            None => self.write_client(&self.client_name(), &Addresses::local(&self.options.krate())),
        };
        let remote = self.options.remote.as_ref().map(|name| {
            with_cluster_path(self.options.krate.as_ref(), |cluster| self.write_remote(name, &cluster))
        });
        let erlang = self.write_erlang();
        let durable = self.options.is_durable().then(|| self.write_durable());
        quote! {
            #block
            #(#messages)*
            #(#handlers)*
            #client
            #remote
            #erlang
            #durable
        }
    }

    fn write_message(&self, method: &Method) -> TokenStream {
        let krate = self.options.krate();
        let Method { visibility, message, derives, conditions, .. } = method;
        let docs = self.docs(method);
        let lints = lints();
        let reply = &method.reply.of;
        let derives = (!derives.is_empty()).then(|| quote!(#[derive(#(#derives),*)]));
        let is_encoded = self.options.remote.is_some() || self.options.is_durable();
        let serde = is_encoded.then(|| match self.options.krate {
            Some(_) => quote!(#[derive(::serde::Serialize, ::serde::Deserialize)]),
            None => quote! {
                #[derive(::throng::__private::serde::Serialize, ::throng::__private::serde::Deserialize)]
                #[serde(crate = "::throng::__private::serde")]
            },
        });
        let fields: Vec<_> = method
            .fields()
            .map(|(name, of)| {
                let docs = format!("The argument `{name}` of `{}::{}`.", self.name, method.name);
                quote!(#[doc = #docs] #visibility #name: #of)
            })
            .collect();
        let body = if fields.is_empty() { quote!(;) } else { quote!({ #(#fields),* }) };
        quote! {
            #docs
            #(#conditions)*
            #lints
            #derives
            #serde
            #visibility struct #message #body

            #(#conditions)*
            impl #krate::Message for #message {
                type Reply = #reply;
            }
        }
    }

    fn write_handler(&self, method: &Method) -> TokenStream {
        let krate = self.options.krate();
        let server = self.handler_type();
        let lints = lints();
        let Method { message, conditions, .. } = method;
        let value = method.value();
        let mut call = self.call_method(method);
        if self.options.is_durable() && !method.is_read_only() && !method.reply.is_unit {
            let durable = self.options.durable_crate();
            call = quote! {
                let __handled: #krate::Handled<#message> = #call;
                #durable::__private::note_handled::<Self, #message>(__ctx, &__handled);
                __handled
            };
        }
        quote! {
            #(#conditions)*
            #lints
            impl #krate::Handler<#message> for #server {
                async fn handle(
                    &mut self,
                    __message: #message,
                    __ctx: &mut #krate::Ctx<Self>,
                ) -> #krate::Handled<#message> {
                    let #value = __message;
                    #call
                }
            }
        }
    }

    /// The last part of a handler: calls the method, and returns its reply as `Handled`.
    fn call_method(&self, method: &Method) -> TokenStream {
        let server = &self.name;
        let name = &method.name;
        let receiver = if self.options.is_record { quote!(self.record()?) } else { quote!(self) };
        let arguments = method.arguments.iter().map(|argument| match argument {
            Argument::Field { name, .. } => quote!(#name),
            Argument::Ctx => quote!(__ctx),
        });
        let dot_await = method.is_async.then(|| quote!(.await));
        if method.creates {
            return record::create(method, &quote!(#server::#name(#(#arguments),*) #dot_await));
        }
        let call = quote!(#server::#name(#receiver #(, #arguments)*) #dot_await);
        match (method.reply.may_halt, method.reply.is_unit) {
            (true, _) => call,
            (false, true) => quote! {
                #call;
                ::core::result::Result::Ok(())
            },
            (false, false) => quote!(::core::result::Result::Ok(#call)),
        }
    }

    /// Statements that add each message to `__messages`.
    pub(super) fn write_accepted(&self) -> TokenStream {
        let accepted = self.methods.iter().map(|method| {
            let (message, conditions) = (&method.message, &method.conditions);
            quote!(#(#conditions)* __messages.add::<#message>();)
        });
        quote!(#(#accepted)*)
    }

    pub(super) fn client_name(&self) -> Ident {
        let server = &self.name;
        let client = || format_ident!("{server}Client", span = server.span());
        self.options.client.clone().unwrap_or_else(client)
    }

    /// A trait with the server's methods for all of its addresses of one kind.
    pub(super) fn write_client(&self, client: &Ident, addresses: &Addresses) -> TokenStream {
        let server = &self.name;
        let visibility = self.visibility();
        let lints = lints();
        let Addresses { address, about, .. } = addresses;
        let docs = format!("Methods that send `{server}` its messages, for all of its addresses{about}.");
        let server = self.handler_type();
        let methods = self.methods.iter().map(|method| self.write_client_method(method, addresses));
        let client_trait = quote_spanned! {self.client_span()=>
            #visibility trait #client: #address<#server> {
                #(#methods)*
            }
        };
        quote! {
            #[doc = #docs]
            #lints
            #client_trait

            impl<__Address: #address<#server>> #client for __Address {}
        }
    }

    /// The span of the client trait in the compiler's messages: for a private one, the method that lacks a
    /// `pub`.
    fn client_span(&self) -> Span {
        match (self.visibility(), self.methods.first()) {
            (Visibility::Inherited, Some(method)) => method.name.span().resolved_at(Span::call_site()),
            _ => Span::call_site(),
        }
    }

    fn write_client_method(&self, method: &Method, addresses: &Addresses) -> TokenStream {
        let Addresses { address, call, .. } = addresses;
        let krate = self.options.krate();
        let server = self.handler_type();
        let value = method.value();
        let docs = self.docs(method);
        let Method { name, message, conditions, .. } = method;
        let arguments = method.fields().map(|(name, of)| quote!(#name: #of));
        let (returned, send) = match method.is_call {
            true => (quote!(#call<#server, #message>), quote!(call)),
            false => (quote!(::core::result::Result<(), #krate::CastError<#message>>), quote!(cast)),
        };
        let hidden = self.is_internal(method).then(|| quote!(#[doc(hidden)]));
        quote! {
            #docs
            #hidden
            #(#conditions)*
            fn #name(&self #(, #arguments)*) -> #returned
            where
                Self: ::core::marker::Sized,
            {
                #address::#send(self, #value)
            }
        }
    }

    fn docs(&self, method: &Method) -> TokenStream {
        let docs = &method.docs;
        if docs.is_empty() {
            let docs = format!("The message of `{}::{}`.", self.name, method.name);
            return quote!(#[doc = #docs]);
        }
        quote!(#(#docs)*)
    }
}

/// The addresses that a client trait is for.
pub(super) struct Addresses {
    /// The trait of these addresses.
    pub(super) address: TokenStream,
    /// The type of a call to them.
    pub(super) call: TokenStream,
    /// Where they are, for the documentation.
    pub(super) about: &'static str,
}

impl Addresses {
    fn local(krate: &TokenStream) -> Addresses {
        Addresses { address: quote!(#krate::Address), call: quote!(#krate::Call), about: "" }
    }
}

/// Allows lints in generated code, which users cannot change.
pub(crate) fn lints() -> TokenStream {
    quote! {
        #[allow(
            clippy::all,
            clippy::pedantic,
            dead_code,
            missing_debug_implementations,
            non_camel_case_types,
            private_bounds,
            private_interfaces,
            unreachable_pub,
            unused_variables
        )]
    }
}
