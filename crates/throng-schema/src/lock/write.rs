//! Writes the text of a lock file.

use std::fmt::{self, Display, Formatter};

use super::{
    Behaviors, Definition, FORMAT_VERSION, Lock, Parts, Shape,
    behavior::{self, PREFIX},
    tokens::is_word_character,
};
use crate::value::Value;

const HEADER: &str = "\
# The types that this program stores and sends. Commit this file, and do not edit it.
# `THRONG_SCHEMA=update cargo test` records safe changes.";

/// A name, in quotes unless it is a word.
struct Name<'a>(&'a str);

impl Display for Lock {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        writeln!(f, "{HEADER}\nformat {FORMAT_VERSION}\n{PREFIX} behavior {}", behavior::VERSION)?;
        for ((kind, name), parts) in &self.items {
            writeln!(f, "\n{} {}", kind.keyword(), Name(name))?;
            write_parts(parts, f)?;
        }
        for (name, definition) in &self.definitions {
            write!(f, "\n{} {}", definition.kind.keyword(), Name(name))?;
            write_definition(definition, f)?;
        }
        Ok(())
    }
}

fn write_parts(parts: &Parts, f: &mut Formatter<'_>) -> fmt::Result {
    for ((role, label), part) in parts {
        write!(f, "  {}", role.keyword())?;
        write_if(!label.is_empty(), Name(label), f)?;
        if !role.is_setting() {
            write!(f, ": {}", part.shape)?;
        }
        write_if(part.is_current, "current", f)?;
        if let Some(default) = &part.default {
            write!(f, " default {default}")?;
        }
        writeln!(f)?;
        write_behaviors(&part.shape.behaviors(), f)?;
    }
    Ok(())
}

fn write_definition(definition: &Definition, f: &mut Formatter<'_>) -> fmt::Result {
    let kind = definition.kind;
    write_if(definition.is_closed != kind.has_variants(), kind.attribute(), f)?;
    writeln!(f)?;
    for member in &definition.members {
        write!(f, "  {} {}", kind.member_keyword(), Name(&member.name))?;
        if let Some(shape) = &member.shape {
            write!(f, ": {shape}")?;
        }
        write_if(member.is_optional, "optional", f)?;
        write_if(member.is_skipped, "skipped", f)?;
        for alias in &member.aliases {
            write!(f, " alias {}", Name(alias))?;
        }
        writeln!(f)?;
        if let Some(shape) = &member.shape {
            write_behaviors(&shape.behaviors(), f)?;
        }
    }
    for name in &definition.removed {
        writeln!(f, "  removed {}", Name(name))?;
    }
    for (sample, behaviors) in &definition.samples {
        writeln!(f, "  sample {sample}")?;
        write_behaviors(behaviors, f)?;
    }
    Ok(())
}

fn write_behaviors(behaviors: &Behaviors, f: &mut Formatter<'_>) -> fmt::Result {
    for (path, behavior) in behaviors.iter().filter(|(_, behavior)| !behavior.is_empty()) {
        let properties = behavior.iter().map(|(property, value)| format!("{} {value}", property.keyword()));
        writeln!(f, "    {PREFIX} [{}] {}", joined(path), joined(properties))?;
    }
    Ok(())
}

fn write_if(condition: bool, word: impl Display, f: &mut Formatter<'_>) -> fmt::Result {
    if condition { write!(f, " {word}") } else { Ok(()) }
}

fn joined(items: impl IntoIterator<Item: ToString>) -> String {
    Vec::from_iter(items.into_iter().map(|item| item.to_string())).join(", ")
}

impl Display for Shape {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self.arguments.as_slice() {
            [] => Name(&self.name).fmt(f),
            arguments => write!(f, "{}<{}>", Name(&self.name), joined(arguments)),
        }
    }
}

impl Display for Value {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Value::Null => f.write_str("null"),
            Value::Bool(value) => value.fmt(f),
            Value::Integer(number) => number.fmt(f),
            Value::Float(bits) => write!(f, "{:?}", f64::from_bits(*bits)),
            Value::String(text) => serde_json::Value::from(text.as_str()).fmt(f),
            Value::Bytes(bytes) => {
                write!(f, "0x{}", String::from_iter(bytes.iter().map(|byte| format!("{byte:02x}"))))
            }
            Value::List(items) => write!(f, "[{}]", joined(items)),
            Value::Map(entries) => {
                write!(f, "{{{}}}", joined(entries.iter().map(|(key, value)| format!("{key}: {value}"))))
            }
        }
    }
}

impl Display for Name<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match !self.0.is_empty() && self.0.chars().all(is_word_character) {
            true => f.write_str(self.0),
            false => Value::from(self.0).fmt(f),
        }
    }
}
