//! Parses the text of a lock file. Blank lines, comments, indentation and line endings do not count.

use super::{
    Behavior, Behaviors, Definition, DefinitionKind, FORMAT_VERSION, ItemKind, Lock, LockedPart, Member,
    Parts, Property, Role, Shape,
    behavior::{self, PREFIX},
    tokens::Tokens,
};
use crate::{SchemaError, value::Value};

const REPEATED: &str = "an earlier line has the same name";

/// What the following lines belong to.
enum Section {
    Start,
    /// An item, and its latest part.
    Item((ItemKind, String), Option<(Role, String)>),
    /// A definition, and its latest sample.
    Definition(String, Option<Value>),
}

impl Lock {
    pub(crate) fn parse(text: &str) -> Result<Lock, SchemaError> {
        let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim).zip(1..);
        let mut lines = lines.filter(|(line, _)| !line.is_empty());
        let (first, line) = lines.find(|(line, _)| !line.starts_with('#')).unwrap_or(("", 1));
        match first.strip_prefix("format ").and_then(|version| version.parse().ok()) {
            Some(FORMAT_VERSION) => {}
            Some(version) if version > FORMAT_VERSION => return Err(SchemaError::NewerFormat(version)),
            _ => return Err(SchemaError::Malformed { line, cause: "expected `format 1`".to_owned() }),
        }
        let mut lock = Lock::default();
        let mut section = Section::Start;
        for (text, line) in lines {
            let parsed = match text.strip_prefix(PREFIX) {
                Some(text) => lock.parse_behavior_line(&mut Tokens::new(text), &section),
                None if text.starts_with('#') => Ok(()),
                None => lock.parse_line(text, &mut section),
            };
            parsed.map_err(|cause| SchemaError::Malformed { line, cause })?;
        }
        let parts = lock.items.values().flat_map(Parts::values).map(|part| &part.shape);
        let members = lock.definitions.values().flat_map(|definition| &definition.members);
        let mut shapes = parts.chain(members.flat_map(|member| &member.shape));
        if let Some(name) = shapes.find_map(|shape| lock.undefined_name(shape)) {
            let cause = format!("the file ends without the definition of `{name}`");
            return Err(SchemaError::Malformed { line: text.lines().count(), cause });
        }
        Ok(lock)
    }

    fn undefined_name<'a>(&self, shape: &'a Shape) -> Option<&'a str> {
        if !Shape::is_built_in(&shape.name) && !self.definitions.contains_key(&shape.name) {
            return Some(&shape.name);
        }
        shape.arguments.iter().find_map(|argument| self.undefined_name(argument))
    }

    /// Skips the lines of another version, as a release without these lines does.
    fn parse_behavior_line(&mut self, tokens: &mut Tokens<'_>, section: &Section) -> Result<(), String> {
        if tokens.skip_word("behavior") {
            self.has_behavior = tokens.word()?.parse() == Ok(behavior::VERSION);
        } else if tokens.skip_word("accepted") {
            self.accepted.insert(tokens.name()?);
        } else if self.has_behavior {
            let path = tokens.value()?;
            let behavior =
                self.behavior_at(section, path.items()).ok_or("the line above has no such part")?;
            *behavior = parse_behavior(tokens)?;
        }
        Ok(())
    }

    fn behavior_at(&mut self, section: &Section, path: &[Value]) -> Option<&mut Behavior> {
        match section {
            Section::Start => None,
            Section::Item(name, part) => {
                self.items.get_mut(name)?.get_mut(part.as_ref()?)?.shape.behavior_at(path)
            }
            Section::Definition(name, None) => {
                self.definitions.get_mut(name)?.members.last_mut()?.shape.as_mut()?.behavior_at(path)
            }
            Section::Definition(name, Some(sample)) => Some(
                self.definitions.get_mut(name)?.samples.get_mut(sample)?.entry(path.to_vec()).or_default(),
            ),
        }
    }

    fn parse_line(&mut self, line: &str, section: &mut Section) -> Result<(), String> {
        if line.starts_with("<<<<<<<") {
            return Err("it begins a merge conflict".to_owned());
        }
        let tokens = &mut Tokens::new(line);
        let keyword = tokens.word()?;
        let is_repeated = if let Some(kind) = ItemKind::from_keyword(keyword) {
            let name = (kind, tokens.name()?);
            *section = Section::Item(name.clone(), None);
            self.items.insert(name, Parts::new()).is_some()
        } else if let Some(kind) = DefinitionKind::from_keyword(keyword) {
            let name = tokens.name()?;
            let mut definition = Definition::new(kind);
            definition.is_closed ^= tokens.skip_word(kind.attribute());
            *section = Section::Definition(name.clone(), None);
            self.definitions.insert(name, definition).is_some()
        } else if let Section::Item(name, latest) = section
            && let Some(role) = Role::from_keyword(keyword)
        {
            let (label, part) =
                if role.is_setting() { parse_setting(role, tokens)? } else { parse_part(tokens)? };
            *latest = Some((role, label.clone()));
            self.items.entry(name.clone()).or_default().insert((role, label), part).is_some()
        } else if let Section::Definition(name, latest) = section
            && let Some(definition) = self.definitions.get_mut(name)
        {
            parse_definition_line(keyword, tokens, definition, latest)?;
            false
        } else {
            return Err(format!("unexpected `{keyword}`"));
        };
        if is_repeated { Err(REPEATED.to_owned()) } else { tokens.expect_end() }
    }
}

