//! JSON APIs: their errors, origins, bodies, documents and watches (X1 to X8).

mod bodies;
mod document;
mod errors;
mod origins;
mod records;
mod shop;
mod watches;
