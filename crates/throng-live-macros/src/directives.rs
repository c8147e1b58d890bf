//! The attributes that hide or repeat their element: `if`, `for`, `key` and `stream`.

use proc_macro2::TokenStream;
use quote::quote;
use rstml::node::{KeyedAttribute, Node};
use syn::parse::{ParseStream, Parser};
use syn::{Error, Expr, Pat, Result, Token};

use crate::parse::{self, Element};
use crate::template::{Template, is_skippable, local};

pub(crate) const NAMES: [&str; 4] = ["for", "if", "key", "stream"];

/// How often an element is rendered.
pub(crate) enum Directives {
    Once,
    If(Expr),
    For { rows: Box<Rows>, condition: Option<Expr>, key: Option<Box<Expr>> },
    Stream(Box<Rows>),
}

/// `pattern in source`.
pub(crate) struct Rows {
    pattern: Pat,
    source: Expr,
}

impl Directives {
    pub(crate) fn parse(element: &Element) -> Result<Self> {
        let find = |name| parse::attribute(element, name);
        let value = |attribute| parse::expression(parse::braces(attribute)?);
        if let Some(stream) = find("stream") {
            if let Some(other) = ["for", "id", "if", "key"].into_iter().find_map(find) {
                let message = format!("a stream decides its rows and their ids: remove `{}`", other.key);
                return Err(Error::new_spanned(&other.key, message));
            }
            return Ok(Directives::Stream(Rows::parse(stream)?));
        }
        let condition = find("if").map(value).transpose()?;
        let mut loops = parse::attributes(element, "for").filter(|found| !is_html_for(element, found));
        if let Some(rows) = loops.next() {
            let key = find("key").map(value).transpose()?.map(Box::new);
            return Ok(Directives::For { rows: Rows::parse(rows)?, condition, key });
        }
        if let Some(key) = find("key") {
            return Err(Error::new_spanned(
                &key.key,
                "`key` belongs on the element with `for={row in rows}`",
            ));
        }
        Ok(condition.map_or(Directives::Once, Directives::If))
    }

    pub(crate) fn expand(self, parent: &mut Template, element: &Element) -> Result<()> {
        let separate = || Template::of_element(element);
        match self {
            Directives::Once if is_worth_skipping(element) => parent.slot(separate()?.into_node()),
            Directives::Once => parent.element(element)?,
            Directives::If(condition) => parent.slot(conditional(separate()?, &condition)),
            Directives::For { rows, condition, key } => parent.slot(rows.list(separate()?, condition, key)),
            Directives::Stream(rows) => parent.slot(rows.stream(separate()?)),
        }
        Ok(())
    }
}

impl Rows {
    fn parse(attribute: &KeyedAttribute) -> Result<Box<Self>> {
        let parser = |input: ParseStream| {
            let pattern = Pat::parse_multi_with_leading_vert(input)?;
            input.parse::<Token![in]>()?;
            Ok(Box::new(Rows { pattern, source: input.parse()? }))
        };
        let braces = parse::braces(attribute)?;
        let mistake = |_| Error::new_spanned(braces, format!("expected `{}={{row in rows}}`", attribute.key));
        parser.parse2(parse::content(braces)?).map_err(mistake)
    }

    fn list(&self, row: Template, condition: Option<Expr>, key: Option<Box<Expr>>) -> TokenStream {
        let Rows { pattern, source } = self;
        let [builder, list] = ["builder", "list"].map(local);
        let (constant, statements) = row.into_parts();
        let mut body = match key {
            Some(key) => quote! { #builder.tree.keyed_row(&mut #list, &(#key)); #statements },
            None => quote! { #builder.tree.row(&mut #list); #statements },
        };
        if let Some(condition) = condition {
            body = quote! { if #condition { #body } };
        }
        quote! {{
            let mut #list = #builder.tree.list(#constant);
            for #pattern in #source { #body }
        };}
    }

    fn stream(&self, row: Template) -> TokenStream {
        let Rows { pattern, source } = self;
        let [builder, id, list, pending] = ["builder", "id", "list", "pending"].map(local);
        let (constant, statements) = row.into_parts();
        quote! {{
            let #pending = __html::PendingRows::new(#source, &mut #builder.tree);
            let mut #list = #builder.tree.list(#constant);
            for (#id, #pattern) in #pending.iter() {
                #builder.tree.row(&mut #list);
                #statements
            }
        };}
    }
}

/// Whether an element gets a template of its own, because the client skips only whole templates.
fn is_worth_skipping(element: &Element) -> bool {
    let is_row = |node: &Node| {
        let Node::Element(row) = node else { return false };
        parse::attribute(row, "stream").is_some()
            || parse::attributes(row, "for").any(|found| !is_html_for(row, found))
    };
    is_skippable(element) && element.children.iter().any(is_row)
}

fn conditional(template: Template, condition: &Expr) -> TokenStream {
    let builder = local("builder");
    let node = template.into_node();
    quote! { if #condition { #node } else { #builder.tree.empty(); }; }
}

/// Whether an attribute is the `for` of HTML, as in `<label for={id}>`, and no loop.
pub(crate) fn is_html_for(element: &Element, attribute: &KeyedAttribute) -> bool {
    let name = element.name().to_string();
    let has_own_for = name == "label" || name == "output" || name.contains('-');
    has_own_for && attribute.key.to_string() == "for" && Rows::parse(attribute).is_err()
}

/// Checks that the parent of a stream's rows tells the client to keep them.
pub(crate) fn check_stream_container(element: &Element) -> Result<()> {
    let is_stream =
        |node: &Node| matches!(node, Node::Element(row) if parse::attribute(row, "stream").is_some());
    let keeps_rows =
        parse::has_literal(element, "phx-update", "stream") && parse::attribute(element, "id").is_some();
    if element.children.iter().any(is_stream) && !keeps_rows {
        let message = "the container of a stream needs an `id` and `phx-update=\"stream\"`";
        return Err(Error::new_spanned(element.name(), message));
    }
    Ok(())
}
