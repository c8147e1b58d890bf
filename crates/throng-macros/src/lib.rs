//! The derives and attributes of Throng.
//!
//! Those of servers and parts only save typing: their code can be written by hand.
//!
//! Use them through the `throng` crate, which re-exports each beside its trait. The generated code refers to
//! `::throng`. `#[message(crate = path)]` and `#[server(crate = path)]` set another path, for crates that
//! depend on only a part of Throng. With `remote = …`, such a crate depends on `throng-cluster` and `serde`
//! itself, and with `durable = …` on `throng-durable` and `serde`.
#![forbid(unsafe_code)]

mod cluster_path;
mod data;
mod message;
mod part;
mod server;

use proc_macro::TokenStream;
use syn::{DeriveInput, ItemImpl, parse_macro_input};

/// Implements `Message` for a type, with `()` as its reply or the one that `#[message(reply = …)]` names.
///
/// ```standalone_crate
/// # extern crate self as throng;
/// # pub trait Message: Send + 'static { type Reply: Send + 'static; }
/// # struct Overdrawn(u64);
/// # fn main() {}
/// # use throng_macros::Message;
/// #[derive(Message)]
/// #[message(reply = Result<u64, Overdrawn>)]
/// struct Withdraw(u64);
///
/// #[derive(Message)] // reply = ()
/// struct Close;
/// ```
///
/// `#[message(remote = "bank.withdraw")]` also implements `throng::cluster::RemoteMessage`, with that name:
/// other nodes can send the message, which has to implement `Serialize` and `Deserialize`. It needs the
/// feature `cluster`.
///
/// Type parameters get the bound `Send + 'static`. A message with a lifetime parameter is refused: it is sent
/// to another process and must own its data.
#[proc_macro_derive(Message, attributes(message))]
pub fn derive_message(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    message::expand(input).unwrap_or_else(|error| error.into_compile_error()).into()
}

/// Generates the messages, handlers and client trait of a server from its methods.
///
/// For each method marked `#[call]` or `#[cast]`, it generates a message and a `Handler` that calls the
/// method: `withdraw` gets a struct `Withdraw` with the method's arguments as fields. The client trait, here
/// `AccountClient`, has the same methods for every address of the server: `account.withdraw(5).await`. You
/// still write the `impl GenServer` yourself, and can add handlers of other messages.
///
/// * A method may be `async`, and takes `&mut self` or `&self`. An argument of type `&mut Ctx<Self>` is the
///   server's context, and no field.
/// * The return value is the reply. A method that returns `Result<Reply, Halt>` can end the server with `?`,
///   or reply later. The reply may itself be a `Result`, as in `Result<Result<u64, Refused>, Halt>`.
///   `Result<Reply, Exit>` is refused, because the `Exit` would be sent as the reply.
/// * `#[call(message = Take)]` sets the name of the message, and `#[call(derive(Clone))]` adds derives. A
///   method `delivered` beside a type `Delivered` needs another name, or the compiler reports a duplicate
///   definition (E0428). Two servers with methods of the same name need a module each.
/// * `#[server(client = Teller)]` sets the name of the client trait. A type with two such blocks needs two
///   names, or the compiler reports `AccountClient` as a duplicate definition (E0428, E0119).
/// * `#[server(remote = "bank.account")]` lets other nodes call the server: it implements
///   `throng::cluster::RemoteServer` with that name, and the trait `RemoteAccountClient` has the methods for
///   addresses on other nodes. The arguments and replies have to implement `Serialize` and `Deserialize`. It
///   needs the feature `cluster`.
/// * `#[server(durable = "bank.account")]` makes the messages of a durable process: it implements
///   `throng::durable::DurableServer`, and the trait `DurableAccountClient` has the methods for addresses by
///   key. Timers are stored under this name and that of their method. The arguments and replies have to
///   implement `Serialize` and `Deserialize`. It needs the feature `store` or `durable`.
/// * `#[call(save_on_err)]` lets a durable process save a method's changes also if it returns `Err`.
/// * It works for servers only. For a state machine, write an `impl EventHandler` for each message.
/// * Each message, and its method of the client trait, has the visibility of its method: write `pub fn` for
///   those that other modules send. Erlang nodes cannot call a private method, unless all methods are
///   private. Documentation and `#[cfg]` attributes are copied.
///
/// Re-exported by the crate `throng`, with an example.
#[proc_macro_attribute]
pub fn server(words: TokenStream, block: TokenStream) -> TokenStream {
    let block = parse_macro_input!(block as ItemImpl);
    server::expand(words.into(), block).into()
}

/// Makes a durable process of a struct and its methods, for an `App`.
///
/// The struct is the saved state, so it has `Default`, `Serialize` and `Deserialize`. Methods are marked
/// `#[call]` or `#[cast]`, and the callers of `Order` import the trait `DurableOrderClient`.
///
/// The first argument is the name in the store: `#[durable("orders", key = u64, indexes = [OPEN])]`.
/// `docs/reference/app.md` has all options.
#[proc_macro_attribute]
pub fn durable(options: TokenStream, block: TokenStream) -> TokenStream {
    let block = parse_macro_input!(block as ItemImpl);
    server::expand_durable(options.into(), block).into()
}

/// Implements `Part` for a struct whose fields are parts. They are opened in their order.
#[proc_macro_derive(Part)]
pub fn derive_part(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    part::expand(&input).unwrap_or_else(|error| error.into_compile_error()).into()
}

/// Makes a record of a struct, which also needs `Clone`, `Serialize`, `Deserialize` and `#[record("name")]`.
///
/// A field can have `#[record(unique)]` and `#[record(created_at)]`. One with an `Id` needs
/// `#[record(on_delete = delete)]`, `clear` or `keep`. `docs/reference/records.md` has all options.
#[proc_macro_derive(Record, attributes(record))]
pub fn derive_record(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    data::expand_record(&input).unwrap_or_else(|error| error.into_compile_error()).into()
}

/// Gives a record the methods of this block that are marked `#[call]` or `#[cast]`.
///
/// They are written as those of `#[durable]`, and the callers of `Order` import the trait
/// `DurableOrderClient`. A method without `self` creates the record: it returns `Self` or a `Result` of it.
/// In this block, `Ctx<Self>` stands for `Ctx<RecordServer<Self>>`.
#[proc_macro_attribute]
pub fn methods(options: TokenStream, block: TokenStream) -> TokenStream {
    let block = parse_macro_input!(block as ItemImpl);
    server::expand_methods(options.into(), block).into()
}

/// Lets a type be an item of a record's collection. A field with an `Id` needs `#[record(on_delete = …)]`.
#[proc_macro_derive(Item, attributes(record))]
pub fn derive_item(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    data::expand_item(&input).unwrap_or_else(|error| error.into_compile_error()).into()
}

/// Gives a record or an item a table, with a column for each field.
///
/// A field can have `#[table(index)]`, `tenant`, `skip`, `flatten`, `shared` and `column = "TYPE"`.
/// `docs/reference/records.md` has all options.
#[proc_macro_derive(Table, attributes(record, table))]
pub fn derive_table(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    data::expand_table(&input).unwrap_or_else(|error| error.into_compile_error()).into()
}

/// Gives a type a column: `ENUM` for plain variants, that of its value for a newtype, and `JSON` for a
/// struct.
#[proc_macro_derive(Column)]
pub fn derive_column(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    data::expand_column(&input).unwrap_or_else(|error| error.into_compile_error()).into()
}
