//! Text and JSON with placeholders (pure).

use std::{borrow::Cow, fmt::Write};

use serde_json::Value;
use toml::de::DeValue;

use super::fields::{Field, Mistake};

/// What the placeholders of one client stand for.
#[derive(Debug, Default)]
pub(crate) struct Variables {
    /// Clients are numbered from 1.
    pub(crate) client: u64,
    /// Its line of the data file.
    pub(crate) data: Value,
    /// The response to its login: a JSON object, or else a string.
    pub(crate) login: Value,
    /// The cookies of that response, each as `name=value`.
    pub(crate) cookies: Vec<String>,
}

/// Which placeholders a place in the scenario may have, and the values of `{env.NAME}`.
pub(super) struct Scope<'a> {
    pub(super) has_data: bool,
    pub(super) has_login: bool,
    pub(super) is_push: bool,
    pub(super) variable: &'a dyn Fn(&str) -> Option<String>,
}

#[derive(Debug, Default)]
pub(crate) struct Template(Vec<Part>);

#[derive(Debug)]
enum Part {
    /// In JSON, it is already encoded.
    Fixed(String),
    Placeholder(Placeholder, Encoding),
}

#[derive(Clone, Debug, PartialEq)]
enum Placeholder {
    Client {
        modulus: Option<u64>,
    },
    /// The number of the client's group, from 1.
    Group {
        size: u64,
    },
    Id,
    Stamp,
    /// The path of a field, with dots.
    Data(String),
    /// The path is empty for the whole response.
    Login(String),
}

#[derive(Clone, Copy, Debug)]
enum Encoding {
    Plain,
    InJsonString,
    JsonValue,
}

impl Template {
    pub(super) fn fixed(text: &str) -> Template {
        Template(vec![Part::Fixed(text.to_owned())])
    }

    /// Text, or another single value.
    pub(super) fn of_text(field: Field<'_>, scope: &Scope<'_>) -> Result<Template, Mistake> {
        match field.value {
            DeValue::String(text) => split(text, scope).map(Template).map_err(|cause| field.mistake(cause)),
            DeValue::Array(_) | DeValue::Table(_) => Err(field.mistake("has to be text or a number")),
            _ => Template::of_json(field, scope),
        }
    }

    pub(super) fn of_json(field: Field<'_>, scope: &Scope<'_>) -> Result<Template, Mistake> {
        let mut template = Template::default();
        template.add_json(field, scope)?;
        Ok(template)
    }

    /// The template between two fixed texts.
    pub(super) fn between(mut self, before: &str, after: &str) -> Template {
        self.0.insert(0, Part::Fixed(before.to_owned()));
        self.add(after);
        self
    }

    fn add_json(&mut self, field: Field<'_>, scope: &Scope<'_>) -> Result<(), Mistake> {
        let value: Value = match field.value {
            DeValue::String(text) => {
                self.add_string(split(text, scope).map_err(|cause| field.mistake(cause))?);
                return Ok(());
            }
            DeValue::Array(_) => return self.add_members(field.items(), false, scope),
            DeValue::Table(_) => return self.add_members(field.entries()?, true, scope),
            DeValue::Boolean(flag) => (*flag).into(),
            DeValue::Datetime(time) => time.to_string().into(),
            DeValue::Integer(number) => i64::from_str_radix(number.as_str(), number.radix()).ok().into(),
            DeValue::Float(number) => number.as_str().parse::<f64>().ok().into(),
        };
        if value.is_null() {
            return Err(
                field.mistake("is a number that is out of range or not finite, so it cannot be sent as JSON")
            );
        }
        self.add(&value.to_string());
        Ok(())
    }

    fn add_members(
        &mut self,
        members: Vec<Field<'_>>,
        has_keys: bool,
        scope: &Scope<'_>,
    ) -> Result<(), Mistake> {
        self.add(if has_keys { "{" } else { "[" });
        for (index, member) in members.into_iter().enumerate() {
            self.add(if index > 0 { "," } else { "" });
            if has_keys {
                self.add(&format!("{}:", Value::from(member.key)));
            }
            self.add_json(member, scope)?;
        }
        self.add(if has_keys { "}" } else { "]" });
        Ok(())
    }

