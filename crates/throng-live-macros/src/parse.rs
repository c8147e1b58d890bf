//! Parses a template with rstml, and the Rust in its braces with syn.

use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use rstml::node::{Infallible, KeyedAttribute, Node, NodeAttribute, NodeElement};
use rstml::{Parser, ParserConfig};
use syn::{Block, Error, Expr, Result, Stmt};

pub(crate) type Element = NodeElement<Infallible>;

/// The elements that have no closing tag.
pub(crate) const VOID_ELEMENTS: [&str; 13] =
    ["area", "base", "br", "col", "embed", "hr", "img", "input", "link", "meta", "source", "track", "wbr"];

/// Parses a template. Reports its first mistake only, because the others usually follow from it.
pub(crate) fn nodes(tokens: TokenStream) -> Result<Vec<Node>> {
    let config = ParserConfig::new().always_self_closed_elements(VOID_ELEMENTS.into());
    let tokens: TokenStream = tokens.into_iter().map(defer_braces).collect();
    let (nodes, diagnostics) = Parser::new(config).parse_recoverable(tokens).split_vec();
    check_closing_tags(&nodes)?;
    match diagnostics.into_iter().flat_map(Error::from).next() {
        Some(error) => Err(error),
        None => Ok(nodes),
    }
}

/// Returns the tokens between the braces of a block that [`nodes`] has parsed.
pub(crate) fn content(block: &Block) -> Result<TokenStream> {
    match block.stmts.first() {
        Some(Stmt::Macro(unparsed)) if !unparsed.mac.tokens.is_empty() => Ok(unparsed.mac.tokens.clone()),
        _ => Err(Error::new(block.brace_token.span.join(), "expected a value between the braces")),
    }
}

/// Parses the content of a block. A single expression loses its braces, which would move its value.
pub(crate) fn expression(block: &Block) -> Result<Expr> {
    let content = content(block)?;
    let mut braced = Group::new(Delimiter::Brace, content.clone());
    braced.set_span(block.brace_token.span.join());
    syn::parse2(content).or_else(|_| syn::parse2(braced.into_token_stream()))
}

/// Returns the braces that are the value of an attribute.
pub(crate) fn braces(attribute: &KeyedAttribute) -> Result<&Block> {
    let name = &attribute.key;
    match attribute.value() {
        Some(Expr::Block(value)) => Ok(&value.block),
        _ => Err(Error::new_spanned(name, format!("expected a value in braces: `{name}={{…}}`"))),
    }
}

/// Finds an attribute of an element by its name.
pub(crate) fn attribute<'a>(element: &'a Element, name: &str) -> Option<&'a KeyedAttribute> {
    attributes(element, name).next()
}

/// Finds all attributes with a name. A label can have two `for`: a loop, and the id of its input.
pub(crate) fn attributes<'a>(element: &'a Element, name: &str) -> impl Iterator<Item = &'a KeyedAttribute> {
    element.attributes().iter().filter_map(move |attribute| match attribute {
        NodeAttribute::Attribute(found) if found.key.to_string().eq_ignore_ascii_case(name) => Some(found),
        _ => None,
    })
}

/// Whether an element has an attribute with this literal value.
pub(crate) fn has_literal(element: &Element, name: &str, value: &str) -> bool {
    let literal = attribute(element, name).and_then(KeyedAttribute::value_literal_string);
    literal.is_some_and(|literal| literal.trim().eq_ignore_ascii_case(value))
}

/// Braces also hold `row in rows`, which is no Rust block. As the argument of a macro, their content passes
/// rstml unread, and is parsed once its place is known.
fn defer_braces(token: TokenTree) -> TokenTree {
    match token {
        TokenTree::Group(braces) if braces.delimiter() == Delimiter::Brace => {
            let mut deferred = Group::new(Delimiter::Brace, quote! { unparsed! #braces });
            deferred.set_span(braces.span());
            deferred.into()
        }
        // rstml would read `rel="preload" as` as a cast. Names of attributes ignore case.
        TokenTree::Ident(name) if name == "as" => syn::Ident::new("AS", name.span()).into(),
        token => token,
    }
}

/// Reports the innermost element that ends with the tag of another element.
fn check_closing_tags(nodes: &[Node]) -> Result<()> {
    for node in nodes {
        if let Some(children) = node.children() {
            check_closing_tags(children)?;
        }
        let Node::Element(Element { open_tag, close_tag: Some(close_tag), .. }) = node else { continue };
        let opened = open_tag.name.to_string();
        let closed = close_tag.name.to_string();
        if VOID_ELEMENTS.contains(&closed.as_str()) {
            return Err(Error::new_spanned(close_tag, format!("`<{closed}>` has no closing tag: remove it")));
        }
        if opened != closed {
            let message = format!("`<{opened}>` is not closed: expected `</{opened}>`, found `</{closed}>`");
            return Err(Error::new_spanned(&open_tag.name, message));
        }
    }
    Ok(())
}
