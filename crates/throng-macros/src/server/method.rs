//! Parses a method marked `#[call]` or `#[cast]`.

use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::{
    Attribute, Error, FnArg, Ident, ImplItemFn, Pat, PatType, Path, ReceiverKind, Result, Signature, Type,
    Visibility,
};

use super::{
    options::{Mark, Options, message_name},
    reply::{Reply, outside_impl},
};

/// The methods of every address. A client method of the same name would be ambiguous.
const TAKEN: [&str; 9] = ["call", "call_retry", "cast", "exit", "id", "resolve", "send", "sync", "target"];

/// The further methods of addresses on other nodes.
const TAKEN_REMOTELY: [&str; 6] = ["destination", "link", "local", "monitor", "node", "unlink"];

pub(super) struct Method {
    pub(super) is_call: bool,
    pub(super) visibility: Visibility,
    pub(super) name: Ident,
    pub(super) message: Ident,
    pub(super) derives: Vec<Path>,
    pub(super) docs: Vec<Attribute>,
    pub(super) conditions: Vec<Attribute>,
    pub(super) arguments: Vec<Argument>,
    pub(super) is_async: bool,
    takes_mut_self: bool,
    pub(super) reply: Reply,
    pub(super) saves_on_err: bool,
    /// Whether it has no `self`, and returns a new record.
    pub(super) creates: bool,
}

pub(super) enum Argument {
    /// A field of the message.
    Field { name: Ident, of: TokenStream },
    /// The server's context.
    Ctx,
}

/// Whether this is a `#[call]` or `#[cast]` attribute.
pub(super) fn is_mark(attribute: &Attribute) -> bool {
    attribute.path().is_ident("call") || attribute.path().is_ident("cast")
}

impl Method {
    /// Parses a method and removes its `#[call]` or `#[cast]`; `None` if it has neither.
    ///
    /// A qualified message is named like `Order_place`, which no conventional type is.
    pub(super) fn take(method: &mut ImplItemFn, server: &Ident, options: &Options) -> Result<Option<Self>> {
        let is_qualified = options.persist.is_some() || options.is_record;
        let mut marks = method.attrs.extract_if(.., |attribute| is_mark(attribute));
        let Some(mark) = marks.next() else { return Ok(None) };
        if let Some(another) = marks.next() {
            return Err(Error::new_spanned(
                another,
                "a method can have only one `#[call]` or `#[cast]` attribute",
            ));
        }
        drop(marks);
        let signature = &method.sig;
        let creates = options.is_record && signature.receiver().is_none();
        check_signature(signature, creates)?;
        let is_call = mark.path().is_ident("call");
        let parse_reply = if creates { Reply::of_creation } else { Reply::parse };
        let reply = parse_reply(&signature.output, server)?;
        if !is_call && !reply.is_unit {
            let refusal = "a cast has no reply: return nothing, or use `#[call]`";
            return Err(Error::new_spanned(&signature.output, refusal));
        }
        let Mark { message, derives, saves_on_err } = Mark::parse(&mark)?;
        let of_name =
            |name: &str| method.attrs.iter().filter(|has| has.path().is_ident(name)).cloned().collect();
        Ok(Some(Self {
            is_call,
            visibility: method.vis.clone(),
            name: signature.ident.clone(),
            message: match message {
                Some(message) => message,
                None if is_qualified => {
                    format_ident!("{}_{}", server, signature.ident, span = signature.ident.span())
                }
                None => message_name(&signature.ident)?,
            },
            derives,
            docs: of_name("doc"),
            conditions: of_name("cfg"),
            arguments: signature
                .inputs
                .iter()
                .filter_map(|input| match input {
                    FnArg::Typed(argument) => Some(Argument::parse(argument, server)),
                    FnArg::Receiver(_) => None,
                })
                .collect::<Result<_>>()?,
            is_async: signature.asyncness.is_some(),
            takes_mut_self: !matches!(
                signature.receiver().map(|receiver| &receiver.kind),
                Some(ReceiverKind::Reference(_, _, None))
            ),
            reply,
            saves_on_err,
            creates,
        }))
    }

    /// Refuses a name that every address on other nodes has.
    pub(super) fn check_remote_name(&self) -> Result<()> {
        if TAKEN_REMOTELY.iter().any(|taken| self.name == taken) {
            return Err(taken(&self.name));
        }
        Ok(())
    }

    /// Whether the method can change neither the state nor the context.
    pub(super) fn is_read_only(&self) -> bool {
        !self.takes_mut_self && !self.arguments.iter().any(|argument| matches!(argument, Argument::Ctx))
    }

    /// Names and types of the message's fields.
    pub(super) fn fields(&self) -> impl Iterator<Item = (&Ident, &TokenStream)> {
        self.arguments.iter().filter_map(|argument| match argument {
            Argument::Field { name, of } => Some((name, of)),
            Argument::Ctx => None,
        })
    }

    /// `Message { field, … }`: an expression that builds the message from variables, or a pattern that
    /// unpacks it.
    pub(super) fn value(&self) -> TokenStream {
        let message = &self.message;
        let names: Vec<_> = self.fields().map(|(name, _)| name).collect();
        if names.is_empty() { quote!(#message) } else { quote!(#message { #(#names),* }) }
    }
}

impl Argument {
    fn parse(argument: &PatType, server: &Ident) -> Result<Self> {
        if is_ctx(&argument.ty) {
            return Ok(Self::Ctx);
        }
        match &*argument.ty {
            Type::Reference(borrowed)
                if borrowed.lifetime.as_ref().is_none_or(|life| life.ident != "static") =>
            {
                let refusal =
                    "a message cannot borrow, because it is sent to another process: use owned types";
                return Err(Error::new_spanned(borrowed, refusal));
            }
            Type::ImplTrait(hidden) => {
                return Err(Error::new_spanned(
                    hidden,
                    "a message cannot contain `impl Trait`: use a concrete type",
                ));
            }
            _ => {}
        }
        match &*argument.pat {
            Pat::Ident(plain) if plain.by_ref.is_none() && plain.subpat.is_none() => {
                Ok(Self::Field { name: plain.ident.clone(), of: outside_impl(&argument.ty, server) })
            }
            pattern => Err(Error::new_spanned(
                pattern,
                "expected a plain name: this argument becomes a field of the message",
            )),
        }
    }
}

/// Whether this is `&mut Ctx<…>`, with any path.
fn is_ctx(of: &Type) -> bool {
    let Type::Reference(reference) = of else { return false };
    let Type::Path(path) = &*reference.elem else { return false };
    reference.mutability.is_some() && path.path.segments.last().is_some_and(|last| last.ident == "Ctx")
}

/// Refuses signatures that no message can have.
fn check_signature(signature: &Signature, creates: bool) -> Result<()> {
    let name = &signature.ident;
    if !signature.generics.params.is_empty() {
        let refusal =
            "a `#[call]` or `#[cast]` method cannot be generic: write `impl Handler` for a generic message";
        return Err(Error::new_spanned(&signature.generics, refusal));
    }
    match signature.receiver() {
        Some(receiver) if matches!(receiver.kind, ReceiverKind::Reference(..)) => {}
        Some(receiver) => {
            return Err(Error::new_spanned(receiver, "this method must take `&mut self` or `&self`"));
        }
        None if creates => {}
        None => {
            return Err(Error::new(name.span(), "this method must take `&mut self` or `&self`"));
        }
    }
    if TAKEN.iter().any(|taken| name == taken) {
        return Err(taken(name));
    }
    Ok(())
}

fn taken(name: &Ident) -> Error {
    Error::new(name.span(), format!("every address already has a method `{name}`: rename this method"))
}