    /// A placeholder that is the whole string keeps its type.
    fn add_string(&mut self, parts: Vec<Part>) {
        if let [Part::Placeholder(placeholder, _)] = &parts[..] {
            return self.0.push(Part::Placeholder(placeholder.clone(), Encoding::JsonValue));
        }
        self.add("\"");
        for part in parts {
            match part {
                Part::Fixed(text) => self.add(&escaped(&text)),
                Part::Placeholder(placeholder, _) => {
                    self.0.push(Part::Placeholder(placeholder, Encoding::InJsonString))
                }
            }
        }
        self.add("\"");
    }

    fn add(&mut self, text: &str) {
        match self.0.last_mut() {
            Some(Part::Fixed(last)) => last.push_str(text),
            _ => self.0.push(Part::Fixed(text.to_owned())),
        }
    }

    fn placeholders(&self) -> impl Iterator<Item = &Placeholder> {
        self.0.iter().filter_map(|part| match part {
            Part::Placeholder(placeholder, _) => Some(placeholder),
            Part::Fixed(_) => None,
        })
    }

    pub(super) fn has_stamp(&self) -> bool {
        self.placeholders().any(|placeholder| *placeholder == Placeholder::Stamp)
    }

    /// The first field of `{data.FIELD}` that a line lacks.
    pub(super) fn missing_data(&self, line: &Value) -> Option<&str> {
        self.placeholders().find_map(|placeholder| match placeholder {
            Placeholder::Data(path) if field(line, path).is_none() => Some(path.as_str()),
            _ => None,
        })
    }

    /// The first field of `{login.FIELD}` that a response lacks.
    pub(crate) fn missing_login(&self, response: &Value) -> Option<&str> {
        self.placeholders().find_map(|placeholder| match placeholder {
            Placeholder::Login(path) if field(response, path).is_none() => Some(path.as_str()),
            _ => None,
        })
    }

    /// The text of a template that is no payload of a push.
    pub(crate) fn text(&self, variables: &Variables) -> String {
        let mut text = String::new();
        self.write(&mut text, variables, (0, ""));
        text
    }

    /// Appends the text, with the id and the stamp of a push.
    pub(crate) fn write(&self, out: &mut String, variables: &Variables, (id, stamp): (u64, &str)) {
        for part in &self.0 {
            let (placeholder, encoding) = match part {
                Part::Fixed(text) => {
                    out.push_str(text);
                    continue;
                }
                Part::Placeholder(placeholder, encoding) => (placeholder, encoding),
            };
            let value = match placeholder {
                Placeholder::Client { modulus } => {
                    Cow::Owned((variables.client % modulus.unwrap_or(u64::MAX)).into())
                }
                Placeholder::Group { size } => Cow::Owned(variables.client.div_ceil(*size).into()),
                Placeholder::Id => Cow::Owned(id.into()),
                Placeholder::Stamp => Cow::Owned(stamp.into()),
                Placeholder::Data(path) => {
                    Cow::Borrowed(field(&variables.data, path).unwrap_or(&Value::Null))
                }
                Placeholder::Login(path) => {
                    Cow::Borrowed(field(&variables.login, path).unwrap_or(&Value::Null))
                }
            };
            let plain = || value.as_str().map_or_else(|| value.to_string().into(), Cow::Borrowed);
            // Writing to a string cannot fail.
            let _ = match encoding {
                Encoding::Plain => out.write_str(&plain()),
                Encoding::InJsonString => out.write_str(&escaped(&plain())),
                Encoding::JsonValue => write!(out, "{value}"),
            };
        }
    }

    /// Adds its text, or the strings of its JSON.
    pub(super) fn collect_texts(&self, variables: &Variables, texts: &mut Vec<String>) {
        let text = self.text(variables);
        collect_texts(&serde_json::from_str(&text).unwrap_or(Value::String(text)), texts);
    }
}

impl Variables {
    /// Adds the strings of the data and of the login.
    pub(super) fn collect_texts(&self, texts: &mut Vec<String>) {
        texts.extend(self.cookies.iter().filter_map(|cookie| Some(cookie.split_once('=')?.1.to_owned())));
        for value in [&self.data, &self.login] {
            collect_texts(value, texts);
        }
    }
}

fn collect_texts(value: &Value, texts: &mut Vec<String>) {
    match value {
        Value::String(text) => texts.push(text.clone()),
        Value::Array(values) => values.iter().for_each(|value| collect_texts(value, texts)),
        Value::Object(fields) => fields.values().for_each(|value| collect_texts(value, texts)),
        _ => {}
    }
}

