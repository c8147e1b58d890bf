//! Expands the attributes of an element, and refuses values that would become code.

use std::collections::HashSet;

use quote::{quote, quote_spanned};
use rstml::node::{KeyedAttribute, KeyedAttributeValue, NodeAttribute, NodeBlock};
use syn::{Error, Expr, ExprLit, ExprRange, Lit, Result};

use crate::branch::location;
use crate::directives;
use crate::parse::{self, Element};
use crate::template::{Template, local};

/// The bindings of the client that take an event or commands. It ignores other names without a warning.
const EVENTS: &str = "\
    auto-recover, blur, change, click, click-away, connected, disconnected, focus, keydown, \
    keyup, mounted, remove, submit, viewport-bottom, viewport-top, window-blur, \
    window-focus, window-keydown, window-keyup";
/// For these the client runs only commands, and throws for the name of an event.
const COMMANDS_ONLY: [&str; 4] = ["connected", "disconnected", "mounted", "remove"];

pub(crate) fn expand_all(template: &mut Template, element: &Element) -> Result<()> {
    let mut seen = HashSet::new();
    for attribute in element.attributes() {
        let attribute = match attribute {
            NodeAttribute::Attribute(attribute) => attribute,
            NodeAttribute::Block(block) => {
                spread(template, element, block)?;
                continue;
            }
        };
        let name = attribute.key.to_string();
        let is_directive =
            directives::NAMES.contains(&name.as_str()) && !directives::is_html_for(element, attribute);
        if !seen.insert((name.to_ascii_lowercase(), is_directive)) {
            return Err(Error::new_spanned(&attribute.key, format!("`{name}` is given twice: remove one")));
        }
        match name.as_str() {
            _ if is_directive => {}
            "patch" => link(template, element, attribute, "patch")?,
            "navigate" => link(template, element, attribute, "redirect")?,
            "replace" if is_bare(attribute) => {}
            "replace" => return Err(Error::new_spanned(attribute, "`replace` takes no value")),
            name => match name.strip_prefix("on:") {
                Some(name) => event(template, attribute, name)?,
                None => plain(template, element, attribute, name)?,
            },
        }
    }
    Ok(())
}

fn plain(template: &mut Template, element: &Element, attribute: &KeyedAttribute, name: &str) -> Result<()> {
    if is_bare(attribute) {
        template.markup(&format!(" {name}"));
        return Ok(());
    }
    // `disabled="false"` would disable the element, so a boolean needs braces.
    let is_boolean = matches!(attribute.value(), Some(Expr::Lit(ExprLit { lit: Lit::Bool(_), .. })));
    if let Some(literal) = attribute.value_literal_string().filter(|_| !is_boolean) {
        template.markup(&format!(" {name}=\""));
        template.text(&literal);
        template.markup("\"");
        return Ok(());
    }
    if let Some(message) = refusal(element, &name.to_ascii_lowercase()) {
        return Err(Error::new_spanned(attribute, message));
    }
    let value = parse::expression(parse::braces(attribute)?)?;
    let builder = local("builder");
    let tag = tag(element);
    template.slot(quote_spanned! { location(&value) =>
        __html::value(&(#value)).write_attribute(&mut #builder.tree, #tag, #name);
    });
    Ok(())
}

fn link(template: &mut Template, element: &Element, attribute: &KeyedAttribute, kind: &str) -> Result<()> {
    if tag(element) != "a" || parse::attribute(element, "href").is_some() {
        let message = format!("`{}` belongs on an `<a>`, in place of its `href`", attribute.key);
        return Err(Error::new_spanned(&attribute.key, message));
    }
    plain(template, element, attribute, "href")?;
    let state = if parse::attribute(element, "replace").is_some() { "replace" } else { "push" };
    template.markup(&format!(" data-phx-link=\"{kind}\" data-phx-link-state=\"{state}\""));
    Ok(())
}

fn event(template: &mut Template, attribute: &KeyedAttribute, name: &str) -> Result<()> {
    if !EVENTS.split(", ").any(|known| known == name) {
        let message = format!("the client has no event `{name}`: use a hook, or one of {EVENTS}");
        return Err(Error::new_spanned(&attribute.key, message));
    }
    let binding = parse::expression(parse::braces(attribute)?)?;
    let builder = local("builder");
    // Single quotes, so that the double quotes of the event's JSON need no escaping.
    template.markup(&format!(" phx-{name}='"));
    if COMMANDS_ONLY.contains(&name) {
        template.slot(quote_spanned! { location(&binding) => #builder.commands(#binding); });
    } else {
        template.slot(quote_spanned! { location(&binding) => #builder.event(#binding); });
    }
    template.markup("'");
    Ok(())
}

fn spread(template: &mut Template, element: &Element, block: &NodeBlock) -> Result<()> {
    let value = block.try_block().map(parse::expression).transpose()?;
    let Some(Expr::Range(ExprRange { start: None, end: Some(pairs), .. })) = value else {
        return Err(Error::new_spanned(
            block,
            "expected `name={value}`, or `{..pairs}` for several attributes",
        ));
    };
    if let Some(message) = refusal(element, "content") {
        return Err(Error::new_spanned(block, message));
    }
    let builder = local("builder");
    let tag = tag(element);
    template.slot(quote! { __html::spread(&mut #builder.tree, #tag, #pairs); });
    Ok(())
}

/// Says why an attribute cannot take a value. `throng-live` drops the same names from spreads.
fn refusal(element: &Element, name: &str) -> Option<String> {
    match name {
        "attributename" | "http-equiv" => {
            Some("this attribute takes only quoted text, because it decides what the others mean".to_owned())
        }
        "content" if parse::has_literal(element, "http-equiv", "refresh") => Some(
            "a refresh takes only quoted text, because a value could lead anywhere: use a redirect"
                .to_owned(),
        ),
        _ if name.starts_with("on") => Some(format!(
            "`{name}` takes only quoted text, because a value would run as JavaScript: \
             use an event such as `on:click`, or a `data-` attribute"
        )),
        _ => None,
    }
}

fn is_bare(attribute: &KeyedAttribute) -> bool {
    matches!(attribute.possible_value, KeyedAttributeValue::None)
}

fn tag(element: &Element) -> String {
    element.name().to_string().to_ascii_lowercase()
}