fn parse_behavior(tokens: &mut Tokens<'_>) -> Result<Behavior, String> {
    let mut behavior = Behavior::new();
    while behavior.is_empty() || tokens.skip(',') {
        let word = tokens.word()?;
        let property = Property::from_keyword(word).ok_or_else(|| format!("unexpected `{word}`"))?;
        behavior.insert(property, tokens.value()?);
    }
    tokens.expect_end().map(|()| behavior)
}

fn parse_setting(role: Role, tokens: &mut Tokens<'_>) -> Result<(String, LockedPart), String> {
    let label = tokens.name()?;
    if role == Role::Version && label.parse::<u32>().is_err() {
        return Err("expected a number".to_owned());
    }
    Ok((label, LockedPart { shape: Shape::named("unit"), is_current: false, default: None }))
}

fn parse_part(tokens: &mut Tokens<'_>) -> Result<(String, LockedPart), String> {
    let mut label = String::new();
    if !tokens.skip(':') {
        label = tokens.name()?;
        tokens.expect(':')?;
    }
    let shape = tokens.shape()?;
    let is_current = tokens.skip_word("current");
    let default = tokens.skip_word("default").then(|| tokens.value()).transpose()?;
    Ok((label, LockedPart { shape, is_current, default }))
}

fn parse_definition_line(
    keyword: &str,
    tokens: &mut Tokens<'_>,
    into: &mut Definition,
    latest_sample: &mut Option<Value>,
) -> Result<(), String> {
    match keyword {
        "removed" => into.removed.extend([tokens.name()?]),
        "sample" => {
            let sample = latest_sample.insert(tokens.value()?);
            into.samples.insert(sample.clone(), Behaviors::new());
        }
        _ if keyword == into.kind.member_keyword() => {
            let member = parse_member(tokens)?;
            if into.member(&member.name).is_some() {
                return Err(REPEATED.to_owned());
            }
            if member.shape.is_none() && !into.kind.has_variants() {
                return Err("expected `:`".to_owned());
            }
            into.members.push(member);
        }
        _ => return Err(format!("unexpected `{keyword}`")),
    }
    Ok(())
}

fn parse_member(tokens: &mut Tokens<'_>) -> Result<Member, String> {
    let mut member = Member::named(&tokens.name()?);
    member.shape = tokens.skip(':').then(|| tokens.shape()).transpose()?;
    member.is_optional = tokens.skip_word("optional");
    member.is_skipped = tokens.skip_word("skipped");
    while tokens.skip_word("alias") {
        member.aliases.push(tokens.name()?);
    }
    Ok(member)
}
