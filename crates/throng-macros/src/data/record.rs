//! `#[derive(Record)]`.

use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote, quote_spanned};
use syn::{DeriveInput, Error, Ident, Result, Type, ext::IdentExt};

use super::{
    field::{self, Field},
    item,
    record_options::{Collection, RecordOptions},
    types,
};
use crate::server::lints;

/// An associated constant of the record, with its definition.
struct Constant {
    name: Ident,
    definition: TokenStream,
}

pub(crate) fn expand(input: &DeriveInput) -> Result<TokenStream> {
    let record = &input.ident;
    let fields = Field::all(input, "Record")?;
    let options = RecordOptions::parse(input)?;
    let Some(name) = &options.name else {
        let refusal =
            "give these records their name in the store: add `#[record(\"name\")]` below the derive";
        return Err(Error::new(record.span(), refusal));
    };
    let has_id = options.key.is_none();
    if has_id && let Some(field) = fields.iter().find(|field| field.name == "id") {
        let refusal = "each record has an id already: remove this field. `create` returns the id, a method has \
                       `ctx.key()`, and a row of the type `WithId<Self>` has both";
        return Err(Error::new(field.ident.span(), refusal));
    }
    check_key(&options, &fields)?;
    let references = item::write(record, &fields)?;
    let unique = unique_indexes(&fields, &options)?;
    let collections = Vec::from_iter(options.collections.iter().map(Collection::constant));
    let definitions = unique.iter().chain(&collections).map(|constant| &constant.definition);
    let collection_names = collections.iter().map(|constant| &constant.name);
    let item_relations = Result::<Vec<_>>::from_iter(options.collections.iter().map(Collection::relations))?;
    let indexes = index_list(&unique, &options);
    let creation_times = fields.iter().filter(|field| field.is_creation_time).map(|Field { ident, of, .. }| {
        quote_spanned!(types::span(of)=> self.#ident = ::throng::records::__private::creation_time::<#of>(__now);)
    });
    let referable = has_id.then(|| {
        quote! {
            impl ::throng::records::Referable for #record {
                const STORED_AS: &'static str = #name;

                fn row_of_state(
                    __version: u32,
                    __state: &[u8],
                ) -> ::core::result::Result<::throng::records::__private::Row, ::std::string::String> {
                    ::throng::records::RecordServer::<Self>::row_of_state(__version, __state)
                }
            }
        }
    });
    let key = options.key.as_ref().map_or(quote!(::throng::records::Id<Self>), |key| quote!(#key));
    let env = options.env.as_ref().map_or(quote!(()), |env| quote!(#env));
    let items = &options.items;
    let server = quote!(::throng::records::RecordServer<Self>);
    let lints = lints();
    Ok(quote! {
        #references
        #referable

        #lints
        impl #record {
            #(#definitions)*
        }

        #lints
        impl ::throng::records::Record for #record {
            const NAME: &'static str = #name;
            type Key = #key;
            type Env = #env;

            const INDEXES: &'static [&'static dyn ::throng::queries::AnyIndex<#server>] = #indexes;
            const COLLECTIONS: &'static [&'static dyn ::throng::queries::AnyCollection<#server>] =
                &[#(&Self::#collection_names),*];
            const RELATIONS: ::throng::records::__private::Relations = ::throng::records::__private::Relations {
                is_target: #has_id,
                fields: <Self as ::throng::records::Item>::REFERENCES,
                collections: &[#(#item_relations),*],
            };
            #items

            fn accept(__methods: &mut ::throng::records::__private::Methods<'_, Self>) {
                #[allow(unused_imports)]
                use ::throng::records::__private::NoMethods as _;
                Self::__accept_methods(__methods);
            }

            fn set_creation_time(&mut self, __now: ::std::time::SystemTime) {
                #(#creation_times)*
            }
        }
    })
}

/// An id in a record's key is no reference, so a field has to say what its deletion does.
fn check_key(options: &RecordOptions, fields: &[Field<'_>]) -> Result<()> {
    let spelling = |of: &Type| of.to_token_stream().to_string();
    let is_field = |id: &Type| fields.iter().any(|field| spelling(field.of) == spelling(id));
    let parts = options.key.iter().flat_map(key_parts);
    match parts.map(|(_, of)| of).find(|of| types::is_id(of) && !is_field(of)) {
        Some(id) => Err(Error::new_spanned(
            id,
            "a deletion does not follow the id in a record's key: add a field of this type with that id, and \
             give it `#[record(on_delete = …)]`",
        )),
        None => Ok(()),
    }
}

/// Only the compiler knows whether the items have references.
fn index_list(unique: &[Constant], options: &RecordOptions) -> TokenStream {
    let unique = unique.iter().map(|constant| &constant.name);
    let written = &options.indexes;
    let own = quote!(#(&Self::#unique,)* #(&#written,)*);
    quote! {
        if <Self as ::throng::records::Record>::RELATIONS.has_references() {
            &[#own &::throng::records::RecordServer::<Self>::REFERENCES]
        } else {
            &[#own]
        }
    }
}

fn unique_indexes(fields: &[Field<'_>], options: &RecordOptions) -> Result<Vec<Constant>> {
    let mut groups = Vec::from_iter(fields.iter().filter(|field| field.is_unique).map(|field| vec![field]));
    for names in &options.unique {
        groups.push(names.iter().map(|name| field::find(fields, name)).collect::<Result<_>>()?);
    }
    groups.iter().map(|group| unique_index(group)).collect()
}

/// As in SQL, a value with a `None` is never taken.
fn unique_index(fields: &[&Field<'_>]) -> Result<Constant> {
    if let Some(field) = fields.iter().find(|field| types::element(field.of).is_some()) {
        let refusal = "a list cannot be unique: make a record of each element, or write an index by hand";
        return Err(Error::new(field.ident.span(), refusal));
    }
    let join = |separator, name: fn(&Field<'_>) -> String| {
        Vec::from_iter(fields.iter().map(|field| name(field))).join(separator)
    };
    let name = format_ident!("BY_{}", join("_", |field| field.ident.unraw().to_string().to_uppercase()));
    let stored_name = format!("unique:{}", join("+", |field| field.name.clone()));
    let docs = format!("Finds a record by its unique `{}`.", join("` and `", |field| field.name.clone()));
    let types = fields.iter().map(|field| types::inner(field.of, &["Option"]).unwrap_or(field.of));
    let values = fields.iter().map(|Field { ident, of, .. }| {
        let required = types::inner(of, &["Option"]).map(|_| quote!(?));
        quote!(::core::clone::Clone::clone(&__record.#ident) #required)
    });
    let definition = quote! {
        #[doc = #docs]
        #[allow(unused_parens)]
        pub const #name: ::throng::queries::Index<::throng::records::RecordServer<Self>, (#(#types),*)> =
            ::throng::queries::Index::new(#stored_name, |__state: &::core::option::Option<Self>| {
                let __entry = |__record: &Self| ::core::option::Option::Some(((#(#values),*), ()));
                ::core::iter::FromIterator::from_iter(__state.as_ref().and_then(__entry))
            })
            .unique();
    };
    Ok(Constant { name, definition })
}

impl Collection {
    fn constant(&self) -> Constant {
        let Collection { key, item, .. } = self;
        let stored_name = self.name.unraw().to_string();
        let name = format_ident!("{}", stored_name.to_uppercase(), span = self.name.span());
        let docs = format!("The collection `{stored_name}` of each record.");
        let definition = quote! {
            #[doc = #docs]
            pub const #name: ::throng::queries::Collection<::throng::records::RecordServer<Self>, #key, #item> =
                ::throng::queries::Collection::new(#stored_name);
        };
        Constant { name, definition }
    }

    /// An `ItemRelations`. An item goes with each record whose id is in its key.
    fn relations(&self) -> Result<TokenStream> {
        let Collection { key, item, .. } = self;
        let name = self.name.unraw().to_string();
        let private = quote!(::throng::records::__private);
        let mut declared = Vec::new();
        let mut found = Vec::new();
        for (member, of) in key_parts(key).into_iter().filter(|(_, of)| types::has_id(of)) {
            if !types::is_id(of) {
                return Err(Error::new_spanned(
                    of,
                    "an id in a key has to be the key, or a part of its tuple",
                ));
            }
            let declaration = item::declaration(&name, of, true);
            found.push(quote!(#private::add_references(#declaration, &(*__key) #member, __found);));
            declared.push(declaration);
        }
        let of_key = quote!(|__key, __found| { #(#found)* });
        Ok(quote_spanned! {types::span(item)=>
            #private::ItemRelations {
                name: #name,
                key: &[#(#declared),*],
                fields: <#item as ::throng::records::Item>::REFERENCES,
                find: |__key, __item| #private::find_in_item::<#key, #item>(__key, __item, #of_key),
                check: |__key, __item| #private::check_item::<#key, #item>(__key, __item, #of_key),
                clear: #private::clear_in_item::<#item>,
            }
        })
    }
}

/// Each part with the tokens that select it.
fn key_parts(key: &Type) -> Vec<(TokenStream, &Type)> {
    let Type::Tuple(tuple) = key else { return vec![(TokenStream::new(), key)] };
    let member = |index| {
        let index = syn::Index::from(index);
        quote!(.#index)
    };
    tuple.elems.iter().enumerate().map(|(index, of)| (member(index), of)).collect()
}
