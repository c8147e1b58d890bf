//! What the spelling of a type tells.

use proc_macro2::Span;
use syn::{GenericArgument, PathArguments, Type, spanned::Spanned};

const LISTS: [&str; 4] = ["BTreeSet", "HashSet", "Vec", "VecDeque"];

/// Errors point at the type. Names resolve in the derive, also if a macro has written the struct.
pub(super) fn span(of: &Type) -> Span {
    Span::call_site().located_at(of.span())
}

/// The last name in its path.
pub(super) fn name(of: &Type) -> Option<String> {
    match of {
        Type::Path(path) => Some(path.path.segments.last()?.ident.to_string()),
        Type::Group(group) => name(&group.elem),
        _ => None,
    }
}

/// The first type argument, if the type has one of these names.
pub(super) fn inner<'a>(of: &'a Type, names: &[&str]) -> Option<&'a Type> {
    let path = match of {
        Type::Path(path) => path,
        Type::Group(group) => return inner(&group.elem, names),
        _ => return None,
    };
    let last = path.path.segments.last().filter(|last| names.iter().any(|name| last.ident == name))?;
    let PathArguments::AngleBracketed(arguments) = &last.arguments else { return None };
    arguments.args.iter().find_map(|argument| match argument {
        GenericArgument::Type(inner) => Some(inner),
        _ => None,
    })
}

/// The type within its options and boxes.
pub(super) fn unwrapped(of: &Type) -> &Type {
    inner(of, &["Box", "Option"]).map_or(of, unwrapped)
}

/// The type of a list's or a set's elements.
pub(super) fn element(of: &Type) -> Option<&Type> {
    inner(unwrapped(of), &LISTS)
}

pub(super) fn is_id(of: &Type) -> bool {
    inner(of, &["Id"]).is_some()
}

/// Whether an `Id<T>` is among the type and its arguments.
pub(super) fn has_id(of: &Type) -> bool {
    is_id(of) || arguments(of).into_iter().any(has_id)
}

/// Whether a type like `Secret` or `SecretString` is among the type and its arguments.
pub(super) fn has_secret(of: &Type) -> bool {
    let secrets = ["Secret", "SecretBox", "SecretSlice", "SecretString", "SecretVec", "Zeroizing"];
    name(of).is_some_and(|name| secrets.contains(&&*name)) || arguments(of).into_iter().any(has_secret)
}

fn arguments(of: &Type) -> Vec<&Type> {
    match of {
        Type::Array(array) => vec![&array.elem],
        Type::Group(group) => vec![&group.elem],
        Type::Tuple(tuple) => tuple.elems.iter().collect(),
        Type::Path(path) => match path.path.segments.last().map(|last| &last.arguments) {
            Some(PathArguments::AngleBracketed(list)) => {
                let types = list.args.iter().filter_map(|argument| match argument {
                    GenericArgument::Type(inner) => Some(inner),
                    _ => None,
                });
                types.collect()
            }
            _ => Vec::new(),
        },
        _ => Vec::new(),
    }
}
