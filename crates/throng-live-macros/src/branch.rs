//! Expands a value between tags.
//!
//! An `html!` in a branch of `if` or `match` is expanded in place. It then writes to the buffer of the outer
//! template and has its type of events, and `if` needs no `else`.

use proc_macro2::{Span, TokenStream};
use quote::{ToTokens, quote, quote_spanned};
use syn::spanned::Spanned;
use syn::{Block, Expr, ExprIf, ExprMacro, ExprMatch, Macro, Result, Stmt};

use crate::template::{Template, local};

/// Returns the statement that writes a value.
pub(crate) fn expand(value: Expr) -> Result<TokenStream> {
    let builder = local("builder");
    match value {
        Expr::Macro(call) if is_one_of(&call.mac, &["html"]) => Template::expand(call.mac.tokens),
        Expr::Macro(call) if is_one_of(&call.mac, &["panic", "todo", "unreachable"]) => Ok(quote! { #call; }),
        Expr::If(branches) if is_template(&value) => expand_if(branches),
        Expr::Match(branches) if is_template(&value) => expand_match(branches),
        Expr::Block(inner) if is_template(&value) => expand_block(inner.block),
        Expr::ForLoop(rows) => {
            Err(syn::Error::new_spanned(rows.for_token, "a loop is an attribute: `<li for={row in rows}>`"))
        }
        _ => {
            Ok(quote_spanned! { location(&value) => __html::value(&(#value)).write_content(&mut #builder); })
        }
    }
}

/// The span for generated code whose errors belong to a value, but whose lints do not.
pub(crate) fn location(value: &impl ToTokens) -> Span {
    Span::call_site().located_at(value.span())
}

fn expand_if(branches: ExprIf) -> Result<TokenStream> {
    let builder = local("builder");
    let condition = branches.cond;
    let then = expand_block(branches.then_branch)?;
    let otherwise = match branches.else_branch.map(|(_, otherwise)| *otherwise) {
        Some(Expr::Block(inner)) => expand_block(inner.block)?,
        Some(Expr::If(further)) => expand_if(further)?,
        _ => quote! { #builder.tree.empty(); },
    };
    Ok(quote! { if #condition { #then } else { #otherwise }; })
}

fn expand_match(branches: ExprMatch) -> Result<TokenStream> {
    let subject = branches.expr;
    let mut arms = Vec::new();
    for mut arm in branches.arms {
        let statements = match *arm.body {
            Expr::Block(inner) => expand_block(inner.block)?,
            body => expand(body)?,
        };
        *arm.body = Expr::Verbatim(quote! {{ #statements }});
        arms.push(arm);
    }
    Ok(quote! { match #subject { #(#arms)* }; })
}

fn expand_block(mut block: Block) -> Result<TokenStream> {
    let builder = local("builder");
    let last = match tail(&block) {
        Some(value) => expand(value)?,
        None if block.stmts.is_empty() => quote! { #builder.tree.empty(); },
        None => return Err(syn::Error::new_spanned(block, "this branch has no value: remove its last `;`")),
    };
    block.stmts.pop();
    let statements = block.stmts;
    Ok(quote! {{ #(#statements)* #last };})
}

/// Whether a branch of the value is an `html!` or missing. Other values are left to the compiler.
fn is_template(value: &Expr) -> bool {
    let ends_in_template = |block| tail(block).is_some_and(|value| is_template(&value));
    match value {
        Expr::Macro(call) => is_one_of(&call.mac, &["html"]),
        Expr::Block(inner) => inner.label.is_none() && ends_in_template(&inner.block),
        Expr::Match(branches) => branches.arms.iter().any(|arm| is_template(&arm.body)),
        Expr::If(ExprIf { then_branch, else_branch, .. }) => {
            ends_in_template(then_branch) || else_branch.as_ref().is_none_or(|(_, value)| is_template(value))
        }
        _ => false,
    }
}

/// Returns the expression that is the value of a block.
fn tail(block: &Block) -> Option<Expr> {
    match block.stmts.last()? {
        Stmt::Expr(value, None) => Some(value.clone()),
        Stmt::Macro(call) if call.semi_token.is_none() => {
            Some(Expr::Macro(ExprMacro { attrs: Vec::new(), mac: call.mac.clone() }))
        }
        _ => None,
    }
}

fn is_one_of(call: &Macro, names: &[&str]) -> bool {
    call.path.segments.last().is_some_and(|last| names.iter().any(|name| last.ident == name))
}
