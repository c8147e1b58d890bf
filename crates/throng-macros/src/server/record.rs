//! What `#[methods]` does differently: the handlers belong to the record's server, and may create the record.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{FnArg, GenericArgument, Ident, ImplItemFn, PathArguments, Type, parse_quote};

use super::{Server, method::Method, write::lints};

/// Lets `Ctx<Self>` stand for the context of the record's server.
pub(super) fn rewrite_context(method: &mut ImplItemFn, record: &Ident) {
    for input in &mut method.sig.inputs {
        if let FnArg::Typed(argument) = input
            && let Type::Reference(reference) = &mut *argument.ty
            && let Type::Path(path) = &mut *reference.elem
            && let Some(last) = path.path.segments.last_mut().filter(|last| last.ident == "Ctx")
            && let PathArguments::AngleBracketed(arguments) = &mut last.arguments
            && let Some(GenericArgument::Type(Type::Path(server))) = arguments.args.first_mut()
            && (server.path.is_ident("Self") || server.path.is_ident(record))
        {
            *server = parse_quote!(::throng::records::RecordServer<Self>);
        }
    }
}

impl Server {
    /// The list of the messages that the record accepts. `#[derive(Record)]` looks for this function.
    pub(super) fn write_record_messages(&self) -> TokenStream {
        let record = &self.name;
        let lints = lints();
        let accepted = self.methods.iter().map(|method| {
            let Method { message, conditions, creates, .. } = method;
            quote!(#(#conditions)* __methods.add::<#message, #creates>();)
        });
        quote! {
            #lints
            impl #record {
                #[doc(hidden)]
                pub fn __accept_methods(__methods: &mut ::throng::records::__private::Methods<'_, Self>) {
                    #(#accepted)*
                }
            }
        }
    }

    /// An expression for the stored name of a message. Only the struct has the name of the records.
    pub(super) fn record_message_name(&self, method: &Method) -> TokenStream {
        let record = &self.name;
        let suffix = format!(".{}", method.name);
        quote! {{
            const RECORD: &str = <#record as ::throng::records::Record>::NAME;
            const BYTES: [u8; RECORD.len() + #suffix.len()] =
                ::throng::records::__private::join_name(RECORD, #suffix);
            match ::core::str::from_utf8(&BYTES) {
                ::core::result::Result::Ok(name) => name,
                ::core::result::Result::Err(_) => ::core::unreachable!(),
            }
        }}
    }
}

/// The last part of a handler that creates the record. `call` returns it, or a `Result` of it.
pub(super) fn create(method: &Method, call: &TokenStream) -> TokenStream {
    let made = if method.reply.may_halt { quote!(#call?) } else { call.clone() };
    if method.reply.is_unit {
        quote!({ let __record = #made; ::core::result::Result::Ok(self.create(__record, __ctx)) })
    } else {
        quote!({ let __made = #made; ::core::result::Result::Ok(__made.map(|__record| self.create(__record, __ctx))) })
    }
}
