//! `#[derive(Item)]`: the references of a struct. Records have them too.

use proc_macro2::TokenStream;
use quote::{quote, quote_spanned};
use syn::{Data, DeriveInput, Error, Fields, Ident, Result, Type};

use super::{
    field::{Field, OnDelete},
    types,
};

const UNDECIDED: &str = "say what the deletion of its target does: add `#[record(on_delete = delete)]` to delete \
                         this value too, `clear` to remove the id, or `keep` to leave it";
const UNWRITTEN: &str = "with `skip_serializing`, this field would never be stored. To keep it from clients, \
                         respond with a type that lacks it; to drop it, write `#[serde(skip)]`";
const UNFOLLOWED: &str = "a deletion follows only the ids in the named fields of a struct: move this id into \
                          such a field";

pub(crate) fn expand(input: &DeriveInput) -> Result<TokenStream> {
    let name = &input.ident;
    let unnamed = match &input.data {
        Data::Enum(data) => Vec::from_iter(data.variants.iter().flat_map(|variant| &variant.fields)),
        Data::Struct(data) if matches!(data.fields, Fields::Unnamed(_)) => Vec::from_iter(&data.fields),
        _ => {
            let fields = Field::all(input, "Item")?;
            if let Some(field) = fields.iter().find(|field| field.is_unique || field.is_creation_time) {
                let refusal = "only a record has `unique` and `created_at`; the keys of items are unique";
                return Err(Error::new(field.ident.span(), refusal));
            }
            return write(name, &fields);
        }
    };
    match unnamed.iter().find(|field| types::has_id(&field.ty)) {
        Some(field) => Err(Error::new_spanned(&field.ty, UNFOLLOWED)),
        None => {
            let checks = unnamed.iter().map(|field| assert_no_ids(&field.ty, UNFOLLOWED));
            Ok(quote! {
                impl ::throng::records::Item for #name {
                    const REFERENCES: &'static [::throng::records::__private::ReferenceField] = {
                        #(#checks)*
                        &[]
                    };

                    fn row(&self) -> ::throng::records::__private::Row {
                        #[cfg(debug_assertions)]
                        ::throng::records::__private::warn_of_nested_ids::<Self>("0", self);
                        ::core::default::Default::default()
                    }
                }
            })
        }
    }
}

pub(super) fn write(name: &Ident, fields: &[Field<'_>]) -> Result<TokenStream> {
    if let Some(field) = fields.iter().find(|field| field.is_only_read) {
        return Err(Error::new(field.ident.span(), UNWRITTEN));
    }
    let is_undecided =
        |field: &&Field<'_>| field.is_stored && field.on_delete.is_none() && types::has_id(field.of);
    if let Some(field) = fields.iter().find(is_undecided) {
        return Err(Error::new(field.ident.span(), UNDECIDED));
    }
    let plain = fields.iter().filter(|field| field.is_stored && field.on_delete.is_none());
    let checks = plain.clone().map(|field| assert_no_ids(field.of, UNDECIDED));
    let private = quote!(::throng::records::__private);
    let warnings = plain.filter(|field| !field.has_own_serializer).map(|Field { ident, .. }| {
        quote!(#private::warn_of_nested_ids::<Self>(::core::stringify!(#ident), &self.#ident);)
    });
    let references = Vec::from_iter(fields.iter().filter(|field| field.is_reference()));
    let declared = references
        .iter()
        .map(|field| declaration(&field.name, field.of, field.on_delete == Some(OnDelete::Delete)));
    let found = references.iter().enumerate().map(|(index, Field { ident, of, .. })| {
        let declared = quote!(<Self as ::throng::records::Item>::REFERENCES[#index]);
        quote_spanned!(types::span(of)=> #private::add_references::<#of>(#declared, &self.#ident, __found);)
    });
    let cleared = references.iter().filter(|field| field.on_delete == Some(OnDelete::Clear));
    let cleared = cleared.map(|Field { ident, of, .. }| {
        quote_spanned!(types::span(of)=> #private::clear::<#of>(&mut self.#ident, __missing);)
    });
    Ok(quote! {
        impl ::throng::records::Item for #name {
            const REFERENCES: &'static [#private::ReferenceField] = {
                #(#checks)*
                &[#(#declared),*]
            };

            fn references(&self, __found: &mut ::std::vec::Vec<#private::Reference>) {
                #(#found)*
            }

            fn clear_references(&mut self, __missing: &::std::collections::BTreeSet<#private::Target>) {
                #(#cleared)*
            }

            fn row(&self) -> #private::Row {
                #[allow(unused_imports)]
                use #private::NoTable as _;
                #[cfg(debug_assertions)]
                {
                    #(#warnings)*
                }
                self.__row()
            }
        }
    })
}

/// The spelling of an alias does not show its ids, so the compiler looks too.
fn assert_no_ids(of: &Type, refusal: &str) -> TokenStream {
    quote_spanned! {types::span(of)=> {
        #[allow(unused_imports)]
        use ::throng::records::__private::HasNoIds as _;
        ::core::assert!(!::throng::records::__private::FieldOf::<#of>::HAS_IDS, #refusal);
    }}
}

/// A `ReferenceField`.
pub(super) fn declaration(name: &str, of: &Type, deletes: bool) -> TokenStream {
    quote_spanned!(types::span(of)=> ::throng::records::__private::reference_field::<#of>(#name, #deletes))
}
