//! Expands `#[derive(Part)]` (pure).

use proc_macro2::TokenStream;
use quote::{quote, quote_spanned};
use syn::{Data, DeriveInput, Error, Result, spanned::Spanned};

pub(crate) fn expand(input: &DeriveInput) -> Result<TokenStream> {
    let name = &input.ident;
    let Data::Struct(data) = &input.data else {
        return Err(Error::new(
            name.span(),
            "only a struct can derive `Part`: write `impl Part` for this type",
        ));
    };
    let parts = quote!(__parts);
    let fields = data.fields.members().zip(&data.fields).map(|(member, field)| {
        let of = &field.ty;
        quote_spanned!(of.span()=> #member: #parts.get::<#of>()?)
    });
    let (parameters, arguments, bounds) = input.generics.split_for_impl();
    Ok(quote! {
        impl #parameters ::throng::app::Part for #name #arguments #bounds {
            fn open(#parts: &mut ::throng::app::Parts) -> ::core::result::Result<Self, ::throng::app::AppError> {
                ::core::result::Result::Ok(Self { #(#fields),* })
            }
        }
    })
}
