//! Works with the results of `std::any::type_name`. Their spelling may change with the compiler, so a
//! name that only differs from the locked name is no change.

/// Removes the options and pointers around a type.
pub(super) fn unwrapped(name: &'static str) -> &'static str {
    let wrappers = ["core::option::Option<", "alloc::boxed::Box<", "alloc::sync::Arc<", "alloc::rc::Rc<"];
    let inner = wrappers.iter().find_map(|wrapper| name.strip_prefix(wrapper)?.strip_suffix('>'));
    inner.map_or(name, unwrapped)
}

/// Whether a program can name the type. It cannot name those that serde's derive makes or uses.
pub(super) fn is_public(name: &str) -> bool {
    !name.is_empty() && !name.contains("::__") && !is_buffer(name)
}

/// Whether it is the type in which serde keeps input for later.
pub(super) fn is_buffer(name: &str) -> bool {
    name.starts_with("serde") && name.contains("::Content")
}

/// Whether it is the type that serde's derive makes for `with` and `deserialize_with`.
pub(super) fn is_conversion(name: &str) -> bool {
    name.contains("::__DeserializeWith")
}

/// Removes the modules: `Result<u64, Error>`.
pub(super) fn short(name: &str) -> String {
    let paths = name.split_inclusive(|character: char| "<>()[],;& ".contains(character));
    paths.map(|path| path.rsplit("::").next().unwrap_or(path)).collect()
}