fn field<'a>(value: &'a Value, path: &str) -> Option<&'a Value> {
    path.split_terminator('.').try_fold(value, |value, name| value.get(name))
}

fn escaped(text: &str) -> String {
    let string = Value::from(text).to_string();
    string[1..string.len() - 1].to_owned()
}

/// The error continues a sentence whose subject is the key.
fn split(mut text: &str, scope: &Scope<'_>) -> Result<Vec<Part>, String> {
    let mut template = Template::default();
    while let Some(at) = text.find(['{', '}']) {
        let (before, rest) = text.split_at(at);
        if !before.is_empty() {
            template.add(before);
        }
        if rest.starts_with("{{") || rest.starts_with("}}") {
            template.add(&rest[..1]);
            text = &rest[2..];
            continue;
        }
        let inside = rest.strip_prefix('{').and_then(|rest| rest.split_once('}'));
        let (name, after) = inside.ok_or("has a single brace; write {{ or }} for the character")?;
        match name.trim().strip_prefix("env.") {
            Some(name) => template.add(
                &(scope.variable)(name)
                    .ok_or_else(|| format!("needs the environment variable {name}, which is not set"))?,
            ),
            None => template.0.push(Part::Placeholder(placeholder(name.trim(), scope)?, Encoding::Plain)),
        }
        text = after;
    }
    if !text.is_empty() {
        template.add(text);
    }
    Ok(template.0)
}

fn placeholder(name: &str, scope: &Scope<'_>) -> Result<Placeholder, String> {
    let (head, rest) = name.split_at(name.find(['.', '%', '/']).unwrap_or(name.len()));
    let (head, (separator, rest)) = (head.trim(), rest.split_at(rest.len().min(1)));
    match (head, separator) {
        ("client", "") => Ok(Placeholder::Client { modulus: None }),
        ("client", "%") => match rest.trim().parse() {
            Ok(modulus @ 1..) => Ok(Placeholder::Client { modulus: Some(modulus) }),
            _ => Err("needs a number above 0 in {client % N}".to_owned()),
        },
        ("client", "/") => match rest.trim().parse() {
            Ok(size @ 1..) => Ok(Placeholder::Group { size }),
            _ => Err("needs a number above 0 in {client / N}".to_owned()),
        },
        ("id" | "stamp", "") if !scope.is_push => Err(format!("cannot have {{{head}}}, which is only for the payload of a push")),
        ("id", "") => Ok(Placeholder::Id),
        ("stamp", "") => Ok(Placeholder::Stamp),
        ("data", ".") if scope.has_data => Ok(Placeholder::Data(rest.to_owned())),
        ("data", ".") => Err(r#"has {data.…}, which needs a file: write data = "clients.jsonl" at the top"#.to_owned()),
        ("login", "" | ".") if scope.has_login => Ok(Placeholder::Login(rest.to_owned())),
        ("login", "" | ".") => Err("has {login}, which needs an earlier `login` of its client".to_owned()),
        _ => Err("has an unknown placeholder; there are {client}, {client % N}, {client / N}, {stamp}, {id}, {env.NAME}, \
                  {data.FIELD}, {login} and {login.FIELD}, and {{ and }} stand for braces".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn j28_placeholders_are_escaped_in_text_and_keep_their_type_alone() {
        let toml = r#"{ a = "{client % 10}", b = "r:{ client }/{data.user.name}{{}}", c = ["{data.user}", 0x10, 1.5, true, ""],
            d = "{stamp}", e = "{id}", "f\"" = "{env.KEY}", g = "{login}" }"#;
        let value = DeValue::parse(toml).unwrap();
        let scope =
            Scope { has_data: true, has_login: true, is_push: true, variable: &|_| Some("{\"\n".to_owned()) };
        let template =
            Template::of_json(Field { key: "payload", value: value.get_ref(), offset: 0 }, &scope).unwrap();
        let variables = Variables {
            client: 13,
            data: json!({ "user": { "name": "\"ä\\" } }),
            login: json!("t"),
            cookies: Vec::new(),
        };
        let mut text = String::new();
        template.write(&mut text, &variables, (7, "s"));
        let expected = json!({ "a": 3, "b": "r:13/\"ä\\{}", "c": [{ "name": "\"ä\\" }, 16, 1.5, true, ""], "d": "s", "e": 7, "f\"": "{\"\n", "g": "t" });
        assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), expected);
        assert_eq!(template.missing_data(&json!({ "user": {} })), Some("user.name"));
    }
}
